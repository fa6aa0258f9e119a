// Applies the files of the AOF to the shards. Each thread has some shards, which it holds from
// the first record to the last. Otherwise loops would remove expired keys whose TTL a later record
// extends. The owner sorts the records of each file by shard (sorted_file.h), and each thread
// applies those of its shards. Two threads meet at a rename between their shards (rendezvous.h).
//
// Memory: at most kFilesAtOnce files. Owner: the thread that reads the log.
#pragma once

#include <atomic>
#include <barrier>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/thread.h"
#include "persist/aof/compactor/value_parts.h"
#include "persist/aof/files/swap_history.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/aof/replay/rendezvous.h"
#include "server_state/server.h"

namespace cobnut::aof {

class LogReplay {
 public:
  static constexpr size_t kFilesAtOnce = 3;
  static constexpr size_t kThreadsMax = 16;

  // `skips`: records that cannot be applied are counted, instead of being an error.
  LogReplay(Server& server, const LogReader& reader, bool skips);
  // Ends the threads, which unlock their shards.
  ~LogReplay();

  // Waits while too many files are not applied yet.
  void add(std::shared_ptr<const CheckedFile> file);
  bool has_failed() const { return failed_.load(); }
  // Waits until all files are applied. The shards then have the present time, and stay locked until
  // this object is destroyed.
  Status finish();
  const SwapHistory& swaps() const;  // REQUIRES: finish() has returned
  uint64_t failures() const;         // skipped records. REQUIRES: finish() has returned
  std::string removals() const;      // LogApplier::removals(). REQUIRES: the same
  std::vector<FragmentedValue> fragmented() const;  // REQUIRES: the same

 private:
  struct Part;
  struct File;

  static size_t thread_count(const Server& server);
  void run(Part& part);
  void lock_own_shards(std::span<Shard* const> shards);
  std::shared_ptr<const File> next_for(Part& part);
  void await_others(Part& part);
  void await_change(MutexLock& lock) NEEDS(mutex_);
  size_t least_taken() const NEEDS(mutex_);
  void fail(const std::string& why);

  Server& server_;
  Rendezvous rendezvous_;
  std::vector<std::unique_ptr<Part>> parts_;
  std::atomic<bool> failed_{false};
  std::barrier<> all_tried_;             // in each round of lock_own_shards()
  std::atomic<uint64_t> busy_round_{0};  // the last one in which a thread found a busy shard

  Mutex mutex_;  // also guards the progress of each Part
  std::condition_variable_any changed_;
  // Those that all parts have applied are empty.
  std::vector<std::shared_ptr<const File>> files_ GUARDED_BY(mutex_);
  size_t released_ GUARDED_BY(mutex_) = 0;      // how many are empty
  bool ended_ GUARDED_BY(mutex_) = false;       // no more files come
  bool may_unlock_ GUARDED_BY(mutex_) = false;  // the threads may unlock their shards
  std::string error_ GUARDED_BY(mutex_);        // the first one
};

}  // namespace cobnut::aof
