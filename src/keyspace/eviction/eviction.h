// Chooses the keys of a shard that go when maxmemory is reached. A hand walks over the lines of the
// table, one after the other. The oldest key of a line (ages.h) goes if it is at least as old as
// the bar. The bar follows what the hand meets: it sinks a little with each line that is passed,
// and rises with each victim, so that the hand passes one line for a victim. One round evicts about
// a seventh of the keys.
//
// So two cache lines and 13 keys are looked at for a victim, and no entry but its own. Random draws
// among 19 keys kept fewer hits.
//
//   *-lru        while probation wins, keys with few uses count as older (key_groups.h)
//   volatile-*   only keys with a deadline are candidates
//   *-lrm        only writes are hits
//   *-random     a random candidate of the next line that has one
//   volatile-ttl of the next 10 candidates the one that expires first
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

#include <cstdint>
#include <span>

#include "keyspace/eviction/ages.h"
#include "keyspace/eviction/frequency.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class Duel;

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
  Eviction(SegmentStore& segments, const EntryStore& entries)
      : segments_(segments), entries_(entries) {}

  const EvictionSettings& settings() const { return settings_; }
  void set(const EvictionSettings& settings);
  void pass_over(MapSet maps) { passed_over_ = maps; }
  // That of the keys of this hand; nullptr: none. It is kept here, since each hit needs it.
  Duel* duel() const { return duel_; }
  void set_duel(Duel* duel) { duel_ = duel; }
  void set_ranking(Ranking ranking) { scale_ = &ages_.scale(ranking); }
  void end_idle_period();  // there were no victims for a time, and now one is needed
  const Ages& ages() const { return ages_; }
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
  // The next victim. The caller takes it out, spares it, or asks for another one. `except`: these
  // keys are no candidates. They were found before, and nothing has changed since.
  Search next(Victim* victim, std::span<const Spot> except = {});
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
  static constexpr int32_t kBarSteps = 8;            // the bar moves by an eighth of a tick
  static constexpr uint32_t kLinesWithKeysMax = 8;   // The search for one victim reads no more.
  static constexpr uint32_t kKeysByDeadline = 10;    // volatile-ttl compares so many keys.
  static constexpr uint32_t kLinesPerSearch = 4096;  // 15 ns each
  static constexpr uint32_t kStepsToReadLine = 16;   // with its entries
  static constexpr uint32_t kIdlePeriodsPerTick =
      4;  // more do not tick: ages would exceed the most

  // What a search has met so far.
  struct Best {
    Victim victim;
    int64_t rank = 0;    // the coldness, or how early the key expires
    uint32_t looks = 0;  // lines with candidates, or candidates (volatile-ttl)
  };

  bool reads_entries() const {
    return many_are_sticky_ || passed_over_ != 0 || settings_.order == EvictionOrder::kTtl;
  }
  Segment* segment_at_hand();
  void pass_line(const Segment& segment);
  void pass_segment();
  void end_round();
  bool may_have_candidates(const Segment& segment) const;
  uint32_t candidates(const Line& line, std::span<const Spot> except);
  uint32_t may_go(const Line& line, uint32_t among);
  void age_line(Line* line);
  bool choose(Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_by_age(Segment* segment, Line* line, uint32_t among, Best* best);
  bool choose_by_deadline(Segment* segment, Line* line, uint32_t among, Best* best);

  SegmentStore& segments_;
  const EntryStore& entries_;
  EvictionSettings settings_;
  Ages ages_;
  bool counts_hits_ = false;
  MapSet passed_over_ = 0;
  Duel* duel_ = nullptr;
  const Ages::Scale* scale_ = &ages_.scale(Ranking::kRecency);

  // The hand: the line to look at next.
  uint32_t class_ = 0;
  uint32_t segment_ = 0;
  uint32_t line_ = 0;
  uint32_t rounds_ = 0;           // since the last tick
  uint32_t idle_periods_ = 0;     // the same
  uint64_t fruitless_ = 0;        // lines without a candidate in a row
  uint64_t ageless_ = 0;          // lines that the hand has to pass until all keys have an age
  bool many_are_sticky_ = false;  // read_entries() was called
  bool has_met_sticky_ = false;   // since the last victim, while entries are read
  bool is_line_aged_ = true;      // the one at the hand
  int32_t bar_ = Ages::kOfNewKey * kTick * kBarSteps;  // a key of this coldness may go
};

}  // namespace cobnut
