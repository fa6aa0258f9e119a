// What Keyspace is made of. Only keyspace*.cc include this.
#pragma once

#include "keyspace/compression/compressor.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/defrag/value_defrag.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/expiry/wheel.h"
#include "keyspace/keyspace.h"
#include "keyspace/maps/map_hand.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/table/table.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

struct Keyspace::Parts {
  EntryStore entries;
  SegmentStore segments;
  Wheel wheel;
  Eviction eviction{segments, entries};
  Defrag defrag{entries.pool(), segments};
  ValueDefrag value_defrag{entries, segments, defrag.counts()};
  size_t table_bytes = 0;  // the tables' own, without segments
  ShardMaps maps;
  std::array<MapHand, kMapNumbers> hands;
  struct Sorting {  // where the walk of M1 goes on
    int db = 0;
    Position from = 0;
  } sorting;
  MapWeight before_change;  // of the entry that a Reweigh watches
  // For each map, the last key that alone has outweighed its limit. It may have changed since.
  struct Oversized {
    int db = 0;
    std::string key;
  };
  std::array<std::unique_ptr<Oversized>, kMapNumbers> oversized;
  Compressor compressor{entries};
  struct Repacking {         // the walk of repack_slice()
    bool is_wanted = false;  // another one, from the beginning
    int next_db = 0;
    uint64_t cursor = 0;
    int db = 0;
    std::vector<std::string> keys;  // of `db`: those of one step that are still to be done
    MapSet postponed = 0;           // maps in which it has passed over values for lack of memory
    int64_t ended_ms = 0;           // monotonic
  } repacking;

  Parts(PagePool& pages, LargeAllocator& large, int64_t origin_ms)
      : entries(pages, large), segments(pages), wheel(origin_ms) {}

  void note_weight(int db, const Entry& entry, uint64_t bytes) {
    const uint64_t max_bytes = maps.table()[entry.map()].max_bytes;
    if (max_bytes > 0 && bytes > max_bytes)
      oversized[entry.map()] = std::make_unique<Oversized>(Oversized{db, std::string(entry.key())});
  }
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
