// Ties the parts of a mirrored map to the server. It decides which keys belong to the mirror, and
// hears of those that leave memory. store/follow/mirror_loader.h loads the keys that it marks.
// src/store/MIRROR.md has the rules.
//
// A function that takes a key or a shard REQUIRES that shard. Any thread may call the others.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "executor/mirror/left_out_rows.h"
#include "executor/mirror/mirror_progress.h"
#include "executor/mirror/mirror_slots.h"
#include "executor/mirror/shard_marks.h"
#include "executor/mirror/sync_delivery.h"
#include "keyspace/mutation.h"

namespace cobnut {

struct Server;
class Store;

class Mirror final : public MutationListener {
 public:
  static constexpr Bytes kRecordPrefix = "mirror:";

  Mirror(Server& server, const Store& store);
  // A mirror that is in force listens to the keyspace. REQUIRES: all shards are held.
  void set_in_force(bool is_in_force);

  // Two replica set records have its age, and say that a MAP.SYNC is undelivered.
  const std::string record_name, sync_record_name;
  KeyDirectory directory;
  ProgressTracker progress;
  LeftOutRows left_out;
  MirrorSlots slots;
  SyncDelivery syncs;
  // These are used for each key, and no other state depends on them. So they take no lock.
  std::atomic<bool> has_stream{false};
  std::atomic<uint64_t> compared_keys{0}, scanned_rows{0};  // in this pass, for MAP.STORE

  // -- one key
  ShardMarks& marks_in(size_t shard);
  ShardMarks& marks_of(const Key& key);
  Knowledge knowledge_of(const Key& key, bool is_present) const;  // A shared lock suffices.
  bool keeps(const Key& key) const;  // It belongs to this map, and to a slot that it holds.
  // Queues the key for a load. False: the caller must drop it instead.
  bool mark(const Key& key, Knowledge knowledge);
  bool distrust(const Key& key);     // Marks it as unknown, even without a change stream.
  void note_lost(const Key& key);    // Memory lacks its row (F12).
  void note_loaded(const Key& key);  // Memory has what a load has found that is not outdated.

  // -- the whole map, in the server's present state
  bool holds(uint32_t slot) const;
  bool serves_queries() const;  // It is younger than max-stale (F13).
  bool needs_passes() const;
  std::optional<int64_t> undelivered_sync_us();  // REQUIRES: the data are loaded.
  MirrorStats stats() const;

 private:
  int64_t max_stale_ms() const;
  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void on_swap(int db_a, int db_b) override;

  Server& server_;
  const Store& store_;
  std::vector<ShardMarks> marks_;  // by shard
};

}  // namespace cobnut
