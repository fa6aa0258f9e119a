#include "cluster/bus_state.h"

#include "base/assert.h"
#include "base/format.h"
#include "cluster/backups/backups.h"
#include "cluster/failover/failover.h"
#include "cluster/failover/member_changes.h"
#include "cluster/nodes_text.h"
#include "cluster/ownership/ownership.h"
#include "cluster/state/admin_requests.h"
#include "cluster/state/election.h"
#include "cluster/state/failure_detector.h"
#include "cluster/state/joining.h"
#include "cluster/state/links.h"
#include "cluster/state/local_actions.h"
#include "cluster/state/manual_failover.h"
#include "cluster/state/membership.h"
#include "cluster/state/roles.h"
#include "cluster/state/scaling.h"
#include "cluster/state/sending.h"
#include "cluster/state/serving.h"
#include "cluster/state/slot_owners.h"
#include "cluster/state/views.h"

namespace cobnut::cluster {

// Hands each input to the rules in state/.
class BusState::Parts {
 public:
  BusContext bus;

  void step(const Input& input) {
    std::visit([this](const auto& what) { take(what); }, input);
    carry_out_own(scaling_.take(bus, input));
    if (bus.is_failover_group()) carry_out_own(failover_.take(bus, input));
    if (bus.has_changed || std::holds_alternative<input::Tick>(input)) settle();
  }
  void configure(const BusSettings& settings);

 private:
  static constexpr int64_t kReviewMs = 1000;
  // These limit the node timeout. With a shorter one, a single save of nodes.conf makes a node look
  // dead. With a longer one (24 days), multiples of it could overflow.
  static constexpr int64_t kTimeoutMsMin = 200, kTimeoutMsMax = INT32_MAX;

  void configure_member();
  void begin();
  void take(const input::Load& load);
  void take(const input::Start& start);
  void take(const input::End&) {
    if (bus.copy.is_ruled) bus.copy.trust_after_crash = bus.copy.trust;
  }
  void take(const input::Tick& tick);
  void take(const input::Connected& connected) { link_connected(bus, connected.link); }
  void take(const input::Accepted& accepted) {
    bus.links[accepted.link] = {nullptr, accepted.peer_ip, accepted.own_ip};
  }
  void take(const input::Closed& closed) { link_closed(bus, closed.link); }
  void take(const input::Received& received);
  void take(const input::Admin& request) {
    bus.actions->answers.push_back(bus.is_failover_group()
                                       ? failover_.carry_out(bus, manual_, request)
                                       : carry_out(bus, election_, manual_, request));
  }
  void take(const input::Publish& publish);
  void take(const input::WritesPaused& paused) { manual_.writes_paused(bus, paused.offset); }
  void take(const input::Saved& saved);
  void take(const BusSettings& settings);
  void take(const input::LookedUp&) {}  // Only scaling_ uses this input.
  void take(const input::Stop&) {}
  void take(const input::LoginEnded&) {}  // Only failover_ uses this input.

  // Carries out a request that a rule of this node has made. No client waits for the answer.
  void carry_out_own(std::optional<AdminRequest> request) {
    if (request) carry_out(bus, election_, manual_, {0, std::move(*request)});
  }
  void take_header(Node& sender, const BusMessage& message);
  void take_body(Node& sender, LinkId link, const BusMessage& message);
  void settle();
  NodeReadiness settle_cluster_node();
  NodeReadiness settle_member();
  void settle_data();
  void settle_serving(action::Serve serve);

