// Chooses the keys of a shard that go when maxmemory is reached. A hand walks over the lines of the
// table, one after the other, and takes the keys that are at the bar of all shards (bar.h). So it
// reads about two cache lines for a victim, and no entry but the victim's.
//
// Without a bar the hand compares neighbours. The oldest key of a line (ages.h) then goes if it is
// as old as the recent victims, and else the oldest of eight lines.
//
//   *-lru        while probation wins, keys with few uses count as older (key_groups.h)
//   volatile-*   only keys with a deadline are candidates
//   *-lrm        only writes are hits
//   *-random     all keys are equally old, so the tie decides
//   volatile-ttl the deadline stands for the age
//
// Ages tick only while keys are evicted. When that begins again after a pause, they tick once, so
// that the keys that came while there was room are older than those that come now.
//
// Ages are kept only while they matter, and those by recency say little to frequency. So after a
// change of maxmemory or the policy, the hand's first round takes each age from the entry.
//
// The hand passes over the keys of maps that have a hand of their own (map_hand.h).
//
// Owner: the thread that holds the shard.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>

#include "keyspace/eviction/ages.h"
#include "keyspace/eviction/bar.h"
#include "keyspace/eviction/frequency.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class Duel;
class LineFilter;

// maxmemory-policy is split into this order and `only_expiring`.
enum class EvictionOrder : uint8_t { kNone, kLru, kLfu, kLrm, kRandom, kTtl };

struct EvictionSettings {
  EvictionOrder order = EvictionOrder::kNone;
  bool only_expiring = false;  // volatile-*
  bool limited = false;        // there is a maxmemory, so that ages matter
  FrequencyRule frequency;

  bool evicts() const { return order != EvictionOrder::kNone; }
};

class Eviction {
 public:
  Eviction(SegmentStore& segments, const EntryStore& entries, const std::atomic<uint32_t>& clock)
      : clock_(&clock), segments_(segments), entries_(entries) {}
  void set_clock(const std::atomic<uint32_t>& clock) { clock_ = &clock; }

  const EvictionSettings& settings() const { return settings_; }
  void set(const EvictionSettings& settings);
  void pass_over(MapSet maps) { passed_over_ = maps; }
  // That of the keys of this hand; nullptr: none. It is kept here, since each hit needs it.
  Duel* duel() const { return duel_; }
  void set_duel(Duel* duel) { duel_ = duel; }
  Ages ages() const { return {favour_, clock_->load(std::memory_order_relaxed)}; }
  // Whether uses of keys are to be told by hit().
  bool counts_hits() const { return counts_hits_; }
  void hit(Spot spot, bool write) const;

  struct Victim {
    Segment* segment = nullptr;
    Spot spot;
  };
  enum class Search : uint8_t {
    kFound,
    kNotYet,  // so many lines had no candidate that the search goes on with the next call
    kNone,    // a whole round met no candidate
  };
  struct Walk {
    Bar bar;
    uint64_t lines_max = UINT64_MAX;
    uint64_t passed = 0;  // next() adds the lines that the hand passes
  };
  // The next victim. The caller takes it out, spares it, or asks for another one. `except`: these
  // keys are no candidates. They were found before, and nothing has changed since.
  Search next(Walk& walk, Victim* victim, std::span<const Spot> except);
  // `keys`: about so many keys of the shard are candidates.
  void add_ranks(RankSample& sample, uint64_t keys);
  // The key may not go. It becomes the youngest, so that the hand meets others first.
  void spare(const Victim& victim) const;
  // Many keys in a row had to be spared. So the search looks at the entries, which takes longer,
  // and passes over such keys until it meets none.
  void read_entries() { many_are_sticky_ = true; }
  // Whether the last search met no candidate, and goes on with the next call of next().
  bool is_searching() const { return fruitless_ > 0; }
  void begin_search() { fruitless_ = 0; }

 private:
  static constexpr int32_t kTick = usage::kColdnessPerRound;
  static constexpr int32_t kLevelSteps = 8;          // level_ moves by an eighth of a tick
  static constexpr uint32_t kLinesWithKeysMax = 8;   // The search for one victim reads no more.
  static constexpr uint32_t kKeysByDeadline = 10;    // volatile-ttl compares so many keys.
  static constexpr uint32_t kLinesPerSearch = 4096;  // 15 ns each
  static constexpr uint32_t kStepsToReadLine = 16;   // with its entries

  // What a search has met so far.
  struct Best {
    Victim victim;
    int64_t rank = 0;    // the coldness, or how early the key expires
    uint32_t looks = 0;  // lines with candidates, or candidates (volatile-ttl)
    bool stays = false;  // the line at the hand may have another victim
  };

  bool reads_entries() const {
    return many_are_sticky_ || passed_over_ != 0 || settings_.order == EvictionOrder::kTtl;
  }
  bool needs_ttl() const {
    return settings_.only_expiring || settings_.order == EvictionOrder::kTtl;
  }
  bool add_ranks_of_line(RankSample& sample, const Line& line);
  LineFilter filter_for(const Bar& bar) const;
  Segment* segment_at_hand();
  uint32_t pass_warm_lines(Segment* segment, const LineFilter& filter, uint64_t lines_max);
  void pass_line(const Segment& segment);
  void pass_segment();
  bool may_have_candidates(const Segment& segment) const;
  uint32_t candidates(const Line& line, std::span<const Spot> except);
  uint32_t may_go(const Line& line, uint32_t among);
  uint8_t byte_from_entry(const Entry& entry, uint8_t byte) const;
  void age_line(Line* line);
  bool choose(const Bar& bar, Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_at_bar(const Bar& bar, Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_by_age(Ranking ranking, Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_by_deadline(Segment* segment, Line* line, uint32_t among, Best* best);

  const std::atomic<uint32_t>* clock_;
  Duel* duel_ = nullptr;
  EvictionSettings settings_;
  Favour favour_ = Favour::kFrequency;
  bool counts_hits_ = false;
  MapSet passed_over_ = 0;
  SegmentStore& segments_;
  const EntryStore& entries_;

  // The hand: the line to look at next.
  uint32_t class_ = 0;
  uint32_t segment_ = 0;
  uint32_t line_ = 0;
  uint64_t fruitless_ = 0;        // lines without a candidate in a row
  uint64_t ageless_ = 0;          // lines that the hand has to pass until all keys have an age
  bool many_are_sticky_ = false;  // read_entries() was called
  bool has_met_sticky_ = false;   // since the last victim, while entries are read
  bool is_line_aged_ = true;      // the one at the hand
  int32_t level_ = Ages::kOfNewKey * kTick * kLevelSteps;  // of the recent victims without a bar
};

}  // namespace cobnut
