// The components of a Keyspace. Only keyspace*.cc and the classes that keyspace.h names include
// this header.
#pragma once

#include "keyspace/cold/cold_values.h"
#include "keyspace/compression/compressor.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/defrag/value_defrag.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/eviction/roster.h"
#include "keyspace/eviction/shard_sweeps.h"
#include "keyspace/expiry/field_ttl_counts.h"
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
  ShardSweeps sweeps{entries};
  alignas(64) Eviction eviction{segments, entries, sweeps.all().clocks[kNoMap]};
  Defrag defrag{entries.pool(), segments};
  ValueDefrag value_defrag{entries, segments, defrag.counts()};
  ShardMaps maps;
  std::array<MapHand, kMapNumbers> hands;
  MapWeight weight_before;  // the entry's weight when the current Reweigh began
  Compressor compressor{entries};
  // Finds the table of a wheel item by its id. An element is nullptr if the id is free or its table
  // is retired.
  std::vector<Table*> table_by_id;
  // Memory of the tables without their segments, plus that of the Probations and the rosters.
  alignas(64) size_t table_bytes = 0;
  ShardRosters rosters;
  Counter databases_used;  // No database from this index on has had a table.
  RetiredTables retired{entries};
  Upkeep upkeep;
  Evictor evictor;
  KeyDomains domains;
  ColdValues cold_values;
  FieldTtlCounts field_ttls;

  KeyspaceParts(Keyspace& keyspace, PagePool& pages, LargeAllocator& large, int64_t origin_ms)
      : entries(pages, large),
        segments(pages),
        wheel(origin_ms),
        rosters(keyspace, *this),
        upkeep(keyspace, *this),
        evictor(keyspace, *this, sweeps),
        domains(keyspace, *this),
        cold_values(keyspace, *this),
        field_ttls{.hashes = std::vector<Counter>(static_cast<size_t>(keyspace.databases())),
                   .expired = {}} {}
};

// A scope guard for code that changes or replaces an entry. It applies the change in the entry's
// size to the totals of the key's map (M2).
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
