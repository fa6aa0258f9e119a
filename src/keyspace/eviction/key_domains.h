// Applies probation (probation.h) to the keys of one shard. A "domain" is a set of keys that
// compete for eviction. Each map that evicts by itself (MapPolicy::has_own_hand) is a domain, and
// all other keys form the domain kNoMap. A domain under an LRU policy has a Duel (duel.h), which
// all shards share. While probation wins that duel, each shard that evicts from the domain keeps a
// Probation for it. In a tiered map, the Probation chooses the values that move to the SSD.
//
// Owner: the thread that holds the shard. Readers may call note_miss() and note_sampled_hit().
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <vector>

#include "keyspace/eviction/probation.h"
#include "keyspace/eviction/sweep.h"
#include "keyspace/eviction/usage.h"
#include "keyspace/keyspace.h"

namespace cobnut {

class Duel;

class KeyDomains {
 public:
  KeyDomains(Keyspace& keyspace, KeyspaceParts& parts) : keyspace_(keyspace), parts_(parts) {}

  // -- calls from Keyspace
  void note_new_key(int db, Position position, Found found, size_t bytes);
  void note_removal(MapNumber map, Position position, Event event);
  void note_miss(MapNumber map, Position position) const;
  void note_sampled_hit(const Entry& entry, Position position, KeyEvent event) const;
  // Frees the Probations that are no longer needed, after a flush or a change of the policies.
  void drop_needless();

  // -- calls for eviction and demotion
  struct Choice {
    // How the caller should rank keys in its own search, if there is no victim.
    Ranking ranking = Ranking::kRecency;
    Found victim;  // a key that has failed its probation and may be evicted, or nothing
    Table* table = nullptr;
    Position position = 0;
  };
  // Call this when the domain has to evict a key. Returns true if probation is winning the duel, in
  // which case the caller calls choose() next.
  bool follow_duel(MapNumber domain);
  // Looks for a key that has failed its probation. `size.keys` counts only the keys that may be
  // evicted. `spared` holds the sorted positions of keys that must not be chosen.
  Choice choose(MapNumber domain, DomainSize size, std::span<const Position> spared = {});
  bool favours_probation(MapNumber domain) const;
  bool may_have_probation() const { return may_have_probation_.load(std::memory_order_relaxed); }
  void drop_all();

 private:
  MapNumber domain_of(MapNumber map) const;
  Duel* duel_of(MapNumber domain) const;
  Domain ring_domain(MapNumber domain) const;
  Probation* probation_of(MapNumber domain) const {
    return domain < probations_.size() ? probations_[domain].get() : nullptr;
  }
  uint64_t keys_at_most(MapNumber domain) const;
  Probation& fit_probation(MapNumber domain, uint64_t keys);
  bool may_go(MapNumber domain, const Entry& entry) const;
  Choice choose_in_ring(MapNumber domain, DomainSize size, std::span<const Position> spared);

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
  std::vector<std::unique_ptr<Probation>> probations_;  // indexed by domain
  std::atomic<bool> may_have_probation_{false};         // any thread reads it
};

}  // namespace cobnut
