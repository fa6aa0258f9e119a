// Applies probation to the keys of one shard. A group is the keys of one hand: those of a map with
// a hand of its own, or all others, which have the number kNoMap. A group under an LRU policy has a
// duel (duel.h), which all shards share. While probation wins it, each shard that evicts from the
// group has a Probation for it. In a tiered map, that chooses the values that go down.
//
// Owner: the thread that holds the shard. Readers may call note_miss() and note_sampled_hit().
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "keyspace/eviction/probation.h"
#include "keyspace/eviction/sweep.h"
#include "keyspace/eviction/usage.h"
#include "keyspace/keyspace.h"

namespace cobnut {

class Duel;

class KeyGroups {
 public:
  KeyGroups(Keyspace& keyspace, KeyspaceParts& parts) : keyspace_(keyspace), parts_(parts) {}

  // -- for Keyspace
  void note_new_key(int db, Position position, Found found, size_t bytes);
  void note_removal(MapNumber map, Position position, Event event);
  void note_miss(MapNumber map, Position position) const;
  void note_sampled_hit(const Entry& entry, Position position, KeyEvent event) const;
  void drop_needless();  // after a flush, or a change of the policies

  // -- for eviction and demotion
  struct Choice {
    Ranking ranking = Ranking::kRecency;  // for the hand, if there is no victim
    Found victim;                         // it has failed its probation, and may go
    Table* table = nullptr;
    Position position = 0;
  };
  // To be called when the group has to give a key. True: probation wins, so choose() is next.
  bool follow_duel(MapNumber group);
  // `size.keys` counts only candidates. `spared`: the positions of keys that stay, sorted.
  Choice choose(MapNumber group, GroupSize size, std::span<const Position> spared = {});
  bool favours_probation(MapNumber group) const;

 private:
  MapNumber group_of(MapNumber map) const;
  Duel* duel_of(MapNumber group) const;
  Group ring_group(MapNumber group) const;
  Probation* probation_of(MapNumber group) const {
    return group < probations_.size() ? probations_[group].get() : nullptr;
  }
  uint64_t keys_at_most(MapNumber group) const;
  Probation& fit_probation(MapNumber group, uint64_t keys);
  bool may_go(MapNumber group, const Entry& entry) const;
  Choice choose_in_ring(MapNumber group, GroupSize size, std::span<const Position> spared);

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
  std::vector<std::unique_ptr<Probation>> probations_;  // by group
};

}  // namespace cobnut
