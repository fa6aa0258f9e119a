// Evicts keys from one shard to keep a memory limit. It chooses between the server's policy
// (eviction.h) and the maps with a policy of their own (map_hand.h). Each of these has a hand that
// walks over its own keys. A key that has failed its probation (key_domains.h) is evicted first.
//
// Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>

#include "base/lazy.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/eviction/key_domains.h"
#include "keyspace/eviction/shard_sweeps.h"
#include "keyspace/keyspace.h"
#include "keyspace/maps/map_hand.h"

namespace cobnut {

// kYes means that a key was evicted. kNotYet means that the search is unfinished, so the caller
// should call again. kNone means that no key can be evicted.
enum class EvictResult : uint8_t { kYes, kNotYet, kNone };

class Evictor {
 public:
  Evictor(Keyspace& keyspace, KeyspaceParts& parts, ShardSweeps& sweeps)
      : keyspace_(keyspace), parts_(parts), sweeps_(sweeps) {}

  const EvictionSettings& settings() const;
  void set(const EvictionSettings& settings);

  // -- Eviction across all shards (sweep.h). `spared` lists the positions of keys to keep, sorted.
  // Shares the sweeps of `other`. REQUIRES: this shard has no key yet.
  void join(const Evictor& other);
  const ShardSweeps& sweeps() const { return sweeps_; }
  // Evicts a key of the domain that has reached the bar. Returns kNone if this shard has no more
  // such keys in this epoch.
  EvictResult evict_at_bar(MapNumber domain, std::span<const Position> spared);
  // Evicts a key that alone exceeds the map's limit. Returns false if there is none.
  bool evict_oversized(MapNumber map, std::span<const Position> spared);
  void add_ranks(Domain domain, RankSample& sample);
  bool favours_probation(Domain domain) const;
  // Counts the work of all searches and surveys in this shard, in lines that they passed.
  uint64_t lines_searched() const { return lines_searched_; }

  // -- Eviction within this shard alone, for when no shard finds a key at the bar (R5).
  // Evicts the least valuable key, except from maps that have a limit of their own.
  EvictResult evict(std::span<const Position> spared = {});
  // Evicts from the largest of these maps that has an evictable key. A large map loses up to three
  // keys. REQUIRES: each map has a hand of its own (map_table.h).
  EvictResult evict_from_maps(MapSet maps, std::span<const Position> spared = {});

  // The memory of probation is the last that a shard can free. Any thread may call the first.
  bool may_have_probation() const;
  void drop_probation();

  // Returns an upper bound for the number of keys that evict() could remove. Any thread may call
  // it.
  uint64_t candidates(const EvictionSettings& of_server) const;
  // Returns how many keys the server's own policy could evict.
  uint64_t candidates_of_server(const EvictionSettings& settings) const;

  // Evicts a key whose cold value is damaged, or must make room in the tier. Returns false if the
  // key's policy keeps it, or if expiry is paused, as on a replica. REQUIRES: changes are recorded
  // (I19).
  bool evict_if_allowed(int db, const Key& key);

  // -- Keyspace calls these.
  void note_weight(int db, const Entry& entry, uint64_t bytes);
  void note_new_policies();

  // -- ColdValues calls these too.
  // Describes a search for the hand of a map. With `is_at_bar`, the ranking of the domain's bar
  // replaces `ranking`. The result is valid until a key changes.
  MapHand::Search search_in(Domain domain, Ranking ranking, bool is_at_bar) const;
  // Runs the search and returns the evictable keys that it found, the coldest first. The caller
  // evicts at most `wanted` of them.
  std::span<MapHand::Candidate> find_in_map(const MapHand::Search& search, bool is_at_bar,
                                            size_t wanted, MapHand::Sample& sample);

 private:
  uint64_t bytes_of_server() const;
  MapNumber largest_evictable(MapSet maps) const;
  bool is_large(MapNumber map) const;
  bool spares_stubs(MapNumber map) const;
  EvictResult evict_hot_key(MapNumber map, std::span<const Position> spared);
  EvictResult evict_from_map(MapNumber map, std::span<const Position> spared,
                             bool is_at_bar = false);
  EvictResult evict_by_server_policy(std::span<const Position> spared, bool is_at_bar = false);
  EvictResult evict_by_hand(Eviction::Walk& walk, std::span<const Position> spared);
  void note_need();
  void count_victim_of_server(bool is_of_hand);
  EvictResult end_search();
  void evict_chosen(const KeyDomains::Choice& choice);
  void take_out(Table& table, const Key& key, const Found& found);
  uint64_t changes() const { return keyspace_.stats().dirty.get(); }

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
  ShardSweeps& sweeps_;
  int64_t evicted_ms_ = INT64_MIN / 2;  // Monotonic time at which note_need() last told the sweep.
  uint64_t search_began_at_ = 0;  // Value of changes() when the current search of all keys began.
  uint64_t lines_searched_ = 0;
  bool searches_again_ = false;  // A key changed during the last search, so it is repeated.
  // Holds changes() + 1 if a search of all keys found nothing to evict. No search is made again
  // until a key changes.
  Counter none_to_evict_at_;
  // Names, for each map, the last key that alone exceeded the map's limit. That key may have
  // changed since.
  struct Oversized {
    int db = 0;
    std::string key;
  };
  Lazy<std::array<std::unique_ptr<Oversized>, kMapNumbers>> oversized_;
};

}  // namespace cobnut
