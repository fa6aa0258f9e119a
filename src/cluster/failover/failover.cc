#include "cluster/failover/failover.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/link_gaps.h"
#include "cluster/failover/member_changes.h"
#include "cluster/failover/peer_links.h"
#include "cluster/failover/ports.h"
#include "cluster/failover/refusals.h"
#include "cluster/failover/twins.h"
#include "cluster/state/links.h"
#include "cluster/state/roles.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kPublishMs = 100;
constexpr int64_t kOrderMs = 1000;       // A successor that has got the order has begun by then.
constexpr int64_t kTellWaitMs = 1000;    // A shorter state is a normal step, and is not logged.
constexpr int64_t kWarnWaitMs = 60'000;  // Starting or restarting members takes less than this.

void log_if_lasting(const BusContext& bus, LoggedState& state, const std::string& text) {
  if (state.text != text) state = {text, bus.now_ms};
  if (text.empty()) return;
  const int64_t lasted_ms = bus.now_ms - state.began_ms;
  if (state.times_logged == 0 && lasted_ms >= kTellWaitMs) {
    state.times_logged++;
    bus.note(text);
  } else if (state.times_logged == 1 && lasted_ms >= kWarnWaitMs && !bus.is_loading) {
    state.times_logged++;
    bus.warn(state.text);
  }
}

// Returns the replica that should take over, or nullptr if none can. An operator who names a
// replica gets it, even if it is never elected by itself.
const Peer* successor_for(const BusContext& bus, const admin_request::HandOver& request) {
  const auto is_better = [&](const Peer& one, const Peer& other) {
    const auto ours = preference_of(bus, one.id), theirs = preference_of(bus, other.id);
    return ours != theirs ? ours < theirs : one.report.offset > other.report.offset;
  };
  const Peer* best = nullptr;
  for (const Peer& peer : bus.failover.peers) {
    const Node* const node = bus.members.find(peer.id.bytes());
    if (!peer.answers || !peer.report.is_ready || peer.report.only_votes || node == nullptr ||
        node == &bus.myself().head())
      continue;
    const bool is_named =
        (peer.entry.host == request.host || peer.ip == request.host) &&
        (request.port == peer.address.port || request.port == peer.address.tls_port);
    if (request.host.empty() ? node->has(node_flag::kNoFailover) || !peer.is_listed : !is_named)
      continue;
    if (best == nullptr || is_better(peer, *best)) best = &peer;
  }
  return best;
}

// A master cannot take itself off the list, so a successor does. The first listed member that is
// ready orders that handover.
bool must_replace_unlisted_master(const BusContext& bus) {
  const Peer* const master = peer_with(bus, bus.myself().head().id);
  if (master == nullptr || master->is_listed || !peers_agree(bus)) return false;
  NodeIds ready;
  for (const Peer& peer : bus.failover.peers)
    if (peer.is_listed && peer.answers && peer.report.is_ready) ready.push_back(peer.id);
  return !ready.empty() && std::ranges::min(ready) == bus.myself().id;
}

}  // namespace

std::optional<AdminRequest> Failover::take(BusContext& bus, const Input& input) {
  if (bus.failover.peers.empty()) begin(bus);
  if (std::exchange(owes_reports_, !bus.can_save) && bus.can_save) close_links_of_askers(bus);
  if (const auto* received = std::get_if<input::Received>(&input)) return receive(bus, *received);
  has_news_ = true;
  if (std::holds_alternative<input::Tick>(input)) tick(bus);
  if (const auto* opened = std::get_if<input::Connected>(&input)) peer_link_connected(bus, *opened);
  if (const auto* closed = std::get_if<input::Closed>(&input)) peer_link_closed(bus, closed->link);
  if (const auto* login = std::get_if<input::LoginEnded>(&input)) take_login_result(bus, *login);
  if (const auto* start = std::get_if<input::Start>(&input)) {
    bus.failover.is_restored = start->is_snapshot;
    bus.actions->refusal = reason_to_refuse_data(bus, start->is_snapshot);
  }
  return std::nullopt;
}

void Failover::begin(BusContext& bus) {
  bus.failover.formed_ms = bus.now_ms;
  begin_twin_search(bus);
  update_peers(bus);
  const admin_request::ReplicaOf& replicaof = bus.settings.failover.replicaof;
  if (replicaof.host.empty()) return;
  if (!take_replicaof(bus, replicaof).ok())
    bus.warn("The option replicaof has no effect, because the failover group decides who leads");
}

