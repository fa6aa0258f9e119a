// The latest commands that have dropped data in bulk, such as FLUSHALL, with their clients. A
// command holds shards, so it only adds an entry (I2). The main thread writes the entries to the
// server log, and the console marks them in its plots. Any thread (a leaf mutex).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"

namespace cobnut {

struct Client;
class Clients;

class FlushLog {
 public:
  // Each command gets so many entries in a window. One more entry counts its other calls when the
  // window ends. So a flood of FLUSHDB neither fills the log nor hides a FLUSHALL.
  static constexpr uint64_t kEntriesPerWindow = 10;
  static constexpr int64_t kWindowMs = 60'000;

  struct Entry {
    int64_t time_ms = 0;  // Unix
    std::string text;
  };

  // `command` is a constant. `target` is empty, or has fields such as "db=3". A replayed command
  // gets no entry. `time_ms` must not be later than the command's frames in the AOF, because an
  // operator restores to the millisecond before it.
  void add(int64_t time_ms, Clients& clients, const Client& client, Bytes command,
           Bytes target = {});
  // Adds a request of the master's stream, if it is such a command. Its frame is dated later.
  void add_from_master(std::span<const Bytes> argv, int db);

  // Returns the entries from `position` on, and advances it. A reader begins with 0.
  std::vector<Entry> read(uint64_t& position) const;

  // The main thread calls these: the first periodically, the second when the server stops.
  void tick();
  void finish();

 private:
  static constexpr size_t kEntriesKept = 128;  // more than all commands add in a window

  struct Window {
    int64_t end_ms = 0;  // monotonic
    uint64_t calls = 0;
    Entry last;
  };

  void count(int64_t time_ms, Bytes command, const std::string& sender, Bytes target);
  void append(Entry entry) NEEDS(mutex_);
  void end_windows(int64_t now_ms) NEEDS(mutex_);
  void write_lines(int64_t now_ms);

  mutable Mutex mutex_;
  std::map<Bytes, Window> windows_ GUARDED_BY(mutex_);  // by command
  std::deque<Entry> entries_ GUARDED_BY(mutex_);
  uint64_t end_ GUARDED_BY(mutex_) = 0;  // the position after the newest entry
  uint64_t written_ = 0;                 // the main thread's position
};

FlushLog& flush_log();  // The process has one, as it has one server log.

// Returns name="value" for a user's text, with escapes.
std::string quoted_log_field(Bytes name, Bytes value);

}  // namespace cobnut
