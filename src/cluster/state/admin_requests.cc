#include "cluster/state/admin_requests.h"

#include <arpa/inet.h>

#include "base/format.h"
#include "base/numbers.h"
#include "base/result.h"
#include "base/text.h"
#include "cluster/ownership/slot_changes.h"
#include "cluster/state/leaving.h"
#include "cluster/state/membership.h"
#include "cluster/state/roles.h"

namespace cobnut::cluster {
namespace {

namespace request = admin_request;
using Outcome = Result<std::string>;

constexpr size_t kEchoedBytesMax = 128;

Outcome done() { return std::string("OK"); }
std::string echoed(Bytes text) { return printable(text, kEchoedBytesMax); }
Error unknown_node(Bytes id) { return {"Unknown node " + echoed(id)}; }
// Its successor would know nothing of the request.
Error awaits_election() { return {"This master may lack keys, and waits for an election"}; }
Error still_moving(uint16_t slot) {
  return {formatted("The atomic migration of hash slot {} has not ended yet", slot)};
}

// Returns the usual spelling of an IP address, or an empty text if `text` is no IP address.
std::string canonical_ip(const std::string& text) {
  if (text.find('\0') != std::string::npos) return {};
  for (const int family : {AF_INET, AF_INET6}) {
    in6_addr address;
    char spelled[INET6_ADDRSTRLEN];
    if (inet_pton(family, text.c_str(), &address) == 1)
      return inet_ntop(family, &address, spelled, sizeof(spelled));
  }
  return {};
}

bool is_port(int64_t number) { return number > 0 && number <= UINT16_MAX; }

// An operator's word replaces what the record says of these slots.
void assign_slots(BusContext& bus, const SlotSet& slots, Node* owner) {
  SlotSet lost;
  for_each_slot(slots, [&](uint16_t slot) {
    lost[slot] = bus.slots.owner(slot) == &bus.myself();
    const bool is_disowned = owner == &bus.myself() && bus.slots.is_released(slot);
    if (bus.slots.owner(slot) != owner || is_disowned) bus.slots.assign(slot, owner);
  });
  if (!bus.myself().is_master()) return;
  owner == &bus.myself() ? record_gain(bus, slots) : record_loss(bus, lost);
}

// `owner` is this node or nullptr. Like BUMPEPOCH, this is not announced before the next heartbeat:
// `redis-cli --cluster fix` takes a slot so, and only then protects the old owner's keys.
Outcome assign_ranges(BusContext& bus, const std::vector<SlotRange>& ranges, Node* owner) {
  SlotSet named;
  for (const SlotRange& range : ranges) {
    for (uint32_t slot = range.first; slot <= range.last; slot++) {
      if ((bus.slots.owner(slot) == nullptr) == (owner == nullptr))
        return Error{formatted("Slot {}{}", slot,
                               owner != nullptr ? " is already busy" : " is already unassigned")};
      if (owner != nullptr && bus.ownership.record.given[slot]) return still_moving(slot);
      if (named[slot]) return Error{formatted("Slot {} specified multiple times", slot)};
      named[slot] = true;
    }
  }
  if (owner != nullptr && !owner->is_master())
    return Error{"Please use ADDSLOTS only with masters."};
  for_each_slot(named, [&](uint16_t slot) {
    if (bus.slots.is_importing(slot)) bus.slots.set_stable(slot);
  });
  assign_slots(bus, named, owner);
  return done();
}

Outcome open_slot(BusContext& bus, const request::SetSlot& set, bool is_importing) {
  if ((bus.slots.owner(set.slot) == &bus.myself()) == is_importing)
    return Error{
        (is_importing ? "I'm already the owner of hash slot " : "I'm not the owner of hash slot ") +
        to_text(set.slot)};
  Node* other = bus.members.find(set.id);
  if (other == nullptr) return Error{"I don't know about node " + echoed(set.id)};
  if (!other->is_master()) return Error{"Target node is not a master"};
  const SlotRecord& record = bus.ownership.record;
  if (slots_in(record.arrived)[set.slot] || record.given[set.slot] ||
      (is_importing && set.has_keys))
    return still_moving(set.slot);
  bus.slots.set_open(set.slot, {other, is_importing});
  return done();
}

Outcome give_slot(BusContext& bus, const request::SetSlot& set) {
  Node& myself = bus.myself();
  Node* node = bus.members.find(set.id);
  if (node == nullptr) return unknown_node(set.id);
  if (!node->is_master()) return Error{"Target node is not a master"};
  if (node == &myself && bus.ownership.record.given[set.slot]) return still_moving(set.slot);
  const bool leaves = node != &myself && bus.slots.owner(set.slot) == &myself;
  if (leaves && set.has_keys)
    return Error{formatted(
        "Can't assign hashslot {} to a different node while I still hold keys for this hash slot.",
        set.slot)};
  if (leaves && set.awaits_fence)
    return Error{
        formatted("Can't assign hashslot {} to a different node before this new master has reached "
                  "its stores: see MAP.STORE",
                  set.slot)};
  const bool arrives = node == &myself && bus.slots.is_importing(set.slot);
  if (arrives || (bus.slots.is_migrating(set.slot) && !set.has_keys))
    bus.slots.set_stable(set.slot);
  assign_slots(bus, SlotSet().set(set.slot), node);
  if (leaves && myself.slot_count == 0) follow_last_slot(bus, *node);
  if (arrives) {
    take_slots(bus, SlotSet().set(set.slot), std::nullopt);
    bump_epoch(bus);
  }
  return done();
}

struct AdminExecutor {
  BusContext& bus;
  Election& election;
  ManualFailover& manual;
  Node& myself = bus.myself();