std::optional<AdminRequest> Failover::receive(BusContext& bus, const input::Received& received) {
  const BusMessage* const header = received.message;
  if (header == nullptr || header->type != MessageType::kModule) return std::nullopt;
  std::optional<PeerMessage> message = read_peer_message(header->data);
  if (!message) return std::nullopt;
  switch (message->kind) {
    case PeerMessage::Kind::kQuestion:
      if (hides_id_from(bus, header->sender)) {
        close_link(bus, received.link);
        break;
      }
      if (!bus.can_save) break;  // The report might show what nodes.conf lacks.
      send_peer_message(bus, received.link, {PeerMessage::Kind::kReport, own_report(bus)});
      break;
    case PeerMessage::Kind::kReport:
      take_peer_report(bus, received.link, *header, std::move(message->report));
      has_news_ |= bus.has_changed;
      break;
    case PeerMessage::Kind::kTakeOver:  // An order that comes late is about an earlier master.
      if (bus.members.find(header->sender) != nullptr && !bus.wants_to_lead &&
          status_.readiness == NodeReadiness::kReady && !bus.settings.failover.only_votes &&
          header->config_epoch == bus.myself().head().config_epoch)
        return admin_request::Failover{admin_request::Failover::How::kAgreed};
      break;
  }
  return std::nullopt;
}

void Failover::tick(BusContext& bus) {
  const auto is_on_its_way = [](const Peer& peer) { return peer.answers && !peer.report.is_ready; };
  maintain_peer_links(bus, status_.state != GroupView::State::kOk ||
                               std::ranges::any_of(bus.failover.peers, is_on_its_way));
  if (status_.state == GroupView::State::kOk && must_replace_unlisted_master(bus) &&
      bus.since(ordered_ms_) >= 3 * bus.settings.manual_failover_timeout_ms)
    static_cast<void>(hand_over(bus, {}));  // A later tick tries again.
  if (const Peer* const successor = giving_way_.tick(bus)) order_takeover(bus, *successor);
}

Status Failover::hand_over(BusContext& bus, const admin_request::HandOver& request) {
  const Peer* const successor = successor_for(bus, request);
  if (successor == nullptr) {
    return Error{request.host.empty()
                     ? "FAILOVER requires a replica that is in sync."
                     : "FAILOVER target HOST and PORT is not a replica that is in sync. Name it "
                       "as failover-peers does."};
  }
  order_takeover(bus, *successor);
  return Ok{};
}

// The order also reaches this node itself over its link, so there is one way to begin.
void Failover::order_takeover(BusContext& bus, const Peer& successor) {
  bus.note("Asking replica " + successor.label() + " to take over");
  send_peer_message(bus, successor.link, {PeerMessage::Kind::kTakeOver});
  ordered_ms_ = bus.now_ms;
  ordered_epoch_ = bus.myself().head().config_epoch;
}

action::Answer Failover::carry_out(BusContext& bus, ManualFailover& manual,
                                   const input::Admin& request) {
  const bool has_master = status_.state == GroupView::State::kOk;
  const auto* const handover = std::get_if<admin_request::HandOver>(&request.request);
  Status done = Ok{};
  if (const auto* replicaof = std::get_if<admin_request::ReplicaOf>(&request.request)) {
    done = take_replicaof(bus, *replicaof);
  } else if (std::holds_alternative<admin_request::FoundGroup>(request.request)) {
    if (!bus.failover.is_formed()) done = Error{"This server is in no group yet"};
    if (has_master) done = Error{"The group has a master. Use FAILOVER to change it"};
    if (done.ok()) done = check_takeover(bus, std::get<admin_request::FoundGroup>(request.request));
    if (done.ok()) done = found_group_alone(bus);
  } else if (handover != nullptr && handover->is_called_off) {
    if (!manual.is_under_way()) done = Error{"No failover in progress."};
    manual.end(bus);
  } else if (handover != nullptr) {
    if (!has_master) done = Error{"The group has no master that could hand over"};
    if (was_failing_over_) done = Error{"FAILOVER already in progress."};
    if (done.ok()) done = hand_over(bus, *handover);
  } else if (std::holds_alternative<admin_request::SaveConfig>(request.request)) {
    bus.changed();
  } else {
    done = Error{"This request is for the nodes of a cluster"};
  }
  bus.has_changed = true;
  return {request.ticket, !done.ok(), done.ok() ? "OK" : "ERR " + done.error()};
}

// The node that a replica follows may have become a replica before its successor was in the table.
void Failover::advance(BusContext& bus) {
  if (std::exchange(has_news_, false)) {
    update_peers(bus);
    settle_twins(bus);
    if (bus.failover.identity.is_hidden()) return;
    if (!bus.is_loading) forming_.advance(bus);
    if (bus.failover.is_formed()) adopt_member_lists(bus);
    if (bus.failover.is_formed()) update_table(bus);
  }
  Node* const owner = bus.slots.owner(0);
  if (owner != nullptr && owner != &bus.myself()) follow(bus, *owner);
}

