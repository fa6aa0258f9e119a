#include "cluster/state/balance.h"

#include "base/format.h"
#include "cluster/state/joining.h"
#include "cluster/state/replica_sets.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kSlackPercent = 2;
constexpr int64_t kMigrationShowsMs = 300;  // a tick tells of a new migration by then
// Most slot ranges that one migration moves. The rest follows in the next migration.
constexpr size_t kMovedRangesMax = 256;

struct SlotTransfer {
  const Node* taker = nullptr;  // nullptr: this node gives nothing now
  int64_t slots = 0;
};

int64_t slots_in_all(const std::vector<const Node*>& masters) {
  int64_t sum = 0;
  for (const Node* master : masters) sum += master->slot_count;
  return sum;
}

// Returns the leaving master with the smallest id, which goes first. Returns nullptr if no leaving
// master has slots.
const Node* first_leaver(const BusContext& bus) {
  const Node* first = nullptr;
  for (const auto& node : bus.members.all())
    if (node->has_slots() && node->shows(scaling_flag::kLeaves) &&
        (first == nullptr || node->id < first->id))
      first = node.get();
  return first;
}

// The poorest taker is filled up to the mean that the takers will have.
SlotTransfer gift_of_leaver(const Node& myself, const std::vector<const Node*>& takers) {
  const Node* poorest = *std::ranges::min_element(takers, {}, &Node::slot_count);
  const int64_t count = std::ssize(takers);
  const int64_t mean = (slots_in_all(takers) + myself.slot_count + count - 1) / count;
  return {poorest, std::min<int64_t>(myself.slot_count, mean - poorest->slot_count)};
}

// Neither of the two passes the mean, so a slot seldom moves twice. Each migration brings them
// closer, so the migrations end.
SlotTransfer gift_of_richest(const Node& myself, const std::vector<const Node*>& masters) {
  if (*std::ranges::max_element(masters, {}, &Node::slot_count) != &myself) return {};
  const Node* poorest = *std::ranges::min_element(masters, {}, &Node::slot_count);
  const int64_t mean = slots_in_all(masters) / std::ssize(masters);
  const int64_t above = myself.slot_count - mean, below = mean - poorest->slot_count;
  if (above + below < 2 || std::max(above, below) * 100 <= mean * kSlackPercent) return {};
  return {poorest, std::max<int64_t>(std::min(above, below), 1)};
}

// Slots would move twice if they were shared out just before such a replica set may take some.
bool has_syncing_replica_set(const BusContext& bus) {
  return needs_backed_takers(bus) &&
         std::ranges::any_of(balancing_replica_sets(bus), [&](const ReplicaSet& set) {
           return set.copies > bus.settings.backup_count && !is_backed(bus, set);
         });
}

// `leaver` is the master that gives all of its slots away, or nullptr.
SlotTransfer next_gift(const BusContext& bus, const Node* leaver) {
  const Node& myself = bus.myself();
  if (leaver != nullptr ? leaver != &myself
                        : bus.slots.assigned() < kSlots || has_syncing_replica_set(bus))
    return {};
  std::vector<const Node*> takers = takers_of_slots(bus);
  std::erase(takers, leaver);
  if (takers.empty()) return {};
  return leaver != nullptr ? gift_of_leaver(myself, takers) : gift_of_richest(myself, takers);
}

// A node without a link may be about to fail.
bool is_calm(const BusContext& bus) {
  const auto is_idle = [](const auto& node) {
    return node->is_connected && !node->shows(scaling_flag::kMigrates);
  };
  return !bus.is_down && bus.can_save && !bus.paused_offset && knows_all_roles(bus) &&
         std::ranges::all_of(bus.members.others(), is_idle) && !has_node_to_place(bus);
}

