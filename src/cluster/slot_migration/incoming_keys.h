// IncomingKeys stores the keys and changes that the source of a slot migration sends.
//
// The target expires and evicts these keys like all others. So a change may arrive for a key or a
// member that is gone here, but not at the source. Such a change is skipped. An evicted key then
// stays absent. An expired key becomes "stale" until the source removes it or sends its whole
// value. Both keys of a skipped rename become stale too.
//
// With a disk tier, it demotes values before each batch of requests, and waits while the disk is
// behind.
//
// The keys of a map that follows its database are not stored (rule F7 of src/store/FOLLOW.md).
//
// It runs on the slot migrator's thread, or in a job for which that thread waits. Threads that hold
// shards report the keys that expire or are evicted.
#pragma once

#include <set>
#include <span>
#include <string>
#include <unordered_map>

#include "base/mutex.h"
#include "cluster/slot_migration/server_host.h"
#include "command_api/changes/change_listeners.h"
#include "executor/replay.h"

namespace cobnut::cluster {

class IncomingKeys final : public KeyReceiver, private ChangeListener {
 public:
  // The constructor and the destructor wait until they get all shards.
  IncomingKeys(const ServerHost& host, const SlotSet& slots);
  ~IncomingKeys() override;

  Result<bool> has_room(int64_t now_ms) override;
  Status in_slice(const std::function<Status()>& store) override;
  Status apply(std::span<const Bytes> argv) override;
  void add_library(Bytes code) override;
  bool is_in_transaction() const override { return is_in_transaction_; }
  std::set<std::string, std::less<>> take_stale() override { return std::exchange(stale_, {}); }
  std::string problem() override;

 private:
  // What a key has lost here: some members by expiry, or the whole key by expiry or by eviction.
  enum class Gone : uint8_t { kMembers, kExpired, kEvicted };

  void on_changes(const Effects& effects) override;
  bool wants_records() const override { return false; }
  Status run(std::span<const Bytes> argv, bool gives_map_ttl = false);
  bool leaves_out_followed(const CommandSpec& spec);
  bool may_run(const CommandSpec& spec, std::span<const Bytes> argv);

  const ServerHost& host_;
  Server& server_;
  const SlotSet slots_;
  Replay replay_;
  bool is_in_transaction_ = false, is_in_other_database_ = false;
  bool gives_map_ttl_ = false;  // the next request sets the TTL of a map
  std::vector<Key> keys_;       // the keys of the running request
  std::set<std::string, std::less<>> stale_;
  // The digest of the maps' definitions when the first followed key was skipped, or empty before
  // that.
  std::string maps_digest_;
  // The lowest memory use since it went far above maxmemory, and the time when it was reached.
  size_t least_used_ = SIZE_MAX;
  int64_t shrank_ms_ = 0;

  Mutex mutex_;
  std::unordered_map<Position, Gone> gone_ GUARDED_BY(mutex_);
  std::string problem_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::cluster
