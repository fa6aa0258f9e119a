#include "keyspace/eviction/roster.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "keyspace/expiry/cells.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {
namespace {

constexpr uint64_t kFreeRosterSlot = 0;
constexpr uint32_t kRosterSlotsMin = 4;
constexpr size_t kRosterNodeBytes = sizeof(Roster) + sizeof(void*);  // with the link of the list

// An item has the format of the expiry wheel's items.
uint64_t roster_item(const Table& table, Position position) {
  return wheel_item(position & kPlacingMask, table.id());
}

}  // namespace

// ---- one roster

Roster::Roster(Domain domain, const ShardRosters& owner) : owner_(owner), domain_(domain) {
  owner_.parts_.table_bytes += kRosterNodeBytes;
  resize(kRosterSlotsMin);
}

Roster::~Roster() { owner_.parts_.table_bytes -= kRosterNodeBytes + slots_ * sizeof(uint64_t); }

// The order of the items does not depend on the number of slots, so a resize keeps the hand's
// place.
uint32_t Roster::first_slot_of(uint64_t item) const {
  return static_cast<uint32_t>((item * 0x9e3779b97f4a7c15 >> 32) * slots_ >> 32);
}

// Returns the slot that has the item, or else the free slot where it belongs.
uint32_t Roster::slot_of_item(uint64_t item) const {
  uint32_t slot = first_slot_of(item);
  while (items_[slot] != item && items_[slot] != kFreeRosterSlot) slot = (slot + 1) & (slots_ - 1);
  return slot;
}

void Roster::resize(uint32_t slots) {
  DEBUG_ASSERT(std::has_single_bit(slots) && size_ < slots);
  const auto old_items = std::exchange(items_, std::make_unique<uint64_t[]>(slots));
  const uint32_t old_slots = std::exchange(slots_, slots);
  owner_.parts_.table_bytes += slots * sizeof(uint64_t) - old_slots * sizeof(uint64_t);
  if (old_slots > 0) hand_ = static_cast<uint32_t>(uint64_t{hand_} * slots / old_slots);
  for (uint32_t slot = 0; slot < old_slots; slot++)
    items_[slot_of_item(old_items[slot])] = old_items[slot];
}

void Roster::add(const Table& table, Position position) {
  const uint64_t item = roster_item(table, position);
  uint64_t& slot = items_[slot_of_item(item)];
  if (slot == item) return;
  slot = item;
  if (++size_ > slots_ / 4 * 3) resize(2 * slots_);
}

bool Roster::lists_twin_of(const Table& table, Position position, const Entry& entry) const {
  const auto is_listed_twin = [&](const Entry& other) {
    return other.key() != entry.key() && owner_.is_member(domain_, other);
  };
  const Spot spot = table.place_of(position & kPlacingMask, std::cref(is_listed_twin)).second;
  return spot && is_listed_twin(*table.found_at(spot).entry);
}

// Later items move back into the hole, unless that would put them before their first slot.
void Roster::remove(const Table& table, Position position, const Entry& entry) {
  const uint32_t mask = slots_ - 1;
  uint32_t hole = slot_of_item(roster_item(table, position));
  if (items_[hole] == kFreeRosterSlot || lists_twin_of(table, position, entry)) return;
  for (uint32_t at = (hole + 1) & mask; items_[at] != kFreeRosterSlot; at = (at + 1) & mask) {
    if (((at - first_slot_of(items_[at])) & mask) < ((at - hole) & mask)) continue;
    items_[hole] = items_[at];
    hole = at;
  }
  items_[hole] = kFreeRosterSlot;
  if (--size_ < slots_ / 4 && slots_ > kRosterSlotsMin) resize(slots_ / 2);
}

Roster::Member Roster::at(uint32_t slot) const {
  const uint64_t item = items_[slot];
  if (item == kFreeRosterSlot) return {};
  const Table& table = *owner_.parts_.table_by_id[item_table(item)];
  const auto is_member = [this](const Entry& entry) { return owner_.is_member(domain_, entry); };
  const auto [segment, spot] = table.place_of(item_start(item), is_member);
  DEBUG_ASSERT(spot && is_member(*table.found_at(spot).entry));
  return {segment, spot};
}

bool Roster::advance() {
  constexpr uint32_t kSlotsAhead = 6;  // The line of this slot's key is prefetched.
  hand_ = (hand_ + 1) & (slots_ - 1);
  if (const uint64_t item = items_[(hand_ + kSlotsAhead) & (slots_ - 1)]; item != kFreeRosterSlot) {
    const Line* const home =
        owner_.parts_.table_by_id[item_table(item)]->probe(item_start(item)).home;
    prefetch(home);
    prefetch(home + 1);
  }
  return hand_ == 0;
}

// ---- which domains have a roster

uint64_t ShardRosters::expiring_in_tables() const {
  uint64_t keys = 0;
  for (const Table* table : parts_.table_by_id) {
    if (table != nullptr) keys += table->expiring_keys();
  }
  return keys;
}

uint64_t ShardRosters::members(Domain domain) const {
  const ShardMaps& maps = parts_.maps;
  if (domain.demotes) return maps.weight(domain.map).tierable;
  if (domain.map != kNoMap) return maps.stats(domain.map).candidates.get();
  if (parts_.eviction.settings().only_expiring)
    return expiring_in_tables() - maps.expiring_with_own_hand.get();
  return keyspace_.stats().keys.get() - maps.keys_with_own_hand.get();
}