void Failover::conclude(BusContext& bus, const NodeIds& unheard) {
  const CopyState& copy = bus.copy;
  const CopyInfo& info = bus.replication.copy;
  if (bus.failover.is_formed()) adopt_member_lists(bus);  // This master may have written a roster.
  const std::shared_ptr<const Roster> in_data = own_roster_in_data(bus);
  if (in_data != nullptr && in_data->version.epoch == copy.term && info.gate == copy.gate.number)
    begun_term_ = copy.term;
  const GroupStatus status =
      judge_group(bus, copy.term != 0 && begun_term_ == copy.term && !copy.is_deposed() &&
                           !copy.is_relay() && !bus.failover.is_untried());
  bus.failover.identity.has_known_master |= status.state == GroupView::State::kOk;
  const bool is_failing_over =
      bus.wants_to_lead || bus.paused_offset.has_value() ||
      (bus.since(ordered_ms_) < kOrderMs && ordered_epoch_ == bus.myself().head().config_epoch);

  const bool is_news = status != status_ || is_failing_over != was_failing_over_;
  if (!is_news && bus.since(published_ms_) < kPublishMs) return;
  status_ = status;
  was_failing_over_ = is_failing_over;
  published_ms_ = bus.now_ms;
  GroupView view = group_view_of(bus, status, own_report(bus));
  view.is_failing_over = is_failing_over;
  view.waits_for = bus.failover.is_formed() ? explain_wait(bus, status, unheard)
                   : bus.is_loading         ? "This server is loading its data"
                                            : forming_.obstacle();
  tell_operator(bus, view.waits_for);
  bus.actions->group = std::make_shared<const GroupView>(std::move(view));
  bus.actions->fitness[bus.myself().id] = own_fitness(bus);
  std::set<uint32_t> priorities;
  for (const auto& node : bus.members.others()) {
    const BackupMessage* const status = fresh_status(bus, node->id);
    if (status == nullptr) continue;
    bus.actions->fitness[node->id] = status->fitness;
    priorities.insert(status->priority);
  }
  bus.actions->has_equal_replicas = priorities.size() == 1;
}

PeerReport Failover::own_report(const BusContext& bus) const {
  const FailoverState& state = bus.failover;
  const FailoverSettings& settings = bus.settings.failover;
  const input::Tick& data = bus.replication;
  const bool is_master = bus.myself().has_slots();
  PeerReport report = {.membership = state.membership,
                       .peers = state.peers_text,
                       .loads = data.syncs,
                       .has_keys = data.has_keys,
                       .only_votes = settings.only_votes,
                       .is_plain_replica = state.replicaof.has_value(),
                       .wants_to_found = state.wants_to_found,
                       .knows_master = status_.state == GroupView::State::kOk,
                       .is_ready = status_.readiness == NodeReadiness::kReady,
                       .has_link = !is_master && data.link_down_ms == 0,
                       .can_lose_one = is_master && status_.risk.empty(),
                       .has_known_master = state.identity.has_known_master,
                       .is_at_saved_entry = state.identity.is_at_saved_entry,
                       .promise = promise_as_witness(bus),
                       .history = data.history,
                       .offset = data.history_offset,
                       .sentinel_port = settings.sentinel_port,
                       .master_port = settings.master_port,
                       .token = settings.token};
  report.announced = settings.announced;
  report.implies_master_port = settings.implies_master_port;
  report.lacks_login = lacks_login(bus);
  report.takes_proofs = true;
  report.missed_ports = missed_ports(bus);
  report.unreached = silent_members(bus);
  report.steady = steady_members(bus);
  if (data.fingerprints != nullptr) report.fingerprints = *data.fingerprints;
  if (peers_agree(bus) && state.peers.back().is_listed) return report;
  for (const auto& node : bus.members.all())
    if (!node->address.ip.empty()) report.entries[node->id] = entry_of(bus, node->address);
  return report;
}

// Only the master logs differences, because it is the one to compare with.
void Failover::tell_operator(BusContext& bus, const std::string& waits_for) {
  log_if_lasting(bus, wait_, waits_for);
  std::string differences;
  for (const Peer& peer : bus.failover.peers) {
    const std::string names = join(differences_of(bus, peer), ", ");
    if (!names.empty() && bus.myself().has_slots())
      differences += " " + peer.label() + " differs in " + names + ".";
  }
  if (!differences.empty()) differences.insert(0, "A failover would change how the group behaves.");
  log_if_lasting(bus, differences_, differences);
}

}  // namespace cobnut::cluster
