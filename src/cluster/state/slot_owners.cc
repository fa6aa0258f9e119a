#include "cluster/state/slot_owners.h"

#include "base/format.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/ownership/slot_changes.h"
#include "cluster/state/roles.h"
#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

void add_node_once(std::vector<const Node*>& nodes, const Node* node) {
  if (std::find(nodes.rbegin(), nodes.rend(), node) == nodes.rend()) nodes.push_back(node);
}

void raise_epoch(BusContext& bus, Node& node, uint64_t epoch) {
  if (epoch <= node.config_epoch) return;
  node.config_epoch = epoch;
  bus.current_epoch = std::max(bus.current_epoch, epoch);
  bus.changed();
}

bool has_replicas(const BusContext& bus) {
  return std::ranges::any_of(bus.members.all(),
                             [](const auto& node) { return node->master != nullptr; });
}

// With backups, slots belong to a replica set, and its latest master has them all.
bool owns_as_replica_set(const BusContext& bus, const Node& master) {
  const bool may_keep_records = master.keeps_records() || master.make == Node::Make::kUnknown;
  return master.backup_count.value_or(0) > 0 ||
         (may_keep_records && bus.copy.is_ruled && is_in_own_replica_set(bus, master));
}

void after_loss(BusContext& bus, const Node& loser, Node& taker) {
  Node& myself = bus.myself();
  const bool is_failover = loser.replica_set == taker.replica_set;
  if (loser.slot_count == 0) {
    if (is_failover) bus.slots.redirect_open_slots(loser, &taker);
    if (&loser == &myself.head()) follow_last_slot(bus, taker);
  } else if (is_failover && &loser == &myself && !owns_as_replica_set(bus, taker)) {
    // The replica did not know of all slots. Both are masters now, and a replica set has only one.
    myself.replica_set = NodeId(bus.random_id());
    bus.successor = taker.id;
    bus.replaced_ms = bus.now_ms;
  }
}

// A slot that is given away stays so until its taker has confirmed it. The keys stay until then.
void lose_slots(BusContext& bus, const Node& taker, const SlotSet& slots) {
  const SlotRecord& record = bus.ownership.record;
  const SlotSet lost = slots & ~record.given & ~record.gone;
  for_each_slot(slots, [&](uint16_t slot) { bus.slots.set_stable(slot); });
  for_each_slot(lost, [&](uint16_t slot) { bus.lost_slots.push_back(slot); });
  if (taker.replica_set != bus.myself().replica_set || bus.myself().has_slots())
    record_loss(bus, lost);
}

// Gives the claimer all slots of the earlier masters of its replica set, also those that it does
// not claim. Its slot record tells it which of them it holds.
void replace_earlier_masters(BusContext& bus, Node& claimer) {
  if (!owns_as_replica_set(bus, claimer)) return;
  for (const auto& entry : bus.members.all()) {
    Node& earlier = *entry;
    if (!earlier.is_master() || earlier.replica_set != claimer.replica_set ||
        earlier.config_epoch >= claimer.config_epoch)
      continue;
    if (earlier.has_slots()) bus.changed();
    bus.slots.hand_over(earlier, &claimer);
    if (&earlier == &bus.myself().head()) follow_successor(bus, claimer);
  }
}

void take_claim(BusContext& bus, Node& claimer, uint64_t epoch, Bytes map) {
  raise_epoch(bus, claimer, epoch);
  if (epoch == claimer.config_epoch) replace_earlier_masters(bus, claimer);
  if (bus.slots.agrees(claimer, map)) return;
  if (claimer.slot_count == 0 && has_replicas(bus)) claimer.set(node_flag::kGetsReplicas, true);
  std::vector<const Node*> losers;
  SlotSet own;
  for_each_slot(map, [&](uint16_t slot) {
    const Node* owner = bus.slots.owner(slot);
    if (owner != nullptr && owner->config_epoch >= epoch) {
      const bool is_successor = owner != &claimer && owner->replica_set == claimer.replica_set;
      if (!bus.slots.is_released(slot) || is_successor) return;
    }
    if (owner == &bus.myself() && defends(bus, slot, claimer)) {
      bus.has_changed |= bus.ownership.rivals.insert(claimer.id).second;
      return;
    }
    own[slot] = owner == &bus.myself();
    if (owner != nullptr && owner != &claimer) add_node_once(losers, owner);
    bus.slots.assign(slot, &claimer);
    bus.changed();
  });
  if (own.any()) lose_slots(bus, claimer, own);
  if (epoch == claimer.config_epoch) {
    for (const uint16_t slot : bus.slots.slots_of(claimer))
      if (!has_slot(map, slot)) bus.slots.release(slot);
  }
  for (const Node* loser : losers) after_loss(bus, *loser, claimer);
}

