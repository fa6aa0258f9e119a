// What Keyspace is made of. Only keyspace*.cc and the classes that keyspace.h names include this.
#pragma once

#include "keyspace/cold/cold_values.h"
#include "keyspace/compression/compressor.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/defrag/value_defrag.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/eviction/shard_sweeps.h"
#include "keyspace/expiry/wheel.h"
#include "keyspace/keyspace.h"
#include "keyspace/maps/map_hand.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/table/retired_tables.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

struct KeyspaceParts {
  EntryStore entries;
  SegmentStore segments;
  Wheel wheel;
  ShardSweeps sweeps;
  alignas(64) Eviction eviction{segments, entries, sweeps.all().clocks[kNoMap]};
  Defrag defrag{entries.pool(), segments};
  ValueDefrag value_defrag{entries, segments, defrag.counts()};
  ShardMaps maps;
  std::array<MapHand, kMapNumbers> hands;
  MapWeight weight_before;  // of the entry that a Reweigh watches
  Compressor compressor{entries};
  std::vector<Table*> table_by_id;     // of wheel items; nullptr: free or retired
  alignas(64) size_t table_bytes = 0;  // the tables' own without segments, and the Probations
  RetiredTables retired{entries};
  Upkeep upkeep;
  Evictor evictor;
  KeyGroups groups;
  ColdValues cold_values;

  KeyspaceParts(Keyspace& keyspace, PagePool& pages, LargeAllocator& large, int64_t origin_ms)
      : entries(pages, large),
        segments(pages),
        wheel(origin_ms),
        upkeep(keyspace, *this),
        evictor(keyspace, *this, sweeps),
        groups(keyspace, *this),
        cold_values(keyspace, *this) {}
};

// Keeps the weight of a key's map right (M2) while its scope changes or replaces the entry.
class Keyspace::Reweigh {
 public:
  Reweigh(Keyspace& keyspace, Table& table, const Found& found)
      : keyspace_(keyspace), table_(table), found_(found), map_(found->map()) {
    if (map_ != kNoMap) [[unlikely]]
      keyspace.begin_reweighing(found);
  }
  ~Reweigh() {
    if (map_ != kNoMap) [[unlikely]]
      keyspace_.end_reweighing(table_, found_);
  }
  Reweigh(const Reweigh&) = delete;
  Reweigh& operator=(const Reweigh&) = delete;

 private:
  Keyspace& keyspace_;
  Table& table_;
  const Found& found_;
  const MapNumber map_;
};

}  // namespace cobnut
