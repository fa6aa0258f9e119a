#include "keyspace/eviction/key_groups.h"

#include <algorithm>

#include "base/random.h"
#include "keyspace/eviction/duel.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {

static_assert(kTablesMax <= 1u << Probation::kDatabaseBits);

MapNumber KeyGroups::group_of(MapNumber map) const {
  return map != kNoMap && (parts_.maps.table().sets().own_hand & map_bit(map)) ? map : kNoMap;
}

Duel* KeyGroups::duel_of(MapNumber group) const {
  return group == kNoMap ? parts_.eviction.duel() : parts_.maps.table()[group].duel.get();
}

bool KeyGroups::favours_probation(MapNumber group) const {
  const Duel* const duel = duel_of(group);
  return duel != nullptr && duel->favours_probation();
}

Group KeyGroups::ring_group(MapNumber group) const {
  return {group, group != kNoMap && parts_.maps.table()[group].is_tiered};
}

uint64_t KeyGroups::keys_at_most(MapNumber group) const {
  return group == kNoMap ? keyspace_.stats().keys.get() : parts_.maps.weight(group).keys;
}

// ---- for Keyspace

void KeyGroups::note_new_key(int db, Position position, Found found, size_t bytes) {
  const MapNumber group = group_of(found->map());
  const Spot spot = Spot::of(found.slot);
  if (group != kNoMap) MapHand::begin_use(spot, parts_.sweeps.tick_of(group), Uses::kNew);
  if (Probation* const probation = probation_of(group)) {
    probation->take_ghost(position) ? spot.change_eviction(usage::settled)
                                    : probation->push(db, position, bytes);
    parts_.sweeps.count_new_key(ring_group(group));
  }
  const bool has_room =
      (group != kNoMap || parts_.eviction.counts_hits()) &&
      parts_.sweeps.count_arrival(group, keys_at_most(group), keyspace_.clock_ms());
  if (Duel* const duel = duel_of(group)) {
    if (has_room) duel->start_over();
    duel->note(KeyEvent::kInserted, position);
  }
}

// A deleted or expired key leaves a ghost too, so a popular key that is refreshed stays settled.
void KeyGroups::note_removal(MapNumber map, Position position, Event event) {
  const MapNumber group = group_of(map);
  Probation* const probation = probation_of(group);
  if (probation != nullptr) probation->add_ghost(position);
  if (event == Event::kEvicted) return;
  if (probation != nullptr) {
    constexpr uint64_t kRingKeysPerKeyMax = 32;  // a ring alone has a tenth of them
    const uint64_t keys = keys_at_most(group);
    const uint64_t by_inflow = parts_.sweeps.keys_by_inflow(ring_group(group));
    if (probation->is_too_large_for(std::clamp(by_inflow, keys, keys * kRingKeysPerKeyMax)))
      probations_[group].reset();
  }
  if (Duel* const duel = duel_of(group)) duel->note(KeyEvent::kDeleted, position);
}

void KeyGroups::note_miss(MapNumber map, Position position) const {
  if (Duel* const duel = duel_of(group_of(map))) duel->note(KeyEvent::kMissed, position);
}

// Keys that cannot go are hits under both rules, so they stay out of the models.
[[gnu::noinline]] void KeyGroups::note_sampled_hit(const Entry& entry, Position position,
                                                   KeyEvent event) const {
  const MapNumber group = group_of(entry.map());
  if (parts_.maps.table()[group].is_tiered || may_go(group, entry))
    duel_of(group)->note(event, position);
}

void KeyGroups::drop_needless() {
  for (size_t i = 0; i < probations_.size(); i++) {
    if (probations_[i] == nullptr) continue;
    const auto group = static_cast<MapNumber>(i);
    const uint64_t keys = keys_at_most(group);
    if (!favours_probation(group) || keys == 0 || probations_[i]->is_too_large_for(keys))
      probations_[i].reset();
  }
}

// ---- for eviction and demotion

void KeyGroups::drop_all() {
  probations_.clear();
  may_have_probation_.store(false, std::memory_order_relaxed);
}

bool KeyGroups::follow_duel(MapNumber group) {
  Duel* const duel = duel_of(group);
  if (duel == nullptr) return false;
  // A count reads all shards, so it comes once for so many victims of each.
  constexpr uint64_t kVictimsPerCount = 16;
  if (!duel->is_fitted() || fast_random() % (kVictimsPerCount * kSlots) < keyspace_.slot_count())
    duel->fit_sample();
  if (duel->favours_probation()) return true;
  if (probation_of(group) != nullptr) probations_[group].reset();
  return false;
}

KeyGroups::Choice KeyGroups::choose(MapNumber group, GroupSize size,
                                    std::span<const Position> spared) {
  const uint64_t keys = parts_.sweeps.keys_for_ring(ring_group(group), size.keys);
  if (!fit_probation(group, std::max(keys, size.keys)).has_ring()) return {Ranking::kWithoutRing};
  if (keys != size.keys) size = {keys, size.bytes / std::max<uint64_t>(size.keys, 1) * keys};
  if (parts_.maps.is_reassigning()) return {Ranking::kBesideRing};  // the hands keep M1
  return choose_in_ring(group, size, spared);
}

Probation& KeyGroups::fit_probation(MapNumber group, uint64_t keys) {
  if (group >= probations_.size()) probations_.resize(size_t{group} + 1);
  std::unique_ptr<Probation>& probation = probations_[group];
  if (!probation || probation->is_too_large_for(keys) || probation->is_too_small_for(keys)) {
    probation = std::make_unique<Probation>(keys, parts_.table_bytes);
    may_have_probation_.store(true, std::memory_order_relaxed);
  }
  return *probation;
}

bool KeyGroups::may_go(MapNumber group, const Entry& entry) const {
  const MapPolicy& policy = parts_.maps.table()[group];
  if (policy.is_tiered) return parts_.entries.is_tierable(entry);
  const bool only_expiring =
      group == kNoMap ? parts_.eviction.settings().only_expiring : policy.only_expiring;
  return !entry.is_sticky() && (!only_expiring || entry.has_expiry());
}

KeyGroups::Choice KeyGroups::choose_in_ring(MapNumber group, GroupSize size,
                                            std::span<const Position> spared) {
  constexpr int kItemsPerChoiceMax = 32;  // Each item costs two cache misses.
  Probation& probation = *probations_[group];
  for (int i = 0; i < kItemsPerChoiceMax && probation.is_due(size); i++) {
    const Probation::Item due = probation.oldest();
    probation.pop();
    keyspace_.prefetch_line(probation.oldest().db, probation.oldest().position);
    Table* const table = keyspace_.table(due.db);
    if (table == nullptr) continue;
    const auto [found, position] = table->find_by_bits(due.position, Probation::kKeptBits);
    if (!found || group_of(found->map()) != group || !may_go(group, *found.entry)) continue;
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