// Notes `owner` as a rival if the UPDATE gives it a slot that this master holds. The sender of the
// UPDATE goes only by epochs.
void note_rival(BusContext& bus, const Node& owner, const SlotsOfNode& update) {
  if (!bus.myself().is_master() || update.config_epoch <= bus.myself().config_epoch) return;
  for_each_slot(update.slots, [&](uint16_t slot) {
    if (defends(bus, slot, owner)) bus.has_changed |= bus.ownership.rivals.insert(owner.id).second;
  });
}

// Returns true if the sender sent this message as a replica, before it won its slots.
bool is_from_before_election(const BusContext& bus, const Node& sender, const BusMessage& message) {
  const Node* master = bus.members.find(message.master);
  return sender.has_slots() && message.config_epoch < sender.config_epoch && master != nullptr &&
         master->head().replica_set == sender.replica_set;
}

// A master says that it is a replica now. Its header tells where its slots went, perhaps before the
// new owner does.
void pass_slots_on(BusContext& bus, Node& sender, Node* master, const BusMessage& message) {
  take_update(bus, {message.config_epoch, message.master, message.slots});
  if (master != nullptr && !master->is_master()) master = nullptr;
  for (const uint16_t slot : bus.slots.slots_of(sender)) {
    const bool is_ours = master == &bus.myself();
    const bool is_passed =
        has_slot(message.slots, slot) && (!is_ours || bus.slots.is_importing(slot));
    bus.slots.assign(slot, is_passed ? master : nullptr);
    if (!is_passed || !is_ours) continue;
    bus.slots.set_stable(slot);
    record_gain(bus, SlotSet().set(slot));
    bump_epoch(bus);
  }
}

// The master of this node says that it follows this node. If it shows a newer epoch, this node was
// elected and has then started from an older nodes.conf. The others must elect anew. The members of
// a failover group see that by themselves (has_abdicated()).
void resign(BusContext& bus, const BusMessage& message) {
  const Node& myself = bus.myself();
  if (bus.rules.members_vote || message.config_epoch <= myself.master->config_epoch) return;
  BusMessage resignation = own_message(bus, MessageType::kFail, myself.id.bytes());
  resignation.master = {};
  resignation.lacks_data = true;
  broadcast(bus, resignation);
}

// Two masters with one epoch could claim one slot for ever. That with the smaller id moves on. With
// backups it must prove that it still leads. Within a replica set only one can, so both try.
void resolve_collision(BusContext& bus, const Node& sender) {
  Node& myself = bus.myself();
  if (!myself.is_master() || sender.config_epoch != myself.config_epoch) return;
  if (bus.copy.is_ruled) {
    bus.ownership.wants_epoch |= myself.id < sender.id || sender.replica_set == myself.replica_set;
    return;
  }
  if (sender.id < myself.id) return;
  myself.config_epoch = ++bus.current_epoch;
  bus.note(formatted("Node {} has the same epoch, so this node takes {}", sender.label(),
                     myself.config_epoch),
           log::Level::kVerbose);
  bus.changed();
}

void send_update(BusContext& bus, LinkId link, const Node& owner) {
  const std::string data =
      write_update({owner.config_epoch, owner.id.bytes(), bus.slots.claim_of(owner)});
  send(bus, link, own_message(bus, MessageType::kUpdate, data));
}

