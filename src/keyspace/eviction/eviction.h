// Chooses the keys of a shard to evict at maxmemory. A hand walks over the lines of the table, as
// in the CLOCK algorithm. It takes the keys that have reached the bar, a threshold that all shards
// share (bar.h). So it reads a few cache lines for each victim, and only the victim's entry.
//
// Without a bar, the hand compares neighbours. It evicts the oldest key of a line (ages.h) if that
// is as old as the recent victims. Otherwise it evicts the oldest key of eight lines.
//
//   *-lru        while probation wins, keys with few uses count as older (key_domains.h)
//   volatile-*   only keys with a deadline are candidates
//   *-lrm        only writes are hits
//   *-random     all keys are equally old, so the tie decides
//   volatile-ttl the deadline stands for the age
//
// Keys of one age may have idled for very different times, above all after a time without eviction.
// Then the survey puts a time of last use into the bar, and the hand reads the entries of the keys
// that have the bar's age (entry_ages.h).
//
// Ages are maintained only while the policy uses them, and LRU ages do not convert to LFU ages. So
// after a change of maxmemory or the policy, the hand's first round computes each age from the
// key's entry. After a time with room, that round only reviews the ages (R6).
//
// The hand skips the keys of maps that have a hand of their own (map_hand.h). If few keys may be
// evicted, it walks over their roster (roster.h), whose slots then count as lines.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstdint>
#include <span>

#include "keyspace/eviction/ages.h"
#include "keyspace/eviction/bar.h"
#include "keyspace/eviction/entry_ages.h"
#include "keyspace/eviction/frequency.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class Duel;
class LineFilter;
class Roster;

// maxmemory-policy is split into this order and `only_expiring`.
enum class EvictionOrder : uint8_t { kNone, kLru, kLfu, kLrm, kRandom, kTtl };

struct EvictionSettings {
  EvictionOrder order = EvictionOrder::kNone;
  bool only_expiring = false;  // volatile-*
  bool limited = false;        // maxmemory is set, so ages must be maintained.
  FrequencyRule frequency;

  bool evicts() const { return order != EvictionOrder::kNone; }
};

class Eviction {
 public:
  Eviction(SegmentStore& segments, const EntryStore& entries, AgeClock& clock)
      : clock_(&clock), segments_(segments), entries_(entries) {}
  void set_clock(AgeClock& clock) { clock_ = &clock; }

  const EvictionSettings& settings() const { return settings_; }
  void set(const EvictionSettings& settings);
  void pass_over(MapSet maps) { passed_over_ = maps; }
  // Returns the duel between recency and probation for this hand's keys, or nullptr. The pointer is
  // kept here because each hit needs it.
  Duel* duel() const { return duel_; }
  void set_duel(Duel* duel) { duel_ = duel; }
  Ages ages() const { return {favour_, clock_->now()}; }
  EntryAges entry_ages() const { return {ages(), *clock_, entries_}; }
  // Returns true if a read leaves the entry's time as it is (MapPolicy::times_only_writes()).
  bool ignores_reads(const Entry& entry) const {
    return ignoring_reads_ != 0 && (ignoring_reads_ & map_bit(entry.map())) != 0;
  }
  void ignore_reads(MapSet maps) { ignoring_reads_ = maps; }
  // Returns true if the caller must report each use of a key to hit().
  bool counts_hits() const { return counts_hits_; }
  void hit(Spot spot, bool write) const;

  struct Victim {
    Segment* segment = nullptr;
    Spot spot;
  };
  enum class Search : uint8_t {
    kFound,
    kNotYet,  // The search hit its limit of lines, and continues with the next call.
    kNone,    // A whole round of the hand found no candidate.
  };
  struct Walk {
    Bar bar;
    uint64_t lines_max = UINT64_MAX;
    uint64_t passed = 0;  // next() adds the number of lines that the hand passed.
    Roster* roster = nullptr;
  };
  // Finds the next victim. The caller then removes it, spares it, or asks for another one. The
  // search skips the slots in `except`, which it found earlier in the unchanged table.
  Search next(Walk& walk, Victim* victim, std::span<const Spot> except);
  // Adds the ranks of some candidates to the sample. `keys` estimates how many the shard has.
  void add_ranks(RankSample& sample, uint64_t keys, const Roster* roster);
  // Makes a key that must stay the youngest, so that the hand finds other keys first.
  void spare(const Victim& victim) const;
  // Tells the search that many victims in a row had to be spared. It then reads the entries, which
  // is slower, and skips such keys until it meets no more of them.
  void read_entries() { many_are_sticky_ = true; }
  // Returns true if the last search found no candidate and will continue with the next call of
  // next().
  bool is_searching() const { return fruitless_ > 0; }
  void begin_search() { fruitless_ = 0; }

