#include "server_state/loaded_hashes.h"

#include "keyspace/hashes/shard_layouts.h"
#include "keyspace/maps/map_table.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// The budget may not have the memory of the new layouts yet.
bool exceeds_some_limit(Server& server) {
  for (Shard* shard : server.shards) shard->publish_all_memory();
  const uint64_t maxmemory = server.options.current().maxmemory;
  bool exceeds = maxmemory > 0 && server.budget.used() + layout_memory_bytes() > maxmemory;
  const MapTable& maps = server.maps.in_force();
  for_maps(maps.sets().limited, [&](MapNumber map) {
    const auto limit = static_cast<int64_t>(maps[map].max_bytes);
    exceeds |= limit > 0 && maps.load(map).bytes.load() > limit;
  });
  return exceeds;
}

}  // namespace

// The first walk applies the known layouts. Further ones learn from every key, because a table may
// have had its layout from a time when it was larger.
void shrink_loaded_hashes(Server& server) {
  constexpr int kWalksMax = 8;
  for (int walk = 0; walk < kWalksMax && exceeds_some_limit(server); walk++) {
    const uint64_t additions = layout_table.additions();
    const bool learns = walk > 0 && walk + 1 < kWalksMax;
    for (Shard* shard : server.shards) shard->hash_repacker.repack_all(learns);
    if (learns && layout_table.additions() == additions) return;
  }
}

// A file that is larger than the limits must not cause a walk after each of its pieces.
void LoadedHashShrinker::before_eviction() {
  if (attempts_left_ == 0 || !exceeds_some_limit(server_)) return;
  shrink_loaded_hashes(server_);
  attempts_left_ = exceeds_some_limit(server_) ? 0 : attempts_left_ - 1;
}

}  // namespace cobnut