// A member that has missed a whole term may follow a former master, and then claims no slots. If
// the master of that term is dead, only the other members can tell it, and they need its vote.
void name_latest_master(BusContext& bus, const Node& sender, LinkId link, uint64_t known_epoch) {
  const Node* const owner = bus.slots.owner(0);
  if (owner != nullptr && owner != &sender && owner->config_epoch > known_epoch)
    send_update(bus, link, *owner);
}

}  // namespace

void take_role(BusContext& bus, Node& sender, const BusMessage& message) {
  const bool never_leads = (message.flags & node_flag::kNoFailover) != 0;
  if (sender.has(node_flag::kNoFailover) != never_leads) bus.changed();
  sender.set(node_flag::kNoFailover, never_leads);

  if (message.master.empty()) {
    if (sender.is_master()) return;
    make_master(bus, sender);
    sender.config_epoch = 0;  // its claim tells the epoch
    // A replica that becomes a master without slots was reset, and has left its replica set. That
    // replica set has the replica's id if it comes from a nodes.conf without ids of replica sets.
    if (bus.slots.agrees(sender, message.slots))
      sender.replica_set = sender.replica_set == sender.id ? NodeId(bus.random_id()) : sender.id;
    return;
  }
  Node* master = bus.members.find(message.master);
  if (master == &sender || is_from_before_election(bus, sender, message)) return;
  if (master == &bus.myself() && master->master == &sender) {
    // Two empty nodes have each taken the other for a master. The smaller id becomes one.
    if (sender.has_slots() || bus.replication.has_keys || sender.id < master->id)
      return resign(bus, message);
    make_master(bus, *master);
  }
  if (sender.has_slots()) pass_slots_on(bus, sender, master, message);
  make_replica(bus, sender, master);
}

void take_slots(BusContext& bus, Node& sender, LinkId link, const BusMessage& message) {
  if (message.master.empty()) {
    take_claim(bus, sender, message.config_epoch, message.slots);
    resolve_collision(bus, sender);
  }
  if (!bus.rules.slots_move) return name_latest_master(bus, sender, link, message.config_epoch);
  if (!bus.slots.agrees(sender.head(), message.slots)) correct_claim(bus, sender, link, message);
}

void take_update(BusContext& bus, const SlotsOfNode& update) {
  Node* node = bus.members.find(update.id);
  if (node == nullptr) bus.unknown_owner_ms = bus.now_ms;
  if (node == nullptr || node == &bus.myself()) return;
  if (node->config_epoch >= update.config_epoch) return note_rival(bus, *node, update);
  make_master(bus, *node);
  take_claim(bus, *node, update.config_epoch, update.slots);
}

void yield_slots(BusContext& bus, Node& taker, const SlotSet& slots) {
  const SlotSet own =
      slots_where(slots, [&](uint16_t slot) { return bus.slots.owner(slot) == &bus.myself(); });
  for_each_slot(own, [&](uint16_t slot) { bus.slots.assign(slot, &taker); });
  lose_slots(bus, taker, own);
  record_loss(bus, slots);
  if (own.any()) after_loss(bus, bus.myself(), taker);
  bus.changed();
}

bool is_replaced_master(const BusContext& bus, const BusMessage& message) {
  if (!message.master.empty()) return false;
  const Node* const sender = bus.members.find(message.sender);
  if (sender != nullptr && sender->has_slots()) return false;
  bool is_replaced = bus.members.is_banned(message.sender);
  for_each_slot(message.slots, [&](uint16_t slot) {
    const Node* const owner = bus.slots.owner(slot);
    is_replaced |= owner != nullptr && owner->config_epoch > message.config_epoch;
  });
  return is_replaced;
}

bool correct_claim(BusContext& bus, const Node& sender, LinkId link, const BusMessage& message) {
  std::vector<const Node*> owners;
  for_each_slot(message.slots, [&](uint16_t slot) {
    const Node* owner = bus.slots.owner(slot);
    if (owner != nullptr && owner->config_epoch > message.config_epoch &&
        !bus.slots.is_released(slot))
      add_node_once(owners, owner);
  });
  for (const Node* owner : owners)
    if (owner != &sender) send_update(bus, link, *owner);
  return !owners.empty();
}

}  // namespace cobnut::cluster