 private:
  static constexpr int32_t kTick = usage::kColdnessPerRound;
  static constexpr int32_t kLevelSteps = 8;          // level_ moves by an eighth of a tick
  static constexpr uint32_t kLinesWithKeysMax = 8;   // The search for one victim reads no more.
  static constexpr uint32_t kKeysByDeadline = 10;    // volatile-ttl compares so many keys.
  static constexpr uint32_t kLinesPerSearch = 4096;  // Bounds the time of one call of next().
  static constexpr uint32_t kSlotsPerSearch = 1024;  // The same for a roster.
  // Reading a line's entries counts as this many lines.
  static constexpr uint32_t kStepsToReadLine = 16;

  // The best victim that a search has found so far.
  struct Best {
    Victim victim;
    int64_t rank = 0;  // The victim's coldness, or how early it expires.
    // Counts the lines with candidates. Under volatile-ttl it counts candidates.
    uint32_t looks = 0;
    bool stays = false;  // The hand stays on this line, which may have another victim.
  };

  bool reads_entries() const {
    return many_are_sticky_ || passed_over_ != 0 || settings_.order == EvictionOrder::kTtl;
  }
  bool needs_ttl() const {
    return settings_.only_expiring || settings_.order == EvictionOrder::kTtl;
  }
  void add_ranks_of_slots(RankSample& sample, const Line& line, uint32_t slots) const;
  bool add_ranks_of_line(RankSample& sample, const Line& line);
  Search next_in_roster(Walk& walk, Victim* victim, std::span<const Spot> except);
  LineFilter filter_for(const Bar& bar) const;
  Segment* segment_at_hand();
  uint32_t pass_warm_lines(Segment* segment, const LineFilter& filter, uint64_t lines_max);
  void pass_line(const Segment& segment);
  void pass_segment();
  bool may_have_candidates(const Segment& segment) const;
  uint32_t candidates(const Line& line, std::span<const Spot> except);
  uint32_t may_go(const Line& line, uint32_t among);
  void follow_reviews();
  uint8_t byte_from_entry(const Entry& entry, uint8_t byte) const;
  int64_t coldness_of(const Ages::Scale& scale, const Entry& entry, uint8_t byte) const;
  void age_line(Line* line);
  bool choose(const Bar& bar, Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_at_bar(const Bar& bar, Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_by_age(Ranking ranking, Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_by_deadline(Segment* segment, Line* line, uint32_t among, Best* best);

  AgeClock* clock_;
  Duel* duel_ = nullptr;
  EvictionSettings settings_;
  Favour favour_ = Favour::kFrequency;
  bool counts_hits_ = false;
  MapSet ignoring_reads_ = 0;
  MapSet passed_over_ = 0;
  SegmentStore& segments_;
  const EntryStore& entries_;

  // These three fields are the hand. They locate the next line to look at.
  uint32_t class_ = 0;
  uint32_t segment_ = 0;
  uint32_t line_ = 0;
  uint64_t fruitless_ = 0;        // Number of consecutive lines that had no candidate.
  uint64_t ageless_ = 0;          // Lines still to pass until every key has an age.
  bool many_are_sticky_ = false;  // read_entries() was called, and still applies.
  bool has_met_sticky_ = false;   // may_go() has ruled out a key since the last victim.
  bool is_line_aged_ = true;      // The keys in the hand's current line have their ages.
  bool lacks_ages_ = false;       // The round of `ageless_` computes ages, and is no review.
  uint32_t reviews_ = 0;          // Value of AgeClock::reviews() when the last review began.
  // Follows the coldness of the recent victims that were chosen without a bar.
  int32_t level_ = Ages::kOfNewKey * kTick * kLevelSteps;
};

}  // namespace cobnut