  void become_empty_master() const {
    bus.drops_all_keys = true;
    make_master(bus, myself);
    manual.end(bus);
    bus.slots.hand_over(myself, nullptr);
    forget_slots(bus);
  }

  Outcome operator()(const request::Meet& meet) const {
    const std::string ip = canonical_ip(meet.ip);
    if (ip.empty() || !is_port(meet.port) || !is_port(meet.bus_port))
      return Error{formatted("Invalid node address specified: {}:{}", echoed(meet.ip), meet.port)};
    if (!begin_handshake(bus, bus.address_of(ip, meet.bus_port, meet.port), true))
      return Error{formatted("A cluster has at most {} nodes", kNodesMax)};
    return done();
  }

  Outcome operator()(const request::Forget& forget) const {
    Node* node = bus.members.find_any(forget.id);
    const Roster* const roster = bus.copy.roster.get();
    if (node == nullptr && roster != nullptr && is_node_id(forget.id) &&
        contains(roster->copies(), NodeId(forget.id)))
      bus.members.ban(NodeId(forget.id), bus.now_ms + bus.settings.forget_s * 1000);
    // The ban of another node may have come before the operator did.
    if (node == nullptr) return bus.members.is_banned(forget.id) ? done() : unknown_node(forget.id);
    if (node == &myself) return Error{"I tried hard but I can't forget myself..."};
    if (node == myself.master) return Error{"Can't forget my master!"};
    forget_node(bus, *node, bus.settings.forget_s);
    return done();
  }

  Outcome operator()(const request::Replicate& replicate) const {
    Node* node = bus.members.find(replicate.id);
    if (node == nullptr) return unknown_node(replicate.id);
    if (node == &myself) return Error{"Can't replicate myself"};
    if (!node->is_master()) return Error{"I can only replicate a master, not a replica."};
    if (myself.is_master() && (myself.slot_count > 0 || replicate.has_keys))
      return Error{"To set a master the node must be empty and without assigned slots."};
    follow(bus, *node);
    return done();
  }

  Outcome operator()(const request::Detach&) const {
    if (myself.is_master()) return done();
    bus.note("This node leaves master " + myself.master->label() + ", and is now an empty master");
    become_empty_master();
    myself.replica_set = NodeId(bus.random_id());
    bus.announces = true;
    return done();
  }

  Outcome operator()(const request::Failover& failover) const {
    using How = request::Failover::How;
    if (myself.is_master()) return Error{"You should send CLUSTER FAILOVER to a replica"};
    if (failover.how == How::kAgreed &&
        (myself.master->is_failed() || !myself.master->is_connected))
      return Error{"Master is down or failed, please use CLUSTER FAILOVER FORCE"};
    if (myself.shows(scaling_flag::kHasLeft))
      return Error{"This node cannot lead, because the other nodes are forgetting it"};
    if (!bus.can_save)
      return Error{"This node cannot lead, because it cannot save its cluster-config-file"};
    election.restart(bus);
    if (failover.how == How::kTakeover) {
      take_over(bus, ++bus.current_epoch);
    } else {
      manual.begin(bus, failover.how == How::kAgreed);
    }
    return done();
  }

  Outcome operator()(const request::Leave& leave) const {
    const Status begun = leave.is_called_off ? call_off_leaving(bus) : begin_leaving(bus);
    return begun.ok() ? done() : Error{begun.error()};
  }