  Election election_;
  ManualFailover manual_;
  ReplicaMigration migration_;
  Serving serving_;
  LocalActions local_actions_;
  Backups backups_;
  Ownership ownership_;
  Scaling scaling_;
  Failover failover_;
  std::optional<action::Serve> serve_;      // the last value that was put into Actions
  std::optional<NodeReadiness> readiness_;  // the last value that was put into Actions
  int64_t ticked_ms_ = kNever, reviewed_ms_ = kNever;
  bool was_stopped_ = false;
};

void BusState::Parts::configure(const BusSettings& settings) {
  bus.settings = settings;
  bus.settings.node_timeout_ms =
      std::clamp<int64_t>(settings.node_timeout_ms, kTimeoutMsMin, kTimeoutMsMax);
  if (!is_host_text(settings.announced_ip)) bus.settings.announced_ip.clear();
  if (bus.is_failover_group()) configure_member();
  Node& myself = bus.myself();
  if (!bus.settings.announced_ip.empty()) {
    myself.address.ip = settings.announced_ip;
    bus.has_learned_ip = false;
  }
  myself.address.port = settings.port;
  myself.address.tls_port = settings.tls_port;
  myself.address.bus_port = settings.bus_port;
  myself.hostname = is_host_text(settings.hostname) ? settings.hostname : "";
  myself.name = is_name_text(settings.name) ? settings.name : "";
  myself.set(node_flag::kNoFailover, bus.settings.replica_no_failover);
  myself.backup_count = std::min<int64_t>(bus.settings.backup_count, UINT8_MAX - 1);
  myself.zone = settings.zone;
  myself.followed_maps = settings.followed_maps;
}

// No option can turn a node of a cluster into a member of a failover group while it runs.
void BusState::Parts::configure_member() {
  bus.rules = kFailoverGroupRules;
  const FailoverSettings& group = bus.settings.failover;
  bus.settings.backup_count = static_cast<int64_t>(backup_count_for(group, group.peers.size()));
  bus.settings.replica_no_failover |= group.only_votes;
  bus.settings.announced_ip.clear();
}

void BusState::Parts::take(const BusSettings& settings) {
  const Node before = bus.myself();
  configure(settings);
  const Node& after = bus.myself();
  bus.changed_view();
  bus.announces |= before.followed_maps != after.followed_maps;
  if (before.address == after.address && before.hostname == after.hostname &&
      before.name == after.name && before.flags == after.flags &&
      before.backup_count == after.backup_count && before.zone == after.zone)
    return;
  bus.changed();
  bus.announces = true;
}

void BusState::Parts::begin() {
  bus.note("This is node " + bus.myself().label());
  for (const auto& node : bus.members.all()) node->added_ms = bus.now_ms;
}

void BusState::Parts::take(const input::Load&) {
  begin();
  bus.is_loading = true;
  bus.replication = {.link_down_ms = kForever, .syncs = true};
  bus.next_tick_ms = bus.now_ms;
  bus.changed();
}

void BusState::Parts::take(const input::Start& start) {
  Node& myself = bus.myself();
  if (!std::exchange(bus.is_loading, false)) begin();
  bus.replication = {.link_down_ms = kForever,
                     .has_keys = start.has_keys || !start.slots_with_keys.empty(),
                     .copy = start.copy};
  ownership_.start(bus, start.is_snapshot);
  const SlotRecord& record = bus.ownership.record;
  const SlotSet foreign = record.gone | slots_in(bus.ownership.unknown_sources);
  for (const uint16_t slot : start.slots_with_keys) {
    Node* owner = bus.slots.owner(slot);
    if (record.held[slot] || record.given[slot] || (foreign[slot] && owner == nullptr)) continue;
    if (!myself.is_master() || owner == &myself || bus.slots.open_slots().contains(slot)) continue;
    if (owner == nullptr) {
      bus.slots.assign(slot, &myself);
      continue;
    }
    bus.warn(formatted("Slot {} has keys here but belongs to {}, so it is open for importing", slot,
                       owner->label()));
    bus.slots.set_open(slot, {owner, true});
  }
  serving_.start(bus);
  backups_.start(bus, start.is_snapshot);
  bus.next_tick_ms = bus.now_ms;
  bus.changed();
}

void BusState::Parts::take(const input::Tick& tick) {
  if (tick.is_loading != bus.is_loading) return;  // This tick was prepared before the load ended.
  if (!bus.is_loading) bus.replication = tick;
  // A closed gate (backups/gate.h) ends the replication link, but a snapshot that is being loaded
  // goes on loading. So the replica counts as syncing until its data stop changing.
  bus.replication.syncs |= !bus.myself().is_master() && bus.copy.is_ruled &&
                           bus.copy.gate.epoch == 0 && !tick.copy.is_still;
  if (tick.migrations_active > 0 || !bus.myself().is_master()) bus.moved_ms = bus.now_ms;
  if (tick.replaces_keys) bus.synced_before_failover_ms = kNever;
  // When a master loses its address, replication treats it as a new master. The replica's data are
  // still good, so the time of the last sync is kept.
  if (!bus.myself().head().has(node_flag::kNoAddress))
    bus.synced_ms = tick.link_down_ms == kForever ? bus.synced_before_failover_ms
                                                  : bus.now_ms - tick.link_down_ms;
  bus.next_tick_ms = bus.now_ms + bus.tick_ms();
  // If this process was suspended, the answers of other nodes may still wait in its sockets. So
  // this tick does not judge their silence.
  was_stopped_ = !was_stopped_ && ticked_ms_ != kNever &&
                 bus.since(ticked_ms_) > bus.tick_ms() + bus.timeout_ms() / 4;
  ticked_ms_ = bus.now_ms;
  if (!was_stopped_) {
    drop_old_handshakes(bus);
    maintain_links(bus);
    suspect_silent_nodes(bus);
  }
  manual_.tick(bus);
  serving_.tick(bus);

  if (bus.since(reviewed_ms_) < kReviewMs) return;
  reviewed_ms_ = bus.now_ms;
  ping_at_random(bus);
  review_reports(bus);
  bus.members.end_bans(bus.now_ms);
  migration_.review(bus);
  if (!bus.can_save) bus.changed();
}

void BusState::Parts::take(const input::Received& received) {
  const LinkId link = received.link;
  if (!bus.links.contains(link)) return;
  if (received.message == nullptr) {
    if (Node* node = bus.links.at(link).node) hear(bus, *node, link);
    return;
  }
  const BusMessage& message = *received.message;
  bus.received[static_cast<size_t>(message.type)]++;
  const int dropped = bus.settings.dropped_type;
  if (dropped == BusSettings::kDropAll || dropped == static_cast<int>(message.type)) {
    if (bus.settings.closes_link_on_drop) close_link(bus, link);
    return;
  }
  // step() passes such a message to failover_. It arrives on a link that belongs to no node.
  if (message.type == MessageType::kModule && is_peer_message(message.data)) return;
  if (bus.failover.identity.is_hidden()) return close_link(bus, link);
  if (Node* sender = identify_sender(bus, link, message)) {
    hear(bus, *sender, link);
    take_header(*sender, message);
    take_body(*sender, link, message);
  }
  // The PONG is sent after any UPDATE, so a replaced master learns of its successor before the PONG
  // renews its lease.
  const bool asks = message.type == MessageType::kPing || message.type == MessageType::kMeet;
  if (asks && bus.links.contains(link))
    pong(bus, link, extensions_for(sender_takes_extensions(message), message.is_cobnut),
         is_replaced_master(bus, message));
}

void BusState::Parts::take_header(Node& sender, const BusMessage& message) {
  const bool denies_term =
      sender.has_slots() && (!message.master.empty() || message.config_epoch < sender.config_epoch);
  sender.denies_term_ms = denies_term ? std::min(sender.denies_term_ms, bus.now_ms) : kForever;
  sender.offset = message.offset;
  sender.make = message.is_cobnut ? Node::Make::kCobnut : Node::Make::kOther;
  sender.scaling_flags = message.scaling_flags;
  sender.syncs = message.syncs;
  sender.zone = message.zone;
  if (std::exchange(sender.backup_count, message.backup_count) != message.backup_count)
    bus.changed_view();
  // `lacks_data` means more for a master than for a replica. So it is ignored if the role in the
  // message differs from the sender's role in the table.
  sender.lacks_data = message.lacks_data && message.master.empty() == sender.is_master();
  if (message.current_epoch > bus.current_epoch) {
    bus.current_epoch = message.current_epoch;
    bus.changed();
  }
  if (&sender == bus.myself().master && (message.message_flags & message_flag::kPaused) != 0)
    manual_.take_final_offset(bus, message.offset);
}

void BusState::Parts::take_body(Node& sender, LinkId link, const BusMessage& message) {
  switch (message.type) {
    case MessageType::kPing:
    case MessageType::kPong:
    case MessageType::kMeet:
      take_role(bus, sender, message);
      take_extensions(bus, sender, message);
      take_followed_maps(bus, sender, link, message);
      take_slots(bus, sender, link, message);
      if (message.type == MessageType::kPong && link == sender.outbound)
        take_answer(bus, sender, message);
      return take_gossip(bus, &sender, message);
    case MessageType::kFail:
      return take_fail_message(bus, sender, message.data);
    case MessageType::kUpdate:
      return take_update(bus, *read_update(message.data));
    case MessageType::kVoteRequest:
      return take_vote_request(bus, sender, link, message);
    case MessageType::kVote:
      return election_.take_vote(bus, sender, message.current_epoch,
                                 manual_.wants_votes(bus) || backups_.forces_votes());
    case MessageType::kPauseRequest:
      return manual_.take_pause_request(bus, sender);
    case MessageType::kPublish:
    case MessageType::kPublishShard: {
      const Publication publication = *read_publication(message.data);
      return bus.actions->deliveries.push_back({message.type == MessageType::kPublishShard,
                                                std::string(publication.channel),
                                                std::string(publication.message)});
    }
    case MessageType::kModule:
      if (const std::optional<BackupMessage> note = read_backup_message(message.data))
        return backups_.take(bus, sender.id, *note);
      if (const std::optional<Inquiry> inquiry = read_inquiry(message.data))
        ownership_.take(bus, sender, *inquiry);
      return;
  }
}

void BusState::Parts::take(const input::Publish& publish) {
  const MessageType type = publish.is_sharded ? MessageType::kPublishShard : MessageType::kPublish;
  broadcast(bus, own_message(bus, type, write_publication(publish.publication)));
}

void BusState::Parts::take(const input::Saved& saved) {
  bus.save_ms = std::max(saved.took_ms, bus.save_ms * 3 / 4);
  if (std::exchange(bus.can_save, saved.ok) == saved.ok) return;
  bus.warn(saved.ok
               ? "The cluster-config-file can be saved again"
               : "This node takes no part in elections until it can save its cluster-config-file");
}

// Runs the rules that depend on what this step has changed, and adds their actions.
void BusState::Parts::settle() {
  follow_when_empty(bus);
  leave_chain(bus);
  const NodeReadiness readiness = bus.is_failover_group() ? settle_member() : settle_cluster_node();
  if (readiness != readiness_) bus.actions->readiness = readiness_ = readiness;
  if (std::exchange(bus.announces, false)) pong_to_all(bus);
  bus.has_changed = false;
}

NodeReadiness BusState::Parts::settle_cluster_node() {
  settle_data();
  settle_serving(serving_.judge_cluster_node(bus));
  return scaling_.readiness(bus);
}

// Only a member runs its bus while it loads its data.
NodeReadiness BusState::Parts::settle_member() {
  failover_.advance(bus);
  if (bus.is_loading) {
    backups_.stand_by(bus);
  } else {
    settle_data();
  }
  failover_.conclude(bus, backups_.waits_for());
  if (!bus.is_loading) settle_serving(serving_.judge_member(bus));
  return failover_.readiness();
}

void BusState::Parts::settle_data() {
  if (local_actions_.update_role(bus)) {
    election_ = {};
    manual_.end(bus);
  }
  backups_.advance(bus, election_, manual_);
  if (Backups::rules_election(bus, manual_)) {
    election_.poll_masters(bus);
  } else {
    election_.advance(bus, manual_.wants_votes(bus));
  }
  ownership_.advance(bus);
  local_actions_.update_slots(bus);
}

void BusState::Parts::settle_serving(action::Serve serve) {
  // A lease ends before a successor can be elected (I24).
  ASSERT(!needs_lease(bus) || serve.until_ms < bus.now_ms + bus.timeout_ms());
  // A deposed master serves nothing (rule 5 of backups).
  ASSERT(!bus.copy.is_deposed() || serve.until_ms == 0);
  // A founder serves nothing until its first roster is settled (rule 5 of failover groups).
  ASSERT(!bus.failover.is_untried() || serve.until_ms == 0);
  serve.may_be_replaced = manual_.may_be_replaced();
  serve.lacks_maps = lacks_followed_maps(bus);
  if (serve != serve_) bus.actions->serve = serve_ = serve;
}

BusState::BusState(const BusSettings& settings, uint64_t seed, const ClusterView* saved)
    : parts_(std::make_unique<Parts>()) {
  BusContext& bus = parts_->bus;
  bus.random.seed(seed);
  if (saved != nullptr) {
    restore(bus, *saved);
  } else {
    bus.members.add(bus.random_id(), node_flag::kMyself | node_flag::kMaster, kNever);
    bus.myself().replica_set = NodeId(bus.random_id());
  }
  parts_->configure(settings);
}

BusState::~BusState() = default;

void BusState::step(const Input& input, Timestamp now, Actions* actions) {
  BusContext& bus = parts_->bus;
  bus.now_ms = now.clock_ms;
  bus.unix_ms = now.unix_ms;
  bus.actions = actions;
  const uint64_t vote = bus.last_vote_epoch, promise = bus.copy.promise.epoch();
  const uint64_t config_epoch = bus.myself().config_epoch, current_epoch = bus.current_epoch;
  parts_->step(input);
  // A new epoch, vote or promise is saved before a message can show it (I26).
  ASSERT(actions->saves || bus.current_epoch <= current_epoch);
  ASSERT(actions->saves || bus.last_vote_epoch <= vote);
  ASSERT(actions->saves || bus.myself().config_epoch <= config_epoch);
  ASSERT(actions->saves || bus.copy.promise.epoch() <= promise);
  bus.actions = nullptr;
}

int64_t BusState::next_tick_ms() const { return parts_->bus.next_tick_ms; }

LinkId BusState::new_link_id() { return ++parts_->bus.last_link; }

Bytes BusState::node_of(LinkId link) const {
  const auto found = parts_->bus.links.find(link);
  if (found == parts_->bus.links.end() || found->second.node == nullptr) return {};
  return found->second.node->id.bytes();
}

ClusterView BusState::view() const { return view_of(parts_->bus); }

}  // namespace cobnut::cluster
