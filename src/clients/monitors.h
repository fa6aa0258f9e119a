// MONITOR: clients that are shown the commands of all others. While there are such clients, each
// loop writes a line for every command. After a batch it posts its lines, as one message, to each
// loop that has such clients, and that loop appends them to their outputs. The lines of one loop
// stay in order. Cost when nobody uses MONITOR: one load for each batch.
//
// A mutex guards the list of sessions (I17). Only its own loop adds, writes to and removes a
// session.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "clients/clients.h"
#include "command_api/command.h"

namespace cobnut {

class Session;
class SharedText;

class Monitors {
 public:
  // -- any loop
  bool any() const { return count_.load(std::memory_order_acquire) != 0; }
  // REQUIRES: no shard is held.
  void publish(Bytes lines);

  // -- the session's loop
  void add(Session& session);     // more than once is once
  void remove(Session& session);  // before it is destroyed, too

 private:
  void deliver(Mailbox* loop, const SharedText& lines);

  std::atomic<size_t> count_{0};
  Mutex mutex_;
  std::vector<Session*> sessions_ GUARDED_BY(mutex_);
};

// The arguments of a request with its secrets replaced by "(redacted)".
std::vector<Bytes> redacted_argv(const CommandSpec& spec, Args args);

// +seconds.microseconds [db address] "word" "word" ...\r\n
// Without a client it is a command of a script, and "lua" stands in place of the address.
void append_monitor_line(std::string& to, const ClientInfo* client, int db, const CommandSpec& spec,
                         Args args);

}  // namespace cobnut