  Outcome operator()(const request::Reset& reset) const {
    if (myself.is_master() && reset.has_keys)
      return Error{"CLUSTER RESET can't be called with master nodes containing keys"};
    const bool was_replica = !myself.is_master();
    become_empty_master();
    while (!bus.members.others().empty()) remove_node(bus, *bus.members.others().back());
    bus.members.end_bans(kForever);
    if (reset.is_hard) {
      bus.current_epoch = bus.last_vote_epoch = myself.config_epoch = 0;
      bus.copy.promise = Promise();
      bus.witnessed.clear();
      bus.members.rename(myself, bus.random_id());
    }
    if (reset.is_hard || was_replica) myself.replica_set = NodeId(bus.random_id());
    bus.note("This node has left its cluster. Its id is " + myself.id.text());
    return done();
  }

  Outcome operator()(const request::AddSlots& add) const {
    if (bus.copy.is_deposed() && myself.has_slots()) return awaits_election();
    return assign_ranges(bus, add.ranges, &myself);
  }

  Outcome operator()(const request::DeleteSlots& remove) const {
    return assign_ranges(bus, remove.ranges, nullptr);
  }

  Outcome operator()(const request::FlushSlots& flush) const {
    if (flush.has_keys) return Error{"DB must be empty to perform CLUSTER FLUSHSLOTS."};
    bus.slots.hand_over(myself, nullptr);
    forget_slots(bus);
    return done();
  }

  Outcome operator()(const request::SetSlot& set) const {
    using How = request::SetSlot::How;
    if (!myself.is_master()) return Error{"Please use SETSLOT only with masters."};
    const bool is_news_of_others = set.how == How::kNode && set.id != myself.id.bytes() &&
                                   bus.slots.owner(set.slot) != &myself;
    if (bus.copy.is_deposed() && !is_news_of_others) return awaits_election();
    for (SlotsByPeer* unknown : {&bus.ownership.unknown_targets, &bus.ownership.unknown_sources}) {
      if (!slots_in(*unknown)[set.slot]) continue;
      remove_slots(*unknown, SlotSet().set(set.slot));
      bus.ownership.changed();
    }
    if (set.how == How::kNode) return give_slot(bus, set);
    if (set.how != How::kStable) return open_slot(bus, set, set.how == How::kImporting);
    bus.slots.set_stable(set.slot);
    return done();
  }

  Outcome operator()(const request::MigrateSlots& open) const {
    using Step = request::MigrateSlots::Step;
    if (!myself.is_master()) return Error{"This node is no master"};
    const SlotSet slots = slots_in(open.ranges);
    const std::optional<NodeId> source = open.source_replica_set.empty()
                                             ? std::nullopt
                                             : std::optional(NodeId(open.source_replica_set));
    if (open.step == Step::kGive) give_slots(bus, slots);
    if (open.step == Step::kTake) take_slots(bus, slots, source);
    if (open.step == Step::kSettle) settle_slots(bus, slots);
    return done();
  }

  Outcome operator()(const request::BumpEpoch&) const {
    const char* word = bump_epoch(bus) ? "BUMPED " : "STILL ";
    return word + std::to_string(myself.config_epoch);
  }

  Outcome operator()(const request::SetConfigEpoch& set) const {
    if (set.epoch < 0) return Error{"Invalid config epoch specified: " + to_text(set.epoch)};
    if (!bus.members.others().empty())
      return Error{
          "The user can assign a config epoch only when the node does not know any other node."};
    if (myself.config_epoch != 0) return Error{"Node config epoch is already non-zero"};
    myself.config_epoch = set.epoch;
    bus.current_epoch = std::max(bus.current_epoch, myself.config_epoch);
    return done();
  }

  Outcome operator()(const request::SaveConfig&) const { return done(); }

  Outcome operator()(const auto&) const { return Error{"This node is in no failover group"}; }
};

}  // namespace

action::Answer carry_out(BusContext& bus, Election& election, ManualFailover& manual,
                         const input::Admin& request) {
  const uint64_t slots_version = bus.slots.version();
  Outcome outcome = std::visit(AdminExecutor{bus, election, manual}, request.request);
  if (!outcome) return {request.ticket, true, "ERR " + outcome.error()};
  // A reshard sends SETSLOT to every master, and most have heard the news from the target by then.
  const bool is_old_news = std::holds_alternative<admin_request::SetSlot>(request.request) &&
                           slots_version == bus.slots.version() && !bus.ownership.needs_write;
  if (!is_old_news || !bus.can_save) bus.changed();
  return {request.ticket, false, *outcome};
}

}  // namespace cobnut::cluster
