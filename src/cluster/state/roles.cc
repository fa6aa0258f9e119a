#include "cluster/state/roles.h"

#include "base/assert.h"
#include "base/format.h"
#include "cluster/backups/own_replica_set.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kRejoinTimeouts = 10;

}  // namespace

void make_master(BusContext& bus, Node& node) {
  if (node.is_master()) return;
  node.replica_set = node.head().replica_set;
  node.set(node_flag::kGetsReplicas, node.master != nullptr);
  node.master = nullptr;
  node.set(node_flag::kReplica, false);
  node.set(node_flag::kMaster, true);
  bus.changed();
}

void make_replica(BusContext& bus, Node& node, Node* master) {
  ASSERT(node.slot_count == 0 && master != &node);
  if (node.has(node_flag::kReplica) && node.master == master) return;
  // It stays in its replica set until its new master is known. So an empty master waits for it.
  if (master == nullptr) node.replica_set = node.head().replica_set;
  node.master = master;
  node.set(node_flag::kMaster | node_flag::kGetsReplicas, false);
  node.set(node_flag::kReplica, true);
  if (master != nullptr) master->set(node_flag::kGetsReplicas, true);
  bus.changed();
}

void follow(BusContext& bus, Node& master) {
  Node& myself = bus.myself();
  if (myself.master == &master) return;
  bus.note("This node is now a replica of " + master.label());
  make_replica(bus, myself, &master);
  myself.lacks_data = false;
  bus.next_master.reset();
  bus.slots.set_all_stable();
  bus.lost_slots.clear();  // the master decides which keys stay
  bus.replication.offset = 0;
  bus.replication.link_down_ms = kForever;
  bus.synced_ms = bus.synced_before_failover_ms = kNever;
  bus.announces = true;
}

void take_over(BusContext& bus, uint64_t epoch) {
  Node& myself = bus.myself();
  const Node& old_master = *myself.master;
  bus.note(formatted("This node replaces master {} in epoch {}", old_master.label(), epoch));
  make_master(bus, myself);
  myself.config_epoch = epoch;
  bus.last_vote_epoch =
      std::max(bus.last_vote_epoch, epoch);  // its old master may have voted in it
  bus.slots.hand_over(old_master, &myself);
  bus.announces = true;
}

// A replica keeps its last sync time, so that it stays electable if the new master dies before
// their link is up.
void follow_successor(BusContext& bus, Node& successor) {
  const int64_t synced_ms = bus.myself().is_master() ? kNever : bus.synced_ms;
  follow(bus, successor);
  bus.synced_before_failover_ms = synced_ms;
}

void follow_last_slot(BusContext& bus, Node& taker) {
  const Node& myself = bus.myself();
  const bool may_leave = bus.settings.allows_replica_migration;
  // The successor may have given slots away before this node heard of it. It needs its replica
  // back.
  Node* const successor = bus.members.find(bus.successor.bytes());
  if (myself.is_master() && successor != nullptr && successor->has_slots() &&
      bus.ownership.record.given.none() &&
      bus.since(bus.replaced_ms) < kRejoinTimeouts * bus.timeout_ms())
    return follow(bus, *successor);
  if (taker.replica_set == myself.head().replica_set) return follow_successor(bus, taker);
  // A copy goes when its master does. The claim may be stale, and then the replica set needs its
  // data.
  const bool is_copy = bus.copy.is_ruled && bus.settings.keeps(Safeguard::kHeldSlots);
  if (may_leave && !myself.is_master() && !is_copy) return follow(bus, taker);
  if (!myself.is_master()) return;
  bus.note("The last slot went to " + taker.label() + ". I am now an empty primary");
  if (may_leave) bus.next_master = taker.id;
  bus.tick_at(bus.now_ms);
}

void follow_when_empty(BusContext& bus) {
  if (!bus.next_master) return;
  Node* master = bus.members.find(bus.next_master->bytes());
  const bool is_void = is_left_behind(bus);
  if (master == nullptr || bus.myself().has_slots() ||
      (!bus.slots.open_slots().empty() && !is_void)) {
    bus.next_master.reset();
  } else if (is_void || (!bus.replication.has_keys && may_end_replica_set(bus))) {
    follow(bus, *master);
  }
}

// The source of a migration stops claiming a slot once it has offered it, and relies on the target
// to take or refuse it. So this replica set must stay until its own offers are settled, and each
// master with slots has answered a ping that was sent after the last migration here.
bool may_end_replica_set(const BusContext& bus) {
  const SlotRecord& record = bus.ownership.record;
  if (is_left_behind(bus) || (!bus.copy.is_ruled && record.is_empty())) return true;
  const auto may_have_given = [&](const auto& node) {
    return node->has_slots() && node->answered_ping_ms < bus.moved_ms;
  };
  return record.given.none() && bus.slots.released().none() && !bus.copy.is_deposed() &&
         std::ranges::none_of(bus.members.others(), may_have_given);
}

void leave_chain(BusContext& bus) {
  Node* next = bus.myself().head().master;
  if (next == nullptr || !next->is_master()) return;
  bus.note("I'm a sub-replica! The master of this node follows " + next->label());
  follow(bus, *next);
}

bool bump_epoch(BusContext& bus) {
  Node& myself = bus.myself();
  if (myself.config_epoch != 0 && myself.config_epoch == bus.current_epoch) return false;
  myself.config_epoch = ++bus.current_epoch;
  bus.note(formatted("This node takes epoch {} without a vote", myself.config_epoch),
           log::Level::kVerbose);
  bus.changed();
  return true;
}

}  // namespace cobnut::cluster
