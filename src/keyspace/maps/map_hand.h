// Chooses the keys that one map evicts in one shard. Like the hand of the CLOCK algorithm, a cursor
// sweeps over the lines of the hash table, as the server's hand does (eviction.h). It collects the
// next ten keys of the map. The coldest of them are evicted if they reach the threshold that all
// shards share (bar.h). So a map needs no LRU list.
//
// Only a key's entry says which map it is in, so the hand reads all entries of a line. After
// passing a whole segment, it records there which maps have no key in it, and then skips it for
// those maps. If the map is a small share of the shard, the hand walks over its roster instead
// (roster.h), whose slots then count as lines.
//
// An entry has the time of its last use in whole seconds. The key's eviction byte breaks ties
// within a second, because it holds the tick of the map's clock at that use (usage.h). While
// probation wins the duel (duel.h), only that byte counts.
//
// In a tiered map, the hand also chooses the values that move to the SSD. Most keys of such a map
// are cold already. A reserved value of the eviction byte marks them, so that this search skips
// them without reading their entries. The mark is only a hint. A use of the key clears it, and a
// byte that the server's hand wrote may equal it by chance. So every 31st round reads all entries.
//
// Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "keyspace/eviction/eviction.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class MapHand {
 public:
  static constexpr size_t kSampleKeys = 10;
  struct Candidate {
    Segment* segment;
    Spot spot;
    int64_t rank;
  };
  // A search reads whole lines, so a sample that lacks only one key may still get a full line of
  // them.
  using Sample = std::array<Candidate, kSampleKeys - 1 + kLineSlots>;

  struct Search {
    SegmentStore& segments;
    const EntryStore& entries;
    MapNumber map;
    const MapPolicy& policy;
    uint64_t candidates;  // number of the map's keys in this shard that may be chosen
    uint32_t tick;
    const AgeClock& clock;
    Bar bar;  // the search uses only the bar's ranking and salt
    // If set, the search looks for values to move to the SSD, whatever the eviction policy is.
    bool demotes = false;
    // If set, keys with cold values are not chosen, and `candidates` may be too high.
    bool spares_stubs = false;
    Roster* roster = nullptr;

    uint64_t lines_of_round() const;
  };
  // Collects candidates in `sample`, and returns them with the coldest first. A search that takes
  // too long ends with fewer than ten, or none, and the next search continues from there.
  std::span<Candidate> search(const Search& search, Sample& sample);
  uint32_t lines_of_last_search() const { return passed_; }
  static void add_ranks(const Search& search, RankSample& sample);

  // Whether the searches with `spares_stubs` have passed all keys without finding a candidate.
  bool finds_only_stubs() const { return fruitless_rounds_ >= 2; }

  static void begin_use(Spot spot, uint32_t tick, Uses uses);
  static void note_use(Spot spot, uint32_t tick);
  static void mark_stub(Spot spot);

 private:
  static constexpr uint32_t kLinesPerSearch = 2048;  // limits a search to about 100 us

  Segment* segment_at_hand(const Search& search);
  void note_round(const Search& search);
  // These two return the number of candidates that they put into the sample.
  size_t collect_in_table(const Search& search, Sample& sample);
  size_t collect_in_roster(const Search& search, Sample& sample);

  uint32_t segment_ = 0, line_ = 0;  // together with class_, the line that the hand reads next
  uint32_t passed_ = 0;
  uint8_t class_ = 0;
  uint8_t round_ = 0;  // number of completed passes over the shard, modulo 31
  // Passes that ended in searches with `spares_stubs` since those last found a candidate, up to 2.
  uint8_t fruitless_rounds_ = 0;
};

}  // namespace cobnut
