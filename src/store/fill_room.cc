#include "store/fill_room.h"

#include <algorithm>

#include "executor/admission/eviction_round.h"
#include "executor/admission/map_round.h"
#include "keyspace/cold/cold_values.h"
#include "tier/tier.h"

namespace cobnut::store {
namespace {

// Of the tier's size. A fill ends well before the collector begins to evict.
constexpr uint64_t kFilledPercent = 75;

tier::Room demote_from_fullest(Server& server, MapSet maps) {
  tier::Tier* const file = server.tier.get();
  if (file == nullptr || maps == 0 ||
      file->segments.live_bytes() >= file->geometry.file_bytes() / 100 * kFilledPercent)
    return tier::Room::kNo;
  Shard& fullest = *std::ranges::max(server.shards.all(), {}, [maps](const Shard* shard) {
    uint64_t bytes = 0;
    for_maps(maps, [&](MapNumber map) {
      bytes += shard->keyspace.maps().stats(map).tierable_bytes.get();
    });
    return bytes;
  });
  const Demoted demoted = fullest.keyspace.cold_values().demote_coldest(maps);
  fullest.publish_all_memory();
  if (demoted == Demoted::kNone) return tier::Room::kNo;
  if (demoted != Demoted::kNoRoom) return tier::Room::kYes;
  return file->writer.room() == tier::Room::kNo ? tier::Room::kNo : tier::Room::kSoon;
}

}  // namespace

tier::Room make_room_for_row(Server& server, MapNumber map) {
  const MapTable& maps = server.maps.in_force();
  const MapPolicy& policy = maps[map];
  tier::Room room = tier::Room::kYes;
  while (room == tier::Room::kYes) {
    if (policy.is_limited() && !has_room(maps, map, {.keys = 1, .bytes = 1})) {
      if (!policy.is_tiered || policy.max_bytes == 0) return tier::Room::kNo;
      room = demote_from_fullest(server, map_bit(map));
    } else if (own_limit(server) != 0 && server.budget.used() >= data_limit(server)) {
      room = demote_from_fullest(server, maps.sets().tiered);
    } else {
      break;
    }
  }
  return room;
}

}  // namespace cobnut::store
