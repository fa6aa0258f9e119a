#include "store/follow/pending_drops.h"

#include <algorithm>
#include <span>

namespace cobnut::store {

void PendingDrops::add(Bytes key) {
  keys_.push_back({key_position(key), names_.size(), key.size()});
  names_ += key;
}

void PendingDrops::clear() {
  keys_.clear();
  names_.clear();
}

void PendingDrops::carry_out(StoreContext& context, uint64_t role_epoch) {
  const auto shard_at = [&](size_t at) {
    return context.server.shards.index_of(keys_[at].position);
  };
  std::ranges::sort(keys_, {}, &Pending::position);  // a shard is a range of positions
  while (!keys_.empty()) {
    size_t first = keys_.size() - 1;
    const size_t index = shard_at(first);
    while (first > 0 && keys_.size() - first < kSliceKeys && shard_at(first - 1) == index) first--;
    const auto drop = [&](Shard& shard, MapNumber map, Effects*) { drop_slice(shard, map, first); };
    if (!context.change_own_shard(index, role_epoch, drop)) return;
    keys_.resize(first);
  }
  clear();
}

// A map with a longer prefix may own some of the keys.
void PendingDrops::drop_slice(Shard& shard, MapNumber map, size_t first) {
  const Keyspace& keyspace = shard.keyspace;
  const std::span<const Pending> slice = std::span(keys_).subspan(first);
  for (const Pending& each : slice) keyspace.prefetch_line(0, each.position);
  for (const Pending& each : slice) {
    const Handle handle = keyspace.likely_entry(0, each.position);
    if (handle != kNoHandle) keyspace.prefetch_entry(handle, true);
  }
  for (const Pending& each : slice) {
    const Key key(Bytes(names_).substr(each.begin, each.size), each.position);
    if (keyspace.map_table().match(0, key.bytes) == map) drop_row(shard, key);
  }
}

}  // namespace cobnut::store
