// Removes keys of one shard under a limit of memory. It decides between the server's policy
// (eviction.h) and the hands of the maps (map_hand.h), which each choose among their own keys.
// A key that has failed its probation (key_groups.h) goes before a hand is asked.
//
// Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>

#include "base/lazy.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/eviction/key_groups.h"
#include "keyspace/eviction/shard_sweeps.h"
#include "keyspace/keyspace.h"
#include "keyspace/maps/map_hand.h"

namespace cobnut {

// kNotYet: the search takes longer, call again. kNone: no key may go.
enum class EvictResult : uint8_t { kYes, kNotYet, kNone };

class Evictor {
 public:
  Evictor(Keyspace& keyspace, KeyspaceParts& parts, ShardSweeps& sweeps)
      : keyspace_(keyspace), parts_(parts), sweeps_(sweeps) {}

  const EvictionSettings& settings() const;
  void set(const EvictionSettings& settings);

  // -- with the other shards (sweep.h). `spared`: the positions of keys that stay, sorted.
  void join(const Evictor& other);  // REQUIRES: there is no key yet
  const ShardSweeps& sweeps() const { return sweeps_; }
  // Removes a key of the group that is at its bar. kNone: the shard is swept.
  EvictResult evict_at_bar(MapNumber group, std::span<const Position> spared);
  bool evict_oversized(MapNumber map, std::span<const Position> spared);  // False: there is none
  void add_ranks(Group group, RankSample& sample);
  bool favours_probation(Group group) const;

  // -- alone, where no key can be found at a bar (R5)
  // Removes the key that is worth least, but none of a map with a limit.
  EvictResult evict(std::span<const Position> spared = {});
  // The same for the largest of these maps that has a key to give. A large map gives up to three.
  // REQUIRES: each has a hand of its own (map_table.h).
  EvictResult evict_from_maps(MapSet maps, std::span<const Position> spared = {});

  // At most so many keys may go by evict(). Any thread.
  uint64_t candidates(const EvictionSettings& of_server) const;
  uint64_t candidates_of_server(const EvictionSettings& settings) const;  // those of its hand

  // Evicts this key, whose cold value is damaged or has to make room in the tier. False: its policy
  // keeps it, or expiry is paused, as on a replica. REQUIRES: changes are recorded (I19).
  bool evict_if_allowed(int db, const Key& key);

  // -- for Keyspace
  void note_weight(int db, const Entry& entry, uint64_t bytes);
  void note_new_policies();

  // -- for ColdValues too
  // The search of a map's hand. `ranking` holds unless it goes by the bar of the group.
  MapHand::Search search_in(Group group, Ranking ranking, bool is_at_bar) const;
  // Its candidates that may go, the coldest first. The caller takes up to `wanted`.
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
  void evict_chosen(const KeyGroups::Choice& choice);
  void take_out(Table& table, const Key& key, const Found& found);
  uint64_t changes() const { return keyspace_.stats().dirty.get(); }

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
  ShardSweeps& sweeps_;
  int64_t evicted_ms_ = INT64_MIN / 2;  // monotonic: the last note_need() that told the sweep
  uint64_t search_began_at_ = 0;        // changes() when it began to search all keys
  bool searches_again_ = false;         // because a key had changed during the search before
  // changes(), plus 1, when such a search found no key that may go. So it is until a key changes.
  Counter none_to_evict_at_;
  // For each map, the last key that alone has outweighed its limit. It may have changed since.
  struct Oversized {
    int db = 0;
    std::string key;
  };
  Lazy<std::array<std::unique_ptr<Oversized>, kMapNumbers>> oversized_;
};

}  // namespace cobnut
