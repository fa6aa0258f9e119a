// Chooses the keys that one map evicts in one shard. A hand walks over the lines of the table, as
// that of the server does (eviction.h), and collects the next ten keys of the map. The coldest of
// them go if they are at the bar of all shards (bar.h). So a map needs no queue, and no links.
//
// Only an entry tells which map it is in, so the hand reads all entries of a line. When it has
// passed a whole segment, it notes there which maps the segment lacks, and skips it from then on.
//
// An entry knows its last use in seconds. The eviction byte of its slot tells apart the keys of one
// second: it holds the tick of the map's clock at which the key was last used (usage.h). While
// probation wins, only that byte counts.
//
// In a tiered map the hand also chooses the values that go down. Most keys are stubs then, so one
// value of that byte marks them, and such a search skips them unread. The mark is only a hint: a
// use removes it, and a key may bring it from the server's hand. Each 31st round reads all entries.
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
  // A line may add all of its keys to a sample that lacks only one.
  using Sample = std::array<Candidate, kSampleKeys - 1 + kLineSlots>;

  struct Search {
    SegmentStore& segments;
    const EntryStore& entries;
    MapNumber map;
    const MapPolicy& policy;
    uint64_t candidates;  // of the map in this shard
    uint32_t tick;
    Bar bar;                    // only its ranking and its salt
    bool demotes = false;       // the candidates are tierable values, under any policy
    bool spares_stubs = false;  // then `candidates` may be too high
  };
  // The candidates that it has put into `sample`, the coldest first. A long search ends with fewer
  // than ten, or with none, and the next one goes on from there.
  std::span<Candidate> search(const Search& search, Sample& sample);
  uint32_t lines_of_last_search() const { return passed_; }
  static void add_ranks(const Search& search, RankSample& sample);

  // Whether the searches that spare stubs have passed all keys since they last found a candidate.
  bool finds_only_stubs() const { return fruitless_rounds_ >= 2; }

  static void begin_use(Spot spot, uint32_t tick, Uses uses);
  static void note_use(Spot spot, uint32_t tick);
  static void mark_stub(Spot spot);

 private:
  static constexpr uint32_t kLinesPerSearch = 2048;  // about 100 us

  Segment* segment_at_hand(const Search& search);

  uint32_t segment_ = 0, line_ = 0;  // with class_, the line to look at next
  uint32_t passed_ = 0;
  uint8_t class_ = 0;
  uint8_t round_ = 0;             // modulo 31
  uint8_t fruitless_rounds_ = 0;  // that have ended in those searches, up to 2
};

}  // namespace cobnut
