// Moves the values of one shard between memory and the SSD tier. "Demotion" writes a value to the
// SSD, and leaves a small "stub" in its entry. "Promotion" brings the value back. A move does not
// count as a change of the key. It creates a new entry with the same TTL, map, last use and log
// location, and notifies no listener (T3). It invalidates every Found for that key.
//
// To tell which cold values deserve promotion, a stub records the "round" in which it was last
// read. A round ends after half as many cold reads as there are tierable values in the memory of
// all shards. So a value that is read again in the same or the next round is read more often than
// the coldest value in memory.
//
// Owner: the thread that holds the shard. REQUIRES: the keyspace has a tier, for all functions.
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

// kNotYet means that the search has found no value so far, and the caller should call again. kNone
// means that there is no value to demote. kNoRoom means that the tier cannot take the value.
enum class DemoteResult : uint8_t { kYes, kNotYet, kNone, kNoRoom };

class ColdValues {
 public:
  ColdValues(Keyspace& keyspace, KeyspaceParts& parts) : keyspace_(keyspace), parts_(parts) {}

  // -- demotion
  // Demotes a few of the coldest values. Among the tiered maps in `maps`, it picks the one with the
  // most tierable bytes in this shard.
  DemoteResult demote_coldest(MapSet maps);
  // Demotes a few values of `map` that are cold enough by the threshold that all shards share
  // (eviction/bar.h). Returns kNone if the search has covered this shard in the current epoch (R3).
  DemoteResult demote_at_bar(MapNumber map);
  // Demotes the key's value however hot it is, for DEBUG TIER.
  DemoteResult demote_anyway(int db, const Key& key);

  // -- promotion
  // Replaces the stub by the value that `load` has read. Returns false if memory runs out.
  // REQUIRES: `load` belongs to this stub, and has its value.
  bool swap_in(int db, Found stub, const tier::ValueLoad& load);
  // Reads a cold value synchronously and promotes it. Does nothing if the key is absent or its
  // value is in memory.
  tier::Fault promote_in_place(int db, const Key& key);
  // Returns the key's entry if it still has the value that swap_in() gave it, or else nothing.
  Found find_unchanged(int db, const Key& key, Type type, const tier::ValueLoad& load);
  // Call one of these two for an entry that find_unchanged() has returned. put_back() turns it into
  // its old stub again. keep() leaves the value in memory, and compresses it if its map asks for
  // that.
  // REQUIRES: for put_back(), the tier's record has been pinned since before swap_in().
  void put_back(int db, Found found, const tier::ValueLoad& load);
  void keep(int db, Found found);

  // Counts a read of a cold value. Returns true if its previous read was in this round or the last.
  bool note_read(const tier::Stub& stub);

  // -- for the tier's garbage collector
  struct FoundStub {
    int db = 0;
    Found stub;  // empty if no key refers to the record any more
  };
  // Searches all databases for the key whose stub points to `address`.
  FoundStub find_stub(const Key& key, uint64_t address);
  void readdress(Found stub, uint64_t address);  // points the stub at a copy of its record

  // -- for Keyspace
  // Call this after an entry that is or was a stub has changed its form, its map or another
  // property.
  void note_change(Found found, bool was_cold);

 private:
  DemoteResult demote_in(MapNumber map, bool is_at_bar);
  DemoteResult demote(int db, Found found);
  bool make_stub(int db, Found found, tier::Stub stub, uint8_t round);
  uint8_t cold_round() const;

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
};

// Returns the tags that mark a tier segment as holding evictable keys of `map` (T8). The sweep that
// frees space in the tier goes by these tags. Each map has one tag for its keys with a TTL, and one
// for its other keys, so the tags stay correct when its eviction policy changes.
static_assert(sizeof(tier::Tags) == 2 * sizeof(MapSet));

constexpr tier::Tags sweep_tags(MapNumber map, bool only_expiring) {
  return tier::Tags{map_bit(map)} << kMapNumbers | (only_expiring ? 0 : map_bit(map));
}

// Returns the tags that a stub adds to its tier segment. A key outside of maps gets both tags,
// because nothing watches whether it gains or loses a TTL.
inline tier::Tags sweep_tags_of(const Entry& stub) {
  if (stub.map() == kNoMap) return sweep_tags(kNoMap, false);
  if (stub.is_sticky()) return 0;
  return stub.has_expiry() ? sweep_tags(stub.map(), true) : map_bit(stub.map());
}

}  // namespace cobnut
