#include "keyspace/eviction/key_domains.h"

#include <algorithm>

#include "base/random.h"
#include "keyspace/eviction/duel.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {

static_assert(kTablesMax <= 1u << Probation::kDatabaseBits);

MapNumber KeyDomains::domain_of(MapNumber map) const {
  return map != kNoMap && (parts_.maps.table().sets().own_hand & map_bit(map)) ? map : kNoMap;
}

Duel* KeyDomains::duel_of(MapNumber domain) const {
  return domain == kNoMap ? parts_.eviction.duel() : parts_.maps.table()[domain].duel.get();
}

bool KeyDomains::favours_probation(MapNumber domain) const {
  const Duel* const duel = duel_of(domain);
  return duel != nullptr && duel->favours_probation();
}

Domain KeyDomains::ring_domain(MapNumber domain) const {
  return {domain, domain != kNoMap && parts_.maps.table()[domain].is_tiered};
}

uint64_t KeyDomains::keys_at_most(MapNumber domain) const {
  return domain == kNoMap ? keyspace_.stats().keys.get() : parts_.maps.weight(domain).keys;
}

// ---- for Keyspace

void KeyDomains::note_new_key(int db, Position position, Found found, size_t bytes) {
  const MapNumber domain = domain_of(found->map());
  const Spot spot = Spot::of(found.slot);
  if (domain != kNoMap) MapHand::begin_use(spot, parts_.sweeps.tick_of(domain), Uses::kNew);
  if (Probation* const probation = probation_of(domain)) {
    probation->take_ghost(position) ? spot.change_eviction(usage::settled)
                                    : probation->push(db, position, bytes);
    parts_.sweeps.count_new_key(ring_domain(domain));
  }
  const bool has_room =
      (domain != kNoMap || parts_.eviction.counts_hits()) &&
      parts_.sweeps.count_arrival(domain, keys_at_most(domain), keyspace_.clock_ms());
  if (Duel* const duel = duel_of(domain)) {
    if (has_room) duel->start_over();
    duel->note(KeyEvent::kInserted, position);
  }
}

// A deleted or expired key leaves a ghost too, so a popular key that is refreshed stays settled.
void KeyDomains::note_removal(MapNumber map, Position position, Event event) {
  const MapNumber domain = domain_of(map);
  Probation* const probation = probation_of(domain);
  if (probation != nullptr) probation->add_ghost(position);
  if (event == Event::kEvicted) return;
  if (probation != nullptr) {
    constexpr uint64_t kRingKeysPerKeyMax = 32;  // a ring alone has a tenth of them
    const uint64_t keys = keys_at_most(domain);
    const uint64_t by_inflow = parts_.sweeps.keys_by_inflow(ring_domain(domain));
    if (probation->is_too_large_for(std::clamp(by_inflow, keys, keys * kRingKeysPerKeyMax)))
      probations_[domain].reset();
  }
  if (Duel* const duel = duel_of(domain)) duel->note(KeyEvent::kDeleted, position);
}

void KeyDomains::note_miss(MapNumber map, Position position) const {
  if (Duel* const duel = duel_of(domain_of(map))) duel->note(KeyEvent::kMissed, position);
}

// Keys that cannot go are hits under both rules, so they stay out of the models.
[[gnu::noinline]] void KeyDomains::note_sampled_hit(const Entry& entry, Position position,
                                                    KeyEvent event) const {
  const MapNumber domain = domain_of(entry.map());
  if (parts_.maps.table()[domain].is_tiered || may_go(domain, entry))
    duel_of(domain)->note(event, position);
}

void KeyDomains::drop_needless() {
  for (size_t i = 0; i < probations_.size(); i++) {
    if (probations_[i] == nullptr) continue;
    const auto domain = static_cast<MapNumber>(i);
    const uint64_t keys = keys_at_most(domain);
    if (!favours_probation(domain) || keys == 0 || probations_[i]->is_too_large_for(keys))
      probations_[i].reset();
  }
}

// ---- for eviction and demotion

void KeyDomains::drop_all() {
  probations_.clear();
  may_have_probation_.store(false, std::memory_order_relaxed);
}

bool KeyDomains::follow_duel(MapNumber domain) {
  Duel* const duel = duel_of(domain);
  if (duel == nullptr) return false;
  // A count reads all shards, so it comes once for so many victims of each.
  constexpr uint64_t kVictimsPerCount = 16;
  if (!duel->is_fitted() || fast_random() % (kVictimsPerCount * kSlots) < keyspace_.slot_count())
    duel->fit_sample();
  if (duel->favours_probation()) return true;
  if (probation_of(domain) != nullptr) probations_[domain].reset();
  return false;
}

KeyDomains::Choice KeyDomains::choose(MapNumber domain, DomainSize size,
                                      std::span<const Position> spared) {
  const uint64_t keys = parts_.sweeps.keys_for_ring(ring_domain(domain), size.keys);
  if (!fit_probation(domain, std::max(keys, size.keys)).has_ring()) return {Ranking::kWithoutRing};
  if (keys != size.keys) size = {keys, size.bytes / std::max<uint64_t>(size.keys, 1) * keys};
  if (parts_.maps.is_reassigning()) return {Ranking::kBesideRing};  // the hands keep M1
  return choose_in_ring(domain, size, spared);
}

Probation& KeyDomains::fit_probation(MapNumber domain, uint64_t keys) {
  if (domain >= probations_.size()) probations_.resize(size_t{domain} + 1);
  std::unique_ptr<Probation>& probation = probations_[domain];
  if (!probation || probation->is_too_large_for(keys) || probation->is_too_small_for(keys)) {
    probation = std::make_unique<Probation>(keys, parts_.table_bytes);
    may_have_probation_.store(true, std::memory_order_relaxed);
  }
  return *probation;
}

bool KeyDomains::may_go(MapNumber domain, const Entry& entry) const {
  const MapPolicy& policy = parts_.maps.table()[domain];
  if (policy.is_tiered) return parts_.entries.is_tierable(entry);
  const bool only_expiring =
      domain == kNoMap ? parts_.eviction.settings().only_expiring : policy.only_expiring;
  return !entry.is_sticky() && (!only_expiring || entry.has_expiry());
}

KeyDomains::Choice KeyDomains::choose_in_ring(MapNumber domain, DomainSize size,
                                              std::span<const Position> spared) {
  constexpr int kItemsPerChoiceMax = 32;  // Each item costs two cache misses.
  Probation& probation = *probations_[domain];
  for (int i = 0; i < kItemsPerChoiceMax && probation.is_due(size); i++) {
    const Probation::Item due = probation.oldest();
    probation.pop();
    keyspace_.prefetch_line(probation.oldest().db, probation.oldest().position);
    Table* const table = keyspace_.table(due.db);
    if (table == nullptr) continue;
    const auto [found, position] = table->find_by_bits(due.position, Probation::kKeptBits);
    if (!found || domain_of(found->map()) != domain || !may_go(domain, *found.entry)) continue;
    const Spot spot = Spot::of(found.slot);
    if (usage::uses(spot.line->eviction[spot.index]) >= Uses::kSettled) {
      spot.change_eviction(usage::settled);  // a burst of hits at its start makes no key popular
    } else if (!std::ranges::binary_search(spared, position)) {
      return {Ranking::kBesideRing, found, table, position};
    }
  }
  return {Ranking::kBesideRing};
}

}  // namespace cobnut
