#include "cluster/ownership/inquiries.h"

#include "base/assert.h"
#include "cluster/ownership/slot_changes.h"
#include "cluster/state/sending.h"
#include "cluster/state/slot_owners.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kInquireAgainMs = 200;

constexpr Bytes kInquiryModule("COBNUT\0\2", 8);
constexpr size_t kInquiryBytes = sizeof(uint64_t);
constexpr size_t kStatementBytes = kInquiryBytes + sizeof(int64_t) + 2 * kSlotMapBytes;

void put_slots(std::string& to, const SlotSet& slots) {
  std::string map(kSlotMapBytes, '\0');
  for_each_slot(slots, [&](uint16_t slot) { add_slot(map, slot); });
  to += map;
}

SlotSet take_slot_map(Bytes& from) {
  SlotSet slots;
  for_each_slot(from, [&](uint16_t slot) { slots.set(slot); });
  from.remove_prefix(kSlotMapBytes);
  return slots;
}

void send_inquiry(BusContext& bus, const Node& to, const Inquiry& inquiry) {
  send(bus, to, own_message(bus, MessageType::kModule, write_inquiry(inquiry)));
}

// With backups, a master states only the slots that its record shows as held. Its node table alone
// may be out of date.
Statement own_statement(const BusContext& bus) {
  // Only a leading master whose record is written makes a statement (rule 2 of README.md).
  ASSERT(leads(bus) && !bus.ownership.needs_write);
  const SlotRecord& record = bus.ownership.record;
  Statement statement = {.given = record.given};
  for (const uint16_t slot : bus.slots.slots_of(bus.myself()))
    statement.held[slot] = !record.disowns(slot) && !bus.slots.is_migrating(slot);
  if (!bus.copy.is_ruled) return statement;
  statement.held &= record.held;
  statement.gained_ms = record.gained_ms;
  return statement;
}

// Looks at the slots that this replica set has offered to others, and that the node table now shows
// with another owner. Returns the owners that can be asked to confirm that they took them. Another
// kind of server cannot be asked, so its slots are recorded as lost at once.
std::set<const Node*> takers_of_given_slots(BusContext& bus) {
  std::set<const Node*> takers;
  record_loss(bus, slots_where(bus.ownership.record.given, [&](uint16_t slot) {
                const Node* const owner = bus.slots.owner(slot);
                if (owner == nullptr || owner == &bus.myself()) return false;
                if (owner->keeps_records()) takers.insert(owner);
                return owner->make == Node::Make::kOther;
              }));
  return takers;
}

// Returns the masters of the replica sets from which slots have arrived. If a source no longer
// exists or cannot be asked, its slots are settled at once.
std::set<const Node*> sources_of_arrived_slots(BusContext& bus) {
  std::set<const Node*> sources;
  SlotSet settled;
  for (const auto& [replica_set, slots] : bus.ownership.record.arrived) {
    bool may_be_asked = false;
    for (const auto& node : bus.members.others()) {
      if (node->head().replica_set != replica_set) continue;
      may_be_asked |= node->keeps_records() || node->make == Node::Make::kUnknown;
      if (node->is_master() && node->keeps_records()) sources.insert(node.get());
    }
    if (!may_be_asked) settled |= slots;
  }
  if (settled.any()) settle_slots(bus, settled);
  return sources;
}

// Returns whether the rival wins a slot that both replica sets hold, which only an operator can
// bring about. The higher epoch wins, as in Redis. But a replica set with backups gets a new epoch
// at each start, so between two of those this master keeps the slot if it has gained slots later.
bool outranks(const BusContext& bus, const Node& rival, const Statement& statement) {
  if (bus.copy.is_outdated) return true;
  const bool compares_gains = bus.copy.is_ruled && statement.gained_ms != 0;
  return rival.config_epoch > bus.myself().config_epoch &&
         !(compares_gains && bus.ownership.record.gained_ms > statement.gained_ms);
}

}  // namespace

std::string write_inquiry(const Inquiry& inquiry) {
  std::string data(kInquiryModule);
  put_number(data, inquiry.statement ? kStatementBytes : kInquiryBytes, 4);
  put_number(data, inquiry.statement ? 1 : 0, 1);
  put_number(data, inquiry.number, 8);
  if (!inquiry.statement) return data;
  put_number(data, inquiry.statement->gained_ms, 8);
  put_slots(data, inquiry.statement->held);
  put_slots(data, inquiry.statement->given);
  return data;
}

std::optional<Inquiry> read_inquiry(Bytes data) {
  if (data.size() < kModuleHeadBytes || !data.starts_with(kInquiryModule)) return std::nullopt;
  data.remove_prefix(kModuleHeadBytes - 1);
  const uint64_t kind = take_number(data, 1);
  if (kind > 1 || data.size() < (kind == 1 ? kStatementBytes : kInquiryBytes)) return std::nullopt;
  Inquiry inquiry = {.number = take_number(data, 8)};
  if (kind == 0) return inquiry;
  inquiry.statement = {.gained_ms = static_cast<int64_t>(take_number(data, 8)),
                       .held = take_slot_map(data),
                       .given = take_slot_map(data)};
  return inquiry;
}

