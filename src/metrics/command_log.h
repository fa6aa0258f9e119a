// The latest commands that took long or had a large request or reply: SLOWLOG and COMMANDLOG. Any
// thread, a leaf mutex; only a command that exceeds a limit comes here, so that with 0 every
// command of every loop takes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/mutex.h"

namespace cobnut {

struct LoggedCommand {
  int64_t id = 0;                 // counts from the server's start; add() assigns it
  int64_t time_s = 0;             // Unix time at which the command ended
  int64_t amount = 0;             // microseconds that it took, or bytes of its request or reply
  std::vector<std::string> argv;  // cut to what is worth keeping, secrets blanked
  std::string address;            // the client's address
  std::string client_name;
  uint32_t names = 0;  // In the slow log, bit i is set if argv[i] is the command's name, or a key.
};

class CommandLog {
 public:
  void add(LoggedCommand command, size_t most);           // the oldest beyond `most` go
  std::vector<LoggedCommand> latest(size_t count) const;  // newest first
  size_t size() const;
  void clear();

 private:
  mutable Mutex mutex_;
  std::deque<LoggedCommand> commands_ GUARDED_BY(mutex_);  // newest first
  int64_t next_id_ GUARDED_BY(mutex_) = 0;
};

struct CommandLogs {
  CommandLog slow, large_requests, large_replies;
};

}  // namespace cobnut
