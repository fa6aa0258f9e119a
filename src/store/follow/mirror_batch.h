// Reloads a batch of keys of a mirror (a map that keeps a whole table in memory) from the database.
// Each load is registered in its shard, like the load for a cache miss, so that a client's
// concurrent write cancels it (O3). Only the mirror's thread uses this class.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "executor/mirror/mirror.h"
#include "executor/tier/read_ahead.h"
#include "store/store_loader.h"

namespace cobnut::store {

// Returns the keys in the order of their shards, without duplicates.
std::vector<Key> sorted_keys(std::span<const std::string> names);

// Calls f(Shard&, const Key&) for each key, with the key's shard locked. The keys must be sorted by
// shard. Returns false if the map is shutting down, or was removed from the configuration.
template <typename F>
bool for_each_locked(StoreContext& context, std::span<const Key> keys, F f) {
  constexpr size_t kSliceKeys = 256;
  const auto shard_of_next = [&] { return context.server.shards.index_of(keys[0].position); };
  while (!keys.empty()) {
    const size_t index = shard_of_next();
    const auto slice = [&](Shard& shard, MapNumber, Effects*) {
      for (size_t i = 0; i < kSliceKeys && !keys.empty() && shard_of_next() == index; i++) {
        f(shard, keys[0]);
        keys = keys.subspan(1);
      }
    };
    if (!context.with_own_shard(index, slice)) return false;
  }
  return true;
}

class MirrorBatch {
 public:
  MirrorBatch(StoreContext& context, StoreLoader& loader, uint64_t role_epoch, uint64_t resets)
      : context_(context), loader_(loader), role_epoch_(role_epoch), resets_(resets) {}

  // Reloads the keys from the database. Keys whose loads fail are added to `failed`. Returns false
  // if the batch was aborted, for example because all keys of the map were invalidated.
  bool run(std::span<const std::string> names);

  // the keys whose loads failed, which the caller must retry
  std::vector<std::string> failed;
  MirrorState trouble = MirrorState::kWhole;  // why the first key in `failed` has failed
  size_t row_bytes = 0;                       // the total size of the loaded rows

 private:
  struct Load {
    Key key;
    FetchPointer fetch;  // the database request, or nullptr if this key needs none
  };

  bool is_current(int64_t now_ms) const;
  bool begin_loads(std::span<const Key> keys);
  bool apply_loads();
  bool apply_slice(std::span<const Load> slice, std::span<Shard* const> shards, Effects* effects);
  void apply(Keys& keys, const Load& load);
  void put(Keys& keys, const Key& key, const StoreRow* row);
  void leave_out(Keys& keys, const Key& key, const std::string& cause);
  bool crowds_out_others() const;
  void fail(Keys& keys, const Key& key, MirrorState why, Bytes error);

  StoreContext& context_;
  StoreLoader& loader_;
  Server& server_ = context_.server;
  Store& store_ = context_.store;
  Mirror& mirror_ = *store_.mirror;
  const uint64_t role_epoch_, resets_;
  std::vector<Load> loads_;
  std::vector<Key> cancelled_;  // keys to load again, because a client's write cancelled their load
  bool is_last_attempt_ = false, is_crowded_ = false;
  // Prefetches the keys' old values from the disk tier, for comparison with the loaded rows.
  ReadAhead cold_;
};

}  // namespace cobnut::store
