#include "store/fill_room.h"

#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/map_eviction_round.h"
#include "tier/tier.h"

namespace cobnut::store {
namespace {

// A fill ends at this share of the tier's size, well before the collector begins to evict.
constexpr uint64_t kFilledPercent = 75;
constexpr int64_t kDemotionUs = 1000;  // for one row; then clients get their turn

tier::Room demote_for_row(Server& server, DemotionRound round) {
  const tier::Tier* const file = server.tier.get();
  if (file == nullptr ||
      file->segments.live_bytes() >= file->geometry.file_bytes() / 100 * kFilledPercent)
    return tier::Room::kNo;
  const DemotionRound::End end = round.run_in_held(server.shards.all());
  if (round.excess() <= 0) return tier::Room::kYes;
  return end == DemotionRound::End::kExhausted ? tier::Room::kNo : tier::Room::kSoon;
}

}  // namespace

tier::Room make_room_for_row(Server& server, MapNumber map) {
  const MapTable& maps = server.maps.in_force();
  if (maps[map].is_limited() && !has_room(maps, map, {.keys = 1, .bytes = 1})) {
    if (!maps[map].is_tiered || maps[map].max_bytes == 0) return tier::Room::kNo;
    const tier::Room room = demote_for_row(server, {server, maps, map, kDemotionUs});
    if (room != tier::Room::kYes) return room;
  }
  if (own_limit(server) == 0 || server.budget.used() < data_limit(server)) return tier::Room::kYes;
  return demote_for_row(server, {server, kDemotionUs});
}

}  // namespace cobnut::store