void begin_gift(BusContext& bus, const SlotTransfer& slot_export) {
  std::vector<SlotRange> ranges;
  int64_t count = 0;
  for (const uint16_t slot : bus.slots.slots_of(bus.myself())) {
    if (bus.slots.is_released(slot)) continue;
    const bool extends = !ranges.empty() && ranges.back().last + 1 == slot;
    if (count == slot_export.slots || (!extends && ranges.size() == kMovedRangesMax)) break;
    if (!extends) ranges.push_back({slot, slot});
    ranges.back().last = slot;
    count++;
  }
  if (ranges.empty()) return;
  bus.note(formatted("Migrating {} slots to {}", count, slot_export.taker->label()));
  bus.actions->slot_export = ExportRequest{std::move(ranges), slot_export.taker->id.text()};
}

}  // namespace

// Keys without a backup lose nothing at another master without one. That is only for a master that
// has to get rid of them.
std::vector<const Node*> takers_of_slots(const BusContext& bus) {
  std::vector<ReplicaSet> sets = staying_replica_sets(bus);
  const auto balances = [](const ReplicaSet& set) {
    return set.master->shows(scaling_flag::kBalances);
  };
  const bool has_balancers = std::ranges::any_of(sets, balances);
  std::erase_if(sets, [&](const ReplicaSet& set) {
    const Node& master = *set.master;
    return has_balancers ? !balances(set)
                         : master.make != Node::Make::kCobnut || !master.has_slots();
  });
  const Node& myself = bus.myself();
  std::vector<const Node*> backed, voters;
  for (const ReplicaSet& set : sets) {
    if (!needs_backed_takers(bus) || is_backed(bus, set)) backed.push_back(set.master);
    if (set.master->has_slots()) voters.push_back(set.master);
  }
  const bool must_give =
      myself.shows(scaling_flag::kLeaves) || replica_set_to_dissolve(bus) == &myself;
  return backed.empty() && must_give && !myself.shows(scaling_flag::kBacked) ? voters : backed;
}

bool Balance::is_moving(const BusContext& bus) const {
  const SlotRecord& record = bus.ownership.record;
  if (bus.copy.is_outdated) return false;
  return bus.replication.migrations_active > 0 || bus.since(began_ms_) < kMigrationShowsMs ||
         !bus.slots.open_slots().empty() || record.given.any() || !record.arrived.empty();
}

// A replica set that lacks a backup gets some time to find one.
const Node* Balance::emptying_master(const BusContext& bus) {
  if (const Node* const leaver = first_leaver(bus)) return leaver;
  const Node* const master = replica_set_to_dissolve(bus);
  if (master == nullptr || !bus.members.failing().empty()) whole_ms_ = bus.now_ms;
  return bus.since(whole_ms_) >= kRefillMs ? master : nullptr;
}

void Balance::review_migration(BusContext& bus) {
  began_ms_ = kNever;
  if (bus.myself().slot_count != slots_before_) {
    pause_ms_.reset();
    resumes_ms_ = bus.now_ms;
    return;
  }
  resumes_ms_ = bus.now_ms + pause_ms_.grow();
  bus.warn(
      formatted("The slot migration has failed. The next attempt is in {} ms. CLUSTER "
                "GETSLOTMIGRATIONS tells why",
                pause_ms_.pause()));
}

void Balance::tick(BusContext& bus) {
  if (is_moving(bus)) return;
  if (began_ms_ != kNever) return review_migration(bus);
  const Node& myself = bus.myself();
  if (!myself.has_slots() || !myself.shows(scaling_flag::kBalances | scaling_flag::kLeaves)) {
    whole_ms_ = bus.now_ms;
    return;
  }
  const SlotTransfer slot_export = next_gift(bus, emptying_master(bus));
  const bool waits = slot_export.taker != nullptr && !bus.members.failing().empty();
  if (!std::exchange(waits_for_failing_node_, waits) && waits)
    bus.warn("No slots are migrated while node " + bus.members.failing().front()->label() +
             " is failing. If it is gone for good, remove it with CLUSTER FORGET");
  if (slot_export.taker == nullptr || waits || bus.now_ms < resumes_ms_ || !is_calm(bus)) return;
  began_ms_ = bus.now_ms;
  slots_before_ = myself.slot_count;
  begin_gift(bus, slot_export);
}

}  // namespace cobnut::cluster
