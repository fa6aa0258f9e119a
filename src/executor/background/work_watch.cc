#include "executor/background/work_watch.h"

#include "base/clock.h"
#include "compression/trainer.h"
#include "executor/background/defrag_pace.h"
#include "executor/eviction/background_eviction.h"
#include "executor/eviction/map_eviction_round.h"
#include "keyspace/hashes/layout_table.h"

namespace cobnut {
namespace {

// Each map is evicted by one loop. All loops help while writers wait.
bool needs_loops_to_evict(const Server& server, const MapTable& maps) {
  bool needs =
      server.pauses.now().has_any_of({PauseReason::kEvictionBehind, PauseReason::kMapBehind});
  for_maps(maps.sets().limited, [&](MapNumber map) { needs |= !has_room(maps, map, {}); });
  return needs;
}

}  // namespace

WorkWatch::Need WorkWatch::look(const Server& server) {
  const MapTablePointer maps = server.maps.table();
  if (have_conditions_changed(server, *maps) || have_gaps_changed(server) ||
      server.tracking.is_over_limit())
    return Need::kAllShards;
  const bool needs_tick = have_versions_changed() || needs_loops_to_evict(server, *maps);
  return needs_tick ? Need::kTick : Need::kNothing;
}

bool WorkWatch::have_conditions_changed(const Server& server, const MapTable& maps) {
  Conditions now{.options = server.options.version(),
                 .layouts = layout_table.additions(),
                 .tracking_period = server.tracking.period(),
                 .clock_offset_ms = timestamp_at(0).unix_ms,
                 .is_tracking = server.tracking.on(),
                 .is_nearly_full = is_nearly_full(server)};
  for_maps(maps.sets().compressed,
           [&](MapNumber map) { now.dictionaries += maps[map].trainer->generation(); });
  return std::exchange(conditions_, now) != now;
}

// Each allocation changes the gaps a little, so only a change of more than an eighth counts.
bool WorkWatch::have_gaps_changed(const Server& server) {
  const size_t gaps = gaps_to_defragment(server.options.current(), is_nearly_full(server)).bytes;
  if (gaps >= heap_gaps_ - heap_gaps_ / 8 && gaps <= heap_gaps_ + heap_gaps_ / 8) return false;
  heap_gaps_ = gaps;
  return true;
}

bool WorkWatch::have_versions_changed() {
  uint64_t sum = 0;
  for (const std::function<uint64_t()>& version : versions_) sum += version();
  return std::exchange(version_sum_, sum) != sum;
}

}  // namespace cobnut
