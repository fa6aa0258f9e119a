// Connects to the program that serves one store. That is either cobnut-store, which the server
// starts and restarts, or a user's program that listens on a unix socket. Maps with the same
// database and credentials share one cobnut-store, which ends with the last of them. Any thread may
// use this class.
//
// The socket file of cobnut-store is unlinked at once, so no other process can connect to it. A
// map's settings go over the socket, not the command line, so `ps` shows no password. cobnut-store
// exits when its stdin closes. A thread copies its stderr into the log.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/descriptor.h"
#include "base/result.h"
#include "config/map_definition.h"
#include "io/child_process.h"

namespace cobnut::store {

// The child process cobnut-store gets at least this timeout, even if clients wait less, because a
// late answer still fills the cache.
constexpr int64_t kDriverLeastMs = 10'000;

// Returns a map's store settings as a flat list: "address", its value, "table", its value, ...
std::vector<std::string> setting_words(const StoreSource& source, int64_t timeout_ms,
                                       Bytes key_prefix);

// Starts `child` with a pipe as its stdin, which holds `settings`. Returns the writing end of that
// pipe. The child exits when that end is closed.
Result<Descriptor> start_with_settings(ChildProcess& child, std::vector<std::string> argv,
                                       Bytes settings, int errors, int listener = -1);

// Calls `take` for each line until the pipe ends, and closes it. A long line is passed in several
// parts.
void read_lines(int pipe, const std::function<void(const std::string&)>& take);

// Returns how long to wait after this many failures in a row. The time doubles from 0.1 s to 30 s.
int64_t back_off_ms(uint32_t failures);

class StoreProgram {
 public:
  StoreProgram(const StoreSource& source, Bytes map_name);

  Result<Descriptor> connect();  // Returns a non-blocking socket.
  void note_answer();  // Notes that the program works, so that its next restart need not wait.
  // Returns true if the program is the child process cobnut-store, and not a user's program.
  bool is_child() const { return source_.socket_path().empty(); }
  // Returns the AUTH request with which a connection begins, or an empty string if none is needed.
  // cobnut-store needs none, because it reads the password itself.
  Result<std::string> login() const;
  // Returns the map's name and settings, as the command USE takes them.
  std::vector<std::string> words_of_map() const;
  // Ends cobnut-store and the thread that logs its stderr, unless another map uses that process.
  // REQUIRES: no thread uses this object any more.
  void release() { process_.reset(); }

 private:
  class Process;

  const StoreSource source_;
  const std::string shown_name_;
  std::shared_ptr<Process> process_;  // nullptr unless is_child()
};

}  // namespace cobnut::store
