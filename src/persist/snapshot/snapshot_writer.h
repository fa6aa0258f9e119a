// Writes a point-in-time snapshot of all shards, while clients keep writing. A thread walks over
// the shards in slices (shard_snapshot.h), and writes to the file while it holds none.
//
// Values that writers put aside go first, whichever shard has them. If too many of them wait for
// the disk, or the walk has too many names to skip, writers wait too (queue_limits.h,
// PauseReason::kSaverBehind). The slices of a large value follow each other in the file, so all
// else waits for the last of them. The thread never waits for a writer. If its disk
// hangs, another thread can abandon the snapshot, and so release the writers.
//
// The keyspace supports one snapshot at a time.
#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "base/disk_wait.h"
#include "base/mutex.h"
#include "base/result.h"
#include "persist/queue_limits.h"
#include "persist/snapshot/shard_snapshot.h"
#include "rdb/file_writer.h"
#include "server_state/server.h"

namespace cobnut {

class SnapshotWriter {
 public:
  // A disk that takes no data for so long counts as hanging.
  static constexpr int64_t kStallMs = 2000;

  explicit SnapshotWriter(Server& server) : server_(server), snapshots_(server.shards.size()) {}

  // Fixes the snapshot's content. REQUIRES: all shards are held, and the previous one has ended.
  void begin(const rdb::FileForm& form);

  // rdb-key-save-delay, which also applies to a walk that runs. Any thread.
  void set_delay(int64_t delay) { delay_.store(delay); }

  // Whether writers wait for the snapshot, and its disk hangs. Any thread.
  bool is_stalled() const;
  // Ends the snapshot without its thread: writers go on, and nothing is put aside any more.
  // write_keys() then fails. REQUIRES: all shards are held.
  void abandon();
  bool is_abandoned() const { return is_abandoned_.load(); }  // any thread
  void free_abandoned();  // frees what abandon() has taken. Any thread that holds no shard

  // -- one thread, which holds no shard
  DiskWait& disk_wait() { return disk_wait_; }  // The thread notes each wait for its file there.
  void write_side_data(rdb::FileWriter& file);  // before all keys
  // Writes all keys. After each step it asks `goes_on`, whose error ends it.
  Status write_keys(rdb::FileWriter& file, const std::function<Status()>& goes_on);
  void end();  // REQUIRES: at least once after begin(), also after an error

 private:
  struct Target;
  // What a shard had kept for the snapshot. It is freed when the shard is not held any more.
  struct Leftover {
    ColdKeys cold;
    std::vector<ShardSnapshot::Database> databases;
  };

  Status write_shard(size_t index, Target& to);
  Status write_put_aside(Target& to);
  Status write_records(size_t index, int db, rdb::KeyRecords& records, Target& to);
  Status write_cold(ColdKeys& keys, Target& to);
  Status write_kept_stubs(Target& to);
  Status leave_out(const ColdKey& key, tier::Fault fault);
  Status delay(uint64_t keys_before, Target& to);
  void pause_writers();
  void resume_writers();
  bool is_above(uint64_t value_bytes, uint64_t name_bytes) const;
  void end_shard(size_t index);
  Leftover take_leftover(size_t index);

  Server& server_;
  std::vector<ShardSnapshot> snapshots_;  // by shard
  rdb::FileForm form_;
  QueueLimits limits_;
  SideDataCopy side_data_;
  std::atomic<int64_t> delay_{0};
  size_t next_put_aside_ = 0;  // the shard whose turn it is in write_put_aside()
  DiskWait disk_wait_;
  std::atomic<bool> is_abandoned_{false};  // It changes only while all shards are held.
  Mutex mutex_;
  std::vector<Leftover> abandoned_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
