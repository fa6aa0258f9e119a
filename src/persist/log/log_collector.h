// The collector of the data log, on a thread of its own. A cycle writes all that is there once more
// into the stream: the libraries of functions, then the keys and the outbox, shard by shard.
// When it is over, the
// files from before its beginning are not needed any more, and the log's thread deletes them.
//
//   G1  A key's copy is appended while its shard is held. So it stands in the right order among the
//       changes of the key, and a start can read all of them in a row.
//   G2  Each key is copied that is there from the beginning of a cycle to its end, unless its map
//       has no persistence. SWAPDB gives the progress of one database to the other.
//   G3  What a cycle copies waits for the disk as all else does, and for the thread that sends
//       changes to replicas, which passes it over. It rests while 8 MiB are waiting, and copies six
//       times as much as others write, but at least 16 MiB a second. If the log grows too much
//       meanwhile, it goes first: then commands that write pause at 8 MiB, and it rests at 32
//       (cycle_pace.h).
//   G4  Keys that are due are copied too, as long as they are in memory. They are there again if
//       the system's clock is set back.
//
// Shards are held for about 50 us, but a large value is copied at once.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/thread.h"
#include "keyspace/sliced_walk.h"
#include "persist/change_feed.h"
#include "persist/log/log_stream.h"
#include "persist/log/log_writer.h"
#include "process/server.h"

namespace cobnut::data_log {

uint64_t entry_bytes(const Server& server);  // of all keys with their values, in memory

class LogCollector {
 public:
  LogCollector(Server& server, ChangeFeed& feed, LogWriter& writer);
  ~LogCollector() { end(); }

  Status start();  // the thread, which then waits. REQUIRES: one caller at a time

  // -- any thread. REQUIRES: start() has succeeded, or there is no log yet
  // A cycle soon, or another one after the one that runs. Returns the number of this request.
  uint64_t begin();
  // Whether a cycle has ended that began after the request.
  bool has_served(uint64_t request) const { return served_.load() >= request; }
  void cancel();  // the log is turned off
  void end();     // for good. REQUIRES: the loops still run, unless there was no cycle
  // Somebody waits for the end of the next cycle: it does not rest as G3 says.
  void hurry() { hurries_.store(true); }
  void swap_databases(int a, int b);

 private:
  class Pace;

  void run();
  void begin_again();
  bool cycle();
  bool copy_all(Pace& pace);
  void begin_walk();
  void copy_keyless();
  bool copy_slice(size_t index);
  std::optional<std::string> copy_outbox_slice(size_t index, const std::string& from);
  void append(size_t shard, Bytes records);
  bool stopped() const { return stops_.load() || cancelled_.load(); }

  Server& server_;
  ChangeFeed& feed_;
  LogStream& stream_;
  LogWriter& writer_;
  // By shard, then by database. Owner: the thread that holds the shard.
  std::vector<SlicedWalk> walks_;

  // These two are set under the mutex, so that the thread does not miss them as it begins to wait.
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> stops_{false};
  std::atomic<bool> hurries_{false};
  std::atomic<uint64_t> served_{0};
  uint64_t copied_ = 0;  // bytes, in this cycle
  std::string records_;
  Mutex mutex_;
  std::condition_variable_any changed_;
  bool wanted_ GUARDED_BY(mutex_) = false;  // a cycle; AppendOnlyLogState::cycle_scheduled shows it
  uint64_t requests_ GUARDED_BY(mutex_) = 0;
  Thread thread_;
};

}  // namespace cobnut::data_log
