// The program behind one store: cobnut-store, which the server starts and restarts, or one that
// listens on a unix socket of its own. Any thread.
//
// The socket of cobnut-store has no name, so no other process can reach it and a crash leaves no
// file behind. Its settings go through a pipe, so no password is in the process list. It ends when
// that pipe closes.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

#include "base/mutex.h"
#include "base/result.h"
#include "config/map_definition.h"

namespace cobnut::store {

// How long to wait after so many failures in a row: from 0.1 s to 30 s.
int64_t back_off_ms(uint32_t failures);

class StoreProgram {
 public:
  explicit StoreProgram(const StoreSource& source) : source_(source) {}
  ~StoreProgram();
  StoreProgram(const StoreProgram&) = delete;
  StoreProgram& operator=(const StoreProgram&) = delete;

  Result<int> connect();  // a socket that does not block, which the caller closes
  void note_answer();     // the program works, so its next restart need not wait

 private:
  Status keep_running() NEEDS(mutex_);
  Status start() NEEDS(mutex_);
  void close_all() NEEDS(mutex_);

  const StoreSource source_;
  Mutex mutex_;
  pid_t child_ GUARDED_BY(mutex_) = 0;
  int socket_file_ GUARDED_BY(mutex_) = -1;  // an O_PATH descriptor
  int settings_ GUARDED_BY(mutex_) = -1;     // the end of the pipe
  uint32_t starts_ GUARDED_BY(mutex_) = 0;   // since its last answer
  int64_t started_ms_ GUARDED_BY(mutex_) = 0;
  std::string last_end_ GUARDED_BY(mutex_);
};

// For --check-config: asks cobnut-store whether the address, the table and the columns are right.
struct StoreCheck {
  enum class Is : uint8_t { kGood, kAway, kWrong } is;
  std::string cause;
};
StoreCheck check_store(const StoreSource& source);

}  // namespace cobnut::store
