// Loads some marked keys of a mirror, and makes memory equal to their rows. Its loads are
// registered in the shards like those of commands. So a client's write cancels them, and a reported
// change outdates them (O3). Owner: the mirror's thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "executor/tier/read_ahead.h"
#include "server_state/mirror.h"
#include "store/store_loader.h"

namespace cobnut::store {

// Returns the keys in the order of their shards, without duplicates.
std::vector<Key> sorted_keys(std::span<const std::string> names);

// Calls f(Shard&, const Key&) for each of these sorted keys, and locks a shard once for many of
// them. Returns false if the store is stopping or no longer in force.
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

  // Returns true if each key now equals its row, is left out, or is among `failed`. Returns false if the batch
  // had to stop, for example because the map was reset.
  bool run(std::span<const std::string> names);

  std::vector<std::string> failed;            // These keys keep their marks and their old rows.
  MirrorState trouble = MirrorState::kWhole;  // why the first key has failed, if any has
  size_t row_bytes = 0;                       // the total size of the loaded rows

 private:
  struct Load {
    Key key;
    FetchPointer fetch;  // It is nullptr if the database need not be asked.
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
  std::vector<Key> cancelled_;  // A write has cancelled their loads, so they are loaded again.
  bool is_last_attempt_ = false, is_crowded_ = false;
  ReadAhead cold_;  // It reads the values on disk that have to be compared with their rows.
};

}  // namespace cobnut::store