bool leads(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  return bus.myself().is_master() && !copy.is_deposed() && (!copy.is_ruled || copy.term != 0);
}

// Without backups no replica has to confirm anything, so the proof is only that the disk has the
// last change.
uint64_t ask_for_proof(BusContext& bus) {
  OwnershipState& state = bus.ownership;
  state.needs_write |= bus.copy.is_ruled;
  return state.writes + (state.needs_write ? 1 : 0);
}

bool is_proved(const BusContext& bus, uint64_t write) {
  return leads(bus) && bus.replication.copy.slot_writes_answered >= write;
}

void Inquiries::take(BusContext& bus, Node& sender, const Inquiry& inquiry) {
  bus.has_changed = true;
  if (!inquiry.statement) {
    if (leads(bus) && std::exchange(received_[sender.id], inquiry.number) != inquiry.number)
      ask_for_proof(bus);
    return;
  }
  const auto sent = sent_.find(sender.id);
  if (sent == sent_.end() || sent->second.number != inquiry.number ||
      sent->second.record_version != bus.ownership.version || !sender.is_master())
    return;
  sent->second.number = 0;
  take_statement(bus, sender, *inquiry.statement);
}

void Inquiries::take_statement(BusContext& bus, Node& sender, const Statement& statement) const {
  OwnershipState& state = bus.ownership;
  if (sender.replica_set == bus.myself().replica_set) return;
  SlotSet yielded = state.record.given | slots_in(state.record.migrating);
  if (outranks(bus, sender, statement)) yielded |= state.record.held;
  // A source without backups may have lost its record of the grant.
  if (const auto arrived = state.record.arrived.find(sender.replica_set);
      arrived != state.record.arrived.end()) {
    yielded &= ~arrived->second;
    settle_slots(bus, arrived->second & ~statement.given & ~statement.held);
  }
  yielded &= statement.held;
  if (yielded.any()) yield_slots(bus, sender, yielded);
  const bool was_rival = state.rivals.erase(sender.id) != 0;
  if (was_rival && yielded.none() && sender.config_epoch >= bus.myself().config_epoch)
    state.wants_epoch = true;
}

void Inquiries::ask(BusContext& bus) {
  OwnershipState& state = bus.ownership;
  if (sent_.empty() && state.rivals.empty() && state.record.arrived.empty() &&
      state.record.given.none())
    return;
  const std::set<const Node*> takers = takers_of_given_slots(bus);
  const std::set<const Node*> sources = sources_of_arrived_slots(bus);
  const std::set<NodeId> rivals = std::exchange(state.rivals, {});
  const std::map<NodeId, Sent> before = std::exchange(sent_, {});
  for (const auto& node : bus.members.others()) {
    const auto earlier = before.find(node->id);
    const Sent sent = earlier != before.end() ? earlier->second : Sent{.began_ms = bus.now_ms};
    bool is_rival = rivals.contains(node->id) && node->is_master() &&
                    node->config_epoch >= bus.myself().config_epoch;
    // While this master waits, other nodes follow the rival's claim. So after a node timeout it
    // takes a higher epoch. If that was wrong, a later statement still corrects it.
    const bool is_silent = bus.copy.is_ruled && bus.since(sent.began_ms) >= bus.timeout_ms();
    if (is_rival && is_silent) {
      state.wants_epoch = true;
      is_rival = false;
    }
    if (is_rival) state.rivals.insert(node->id);
    if (is_rival || takers.contains(node.get())) {
      pursue(bus, *node, sent, 0);
    } else if (sources.contains(node.get())) {
      // Wait first, as the source usually says RELEASED soon.
      pursue(bus, *node, sent, kInquireAgainMs);
    }
  }
}

void Inquiries::pursue(BusContext& bus, const Node& master, Sent sent, int64_t delay_ms) {
  if (sent.record_version != bus.ownership.version) {
    sent.record_version = bus.ownership.version;
    sent.number = 0;
    sent.sent_ms = kNever;
  }
  const int64_t due_ms = std::max(sent.began_ms + delay_ms, sent.sent_ms + kInquireAgainMs);
  if (master.keeps_records() && bus.is_due(due_ms)) {
    if (sent.number == 0) sent.number = bus.random() | 1;
    sent.sent_ms = bus.now_ms;
    send_inquiry(bus, master, {sent.number});
  }
  sent_.emplace(master.id, sent);
}

// A statement shows the newest record, so it waits until all writes of the record are acknowledged.
void Inquiries::answer(BusContext& bus) {
  if (!leads(bus)) return received_.clear();
  if (received_.empty() || !is_proved(bus, bus.ownership.writes)) return;
  const Statement statement = own_statement(bus);
  for (const auto& [id, number] : std::exchange(received_, {})) {
    if (const Node* const asker = bus.members.find(id.bytes()))
      send_inquiry(bus, *asker, {number, statement});
  }
}

}  // namespace cobnut::cluster
