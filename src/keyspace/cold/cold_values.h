// Moves the values of one shard between memory and the tier. A move is no change: it makes a new
// entry with the same TTL, map, last use and log location, and no listener hears of it (T3).
// It voids each Found of its key.
//
// A stub notes the round in which it was last read. A round lasts for half as many cold reads as
// all shards have tierable values in memory. So a second read in the same round or the next one
// shows a value that is read more often than the coldest of those.
//
// Owner: the thread that holds the shard. REQUIRES (all): the keyspace has a tier.
#pragma once

#include <cstdint>

#include "keyspace/keyspace.h"
#include "keyspace/values/entry.h"
#include "tier/segments.h"
#include "tier/stub.h"

namespace cobnut {

namespace tier {
class ValueLoad;
}

// kNotYet: the search takes longer, call again. kNone: there is no such value.
enum class DemoteResult : uint8_t { kYes, kNotYet, kNone, kNoRoom };

class ColdValues {
 public:
  ColdValues(Keyspace& keyspace, KeyspaceParts& parts) : keyspace_(keyspace), parts_(parts) {}

  // -- demotion
  // A few of the coldest values, from the one of these tiered maps that has most.
  DemoteResult demote_coldest(MapSet maps);
  // The same for values at the bar of all shards. kNone: the shard is swept (R3).
  DemoteResult demote_at_bar(MapNumber map);
  DemoteResult demote_anyway(int db, const Key& key);  // for DEBUG TIER

  // -- promotion. REQUIRES: the load is that of the key's stub, and has its value.
  bool swap_in(int db, Found stub, const tier::ValueLoad& load);  // False: no memory
  tier::Fault promote_in_place(int db, const Key& key);           // the key may be hot or absent
  // The key, if it still has the value that swap_in() gave it.
  Found find_unchanged(int db, const Key& key, Type type, const tier::ValueLoad& load);
  // One of these two follows for such a key. put_back() REQUIRES a pin from before swap_in().
  void put_back(int db, Found found, const tier::ValueLoad& load);
  void keep(int db, Found found);

  // Counts a read of a cold value. True: its last read was recent.
  bool note_read(const tier::Stub& stub);

  // -- for the collector
  struct FoundStub {
    int db = 0;
    Found stub;  // nothing: the record is dead
  };
  FoundStub find_stub(const Key& key, uint64_t address);  // in all databases
  void readdress(Found stub, uint64_t address);           // of a copy of its record

  // -- for Keyspace
  // An entry that is a stub, or was one, has changed its form, its map or its other properties.
  void note_change(Found found, bool was_cold);

 private:
  DemoteResult demote_in(MapNumber map, bool is_at_bar);
  DemoteResult demote(int db, Found found);
  bool make_stub(int db, Found found, tier::Stub stub, uint8_t round);
  uint8_t cold_round() const;

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
};

// The tags by which a segment of the tier tells which keys a sweep could evict there (T8). Each map
// has one tag for its keys with a TTL, and one for the others. So the tags stay right when a policy
// changes. Pure.
static_assert(sizeof(tier::Tags) == 2 * sizeof(MapSet));

constexpr tier::Tags sweep_tags(MapNumber map, bool only_expiring) {
  return tier::Tags{map_bit(map)} << kMapNumbers | (only_expiring ? 0 : map_bit(map));
}

// Nothing watches the changes of a key outside of maps, so it has both tags.
inline tier::Tags sweep_tags_of(const Entry& stub) {
  if (stub.map() == kNoMap) return sweep_tags(kNoMap, false);
  if (stub.is_sticky()) return 0;
  return stub.has_expiry() ? sweep_tags(stub.map(), true) : map_bit(stub.map());
}

}  // namespace cobnut