// The lookup of a member costs about as much as reading 8 entries, or as passing 8 lines with 8
// keys each. A roster stays until its domain has twice the share at which it began.
bool ShardRosters::is_small(Domain domain) const {
  constexpr uint64_t kEntriesPerMember = 8, kKeysPerMember = 64;
  constexpr uint64_t kMembersMax = 3 << 16;  // They fill 2 MiB, so a resize takes milliseconds.
  const uint64_t count = members(domain), keys = keyspace_.stats().keys.get();
  uint64_t entries = keys;  // A round over the table would read so many.
  if (domain.demotes) entries -= parts_.maps.weight(domain.map).cold;
  if (domain.map == kNoMap && parts_.eviction.settings().only_expiring)
    entries = count + parts_.maps.expiring_with_own_hand.get();
  const uint64_t most =
      std::min(std::max(entries / kEntriesPerMember, keys / kKeysPerMember), kMembersMax / 2);
  return count <= (keeps(domain) ? 2 * most : most);
}

Roster* ShardRosters::find(Domain domain) {
  for (Roster& roster : rosters_) {
    if (roster.domain_.index() == domain.index()) return &roster;
  }
  return nullptr;
}

Roster& ShardRosters::begin(Domain domain) {
  kept_ |= bit_of(domain);
  return rosters_.emplace_front(domain, *this);
}

void ShardRosters::release(Domain domain) {
  rosters_.remove_if(
      [&](const Roster& roster) { return roster.domain_.index() == domain.index(); });
}

void ShardRosters::drop(Domain domain) {
  kept_ &= ~bit_of(domain);
  release(domain);
}

void ShardRosters::drop_all() {
  kept_ = 0;
  rosters_.clear();
}

// Most caches may evict every key. Their searches take only this test.
Roster* ShardRosters::for_search(Domain domain) {
  const bool has_all_keys = domain.map == kNoMap && !parts_.eviction.settings().only_expiring &&
                            parts_.maps.keys_with_own_hand.get() == 0;
  return has_all_keys && !any() ? nullptr : prepare_search(domain);
}

[[gnu::noinline]] Roster* ShardRosters::prepare_search(Domain domain) {
  if (!is_small(domain) || parts_.maps.is_reassigning()) {
    if (keeps(domain)) drop(domain);
    return nullptr;
  }
  Roster* const roster = keeps(domain) ? find(domain) : &begin(domain);
  if (roster == nullptr || roster->is_complete_) return roster;
  fill_some(*roster);
  if (!roster->is_complete_) return nullptr;
  if (roster->size() > 0) return roster;
  release(domain);
  return nullptr;
}

// The walk ends early when it has found as many members as the domain counts.
void ShardRosters::fill_some(Roster& roster) {
  constexpr uint32_t kSegmentsPerStep = 8;  // at most 7,360 keys
  const uint64_t wanted = members(roster.domain_);
  const Position first = Position{keyspace_.first_slot()} << kHashBits;
  const auto has_all = [&] {
    return roster.size() >= wanted || roster.walk_table_ >= parts_.table_by_id.size();
  };
  for (uint32_t steps = 0; steps < kSegmentsPerStep && !has_all(); steps++) {
    const Table* const table = parts_.table_by_id[roster.walk_table_];
    const auto add_member = [&](Found found) {
      if (is_member(roster.domain_, *found.entry))
        roster.add(*table, parts_.entries.position_of(*found.slot));
    };
    const Position from = std::max(roster.walk_from_, first);
    roster.walk_from_ = table == nullptr ? 0 : table->visit_segment(from, add_member);
    if (roster.walk_from_ == 0) roster.walk_table_++;
  }
  roster.is_complete_ = has_all();
}

// ---- which keys are members

MapNumber ShardRosters::domain_of(const Entry& entry) const {
  return (parts_.maps.table().sets().own_hand & map_bit(entry.map())) != 0 ? entry.map() : kNoMap;
}

bool ShardRosters::is_member(Domain domain, const Entry& entry) const {
  if (domain_of(entry) != domain.map) return false;
  if (domain.demotes) return parts_.entries.is_tierable(entry);
  const MapPolicy& policy = parts_.maps.table()[domain.map];
  const EvictionSettings rule = domain.map == kNoMap
                                    ? parts_.eviction.settings()
                                    : EvictionSettings{policy.order, policy.only_expiring};
  return rule.evicts() && !entry.is_sticky() && (!rule.only_expiring || entry.has_expiry());
}

void ShardRosters::note_change(const Table& table, const Found& found) {
  if (any()) update(table, parts_.entries.position_of(*found.slot), *found.entry, true);
}

void ShardRosters::update(const Table& table, Position position, const Entry& entry, bool exists) {
  const MapNumber map = domain_of(entry);
  for (const Domain domain : {Domain{map, false}, Domain{map, true}}) {
    if (!keeps(domain)) continue;
    if (exists && is_member(domain, entry)) {
      add(domain, table, position);
    } else {
      remove(domain, table, position, entry);
    }
  }
}

// A domain may grow without evicting, so no search would notice that it is no longer small.
void ShardRosters::add(Domain domain, const Table& table, Position position) {
  if (!is_small(domain)) return drop(domain);
  Roster* roster = find(domain);
  if (roster == nullptr) {
    roster = &begin(domain);
    roster->is_complete_ = true;
  }
  roster->add(table, position);
}

void ShardRosters::remove(Domain domain, const Table& table, Position position,
                          const Entry& entry) {
  Roster* const roster = find(domain);
  if (roster == nullptr) return;
  roster->remove(table, position, entry);
  if (roster->size() == 0 && roster->is_complete_) release(domain);
}

}  // namespace cobnut
