// The machines and links of the simulator. SIMULATION_LOG=1 prints the logs of all nodes.
#include "tests/simulator/network.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "cluster/nodes_text.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kUnixStartMs = 1'700'000'000'000;

// Leaves out what differs between nodes that agree.
std::string common_text(ClusterView view) {
  for (NodeView& node : view.nodes) {
    node.flags &= ~node_flag::kMyself;
    node.ping_sent_ms = node.pong_received_ms = 0;
  }
  std::ranges::sort(view.nodes, {}, &NodeView::id);
  view.last_vote_epoch = 0;
  view.copy = {};
  view.witnessed.clear();
  return write_nodes_conf(view);
}

}  // namespace

Network::Network(size_t machines, uint64_t seed, const BusSettings& settings,
                 const std::vector<Durability>& durabilities)
    : machines_(machines), random_(seed) {
  for (size_t i = 0; i < machines; i++) {
    machines_[i].ip = "192.0.2.1";
    machines_[i].settings = settings;
    machines_[i].settings.port = machines_[i].settings.bus_port = kFirstPort + i;
    if (durabilities.empty()) continue;
    machines_[i].copy =
        std::make_unique<SimulatedCopy>(*this, i, durabilities[i % durabilities.size()]);
  }
}

Network::~Network() {
  for (Machine& machine : machines_)
    machine.process.slot_migrator.reset();  // its links say goodbye
}

const std::shared_ptr<const ClusterView>& Network::cached_view(size_t machine) {
  std::shared_ptr<const ClusterView>& cached = machines_[machine].process.view;
  if (cached == nullptr) cached = std::make_shared<const ClusterView>(view(machine));
  return cached;
}

bool Network::serves(size_t machine, uint16_t slot) const {
  const Machine::Process& process = machines_[machine].process;
  return is_owned(process.slots[slot]) && process.is_writable(now_ms_);
}

bool Network::has_equal_tables() const {
  std::string first;
  for (size_t i = 0; i < size(); i++) {
    if (!machines_[i].is_alive()) continue;
    const std::string text = common_text(view(i));
    if (first.empty()) first = text;
    if (text != first) return false;
  }
  return true;
}

void Network::at(int64_t due_ms, size_t machine, std::function<void()> run) {
  events_.emplace(std::max(due_ms, now_ms_),
                  Event{machine, machines_[machine].life, std::move(run)});
}

void Network::run_for(int64_t ms) {
  const int64_t end_ms = now_ms_ + ms;
  while (!events_.empty() && events_.begin()->first <= end_ms) {
    const auto entry = events_.extract(events_.begin());
    Event& event = entry.mapped();
    now_ms_ = entry.key();
    Machine& machine = machines_[event.machine];
    if (event.life != machine.life) continue;
    if (now_ms_ >= machine.process.paused_until_ms && machine.process.held.empty()) {
      event.run();
      continue;
    }
    machine.process.held.push_back(std::move(event.run));
    if (now_ms_ < machine.process.paused_until_ms) continue;
    for (const auto& run : std::exchange(machine.process.held, {})) run();
  }
  now_ms_ = end_ms;
}

bool Network::run_until(const std::function<bool()>& is_met, int64_t limit_ms, int64_t step_ms) {
  for (const int64_t end_ms = now_ms_ + limit_ms; !is_met(); run_for(step_ms))
    if (now_ms_ >= end_ms) return false;
  return true;
}

std::string Network::administer(size_t machine, const AdminRequest& request) {
  return step(machine, input::Admin{1, request}).answers.at(0).text;
}

void Network::start_cluster(size_t machines, size_t masters, bool spreads_replicas) {
  ClusterView table = {.current_epoch = masters};
  for (size_t i = 0; i < machines; i++) {
    const Machine& machine = machines_[i];
    NodeView node = {
        .ip = machine.ip, .port = machine.settings.port, .bus_port = machine.settings.bus_port};
    while (node.id.size() < kNodeIdBytes) node.id += static_cast<char>('0' + random_below(10));
    node.flags = i < masters ? node_flag::kMaster : node_flag::kReplica;
    const size_t set = i < masters || spreads_replicas ? i % masters : 0;
    node.config_epoch = set + 1;
    if (i < masters) {
      node.slots = {{static_cast<uint16_t>(i * kSlots / masters),
                     static_cast<uint16_t>((i + 1) * kSlots / masters - 1)}};
    } else {
      node.master_id = table.nodes[set].id;
    }
    table.nodes.push_back(std::move(node));
  }
  for (size_t i = 0; i < machines; i++) {
    table.nodes[i].flags ^= node_flag::kMyself;
    machines_[i].disk = write_nodes_conf(table);
    table.nodes[i].flags ^= node_flag::kMyself;
    start(i);
    run_for(1);
  }
}

void Network::start(size_t machine) {
  Machine& self = machines_[machine];
  Result<ClusterView> saved = read_nodes_conf(self.disk);
  REQUIRE((saved.ok() || self.disk.empty()));
  self.process.state =
      std::make_unique<BusState>(self.settings, random_(), saved ? &*saved : nullptr);
  const NodeView myself = view(machine).myself();
  if (std::exchange(self.id, myself.id) != myself.id) self.voted_epoch = 0;
  const bool is_ruled = saved && !saved->copy.replica_set_id.empty();
  if (self.settings.failover.peers.empty()) return end_load(machine, is_ruled);
  self.process.is_loading = self.process.serve.refuses_replicas = true;
  step(machine, input::Load{});
  at(now_ms_ + self.load_ms, machine, [=, this] { end_load(machine, is_ruled); });
}

void Network::end_load(size_t machine, bool is_ruled) {
  Machine& self = machines_[machine];
  const NodeView myself = view(machine).myself();
  input::Start start;
  bool has_plain_writes = self.offset > 0;
  if (self.copy != nullptr) {
    self.copy->start(is_ruled);
    start.is_snapshot = self.copy->is_snapshot() && self.settings.keeps(Safeguard::kSnapshotMark);
    start.copy = self.copy->info().copy;
    start.slots_with_keys = self.copy->slots_with_keys();
    has_plain_writes = self.copy->newest().has_plain_writes;
  }
  if (has_plain_writes && !myself.slots.empty()) start.slots_with_keys = {myself.slots[0].first};
  if (std::exchange(self.process.is_loading, false))
    start.has_keys = !std::exchange(start.slots_with_keys, {}).empty();
  if (database != nullptr) self.process.writer = std::make_unique<SimulatedWriter>(*this, machine);
  if (migration_settings) {
    self.process.slot_migrator = std::make_unique<SimulatedMigrator>(*this, machine);
    self.process.slot_migrator->migrations().prepare(start);
  }
  const action::Serve serve = step(machine, start).serve.value();
  if (self.settings.failover.peers.empty()) self.process.serve = serve;  // before the first client
  if (self.copy == nullptr || !self.copy->is_snapshot()) return;
  self.disk = write_nodes_conf(view(machine));
  self.copy->unmark_snapshot();
}

void Network::kill(size_t machine, Death death) {
  Machine& self = machines_[machine];
  if (death == Death::kShutdown) {
    step(machine, input::End{});
    self.disk = write_nodes_conf(view(machine));
  }
  self.process.slot_migrator.reset();
  if (self.process.writer != nullptr) self.process.writer->end_session();
  if (self.copy != nullptr) self.copy->end(death);
  while (!self.process.links.empty()) close(machine, self.process.links.begin()->first);
  self.process = {};
  self.life++;
}

void Network::pause(size_t machine, int64_t ms) {
  machines_[machine].process.paused_until_ms = now_ms_ + ms;
  at(now_ms_ + ms, machine, [] {});
}

void Network::cut(size_t from, size_t to, int64_t ms, Port port) {
  if (port != Port::kClients) cuts_[{from, to, Port::kBus}] = now_ms_ + ms;
  if (port != Port::kBus) cuts_[{from, to, Port::kClients}] = now_ms_ + ms;
}

void Network::break_links(size_t machine) {
  if (machines_[machine].copy != nullptr) machines_[machine].copy->break_streams();
  const auto& links = machines_[machine].process.links;
  while (!links.empty()) {
    const LinkId link = links.begin()->first;
    close(machine, link);
    at(now_ms_, machine, [=, this] { step(machine, input::Closed{link}); });
  }
}

Actions Network::step(size_t machine, const Input& input) {
  Machine& self = machines_[machine];
  Machine::Process& process = self.process;
  Actions actions;
  process.state->step(input, {now_ms_, kUnixStartMs + now_ms_ + self.clock_error_ms}, &actions);
  if (actions.changes_view || std::holds_alternative<input::Tick>(input)) process.view.reset();
  for (const action::Log& line : actions.logs) say(machine, line.text);
  for (const action::Connect& wanted : actions.connects) connect(machine, wanted);
  for (const LinkId link : actions.closes) close(machine, link);
  for (const Seed& seed : actions.look_ups)
    at(now_ms_ + 1, machine, [=, this] { step(machine, input::LookedUp{seed, names[seed.host]}); });
  if (actions.slot_export && process.slot_migrator == nullptr)
    process.slot_export = actions.slot_export;
  note_outcome(machine, input, actions);
  tell_shards(machine, actions);

  // Saves that wait for the disk share its next sync.
  int64_t& done_ms = process.disk_busy_until_ms;
  if (actions.saves)
    done_ms = std::max(done_ms, std::max(now_ms_, process.disk_hangs_until_ms) + save_ms);
  std::string conf = actions.saves && fills_disks ? write_nodes_conf(*cached_view(machine)) : "";
  const bool is_only_sends = !actions.saves && !actions.gate && !actions.serve &&
                             !actions.pause_writes_until_ms && !actions.slot_export;
  if (is_only_sends && done_ms < now_ms_) {
    for (const action::Send& send : actions.sends) transmit(machine, send);
  } else if (!is_only_sends || !actions.sends.empty()) {
    done_ms = std::max(done_ms, now_ms_);
    at(done_ms, machine,
       [this, machine, actions, conf = std::move(conf)] { finish(machine, actions, conf); });
  }

  const int64_t tick_ms = process.state->next_tick_ms();
  if (std::exchange(process.tick_ms, tick_ms) != tick_ms)
    at(tick_ms, machine, [=, this] { tick(machine); });
  return actions;
}

// A member takes a new id when it leaves its failover group. Epochs are unique only within a group.
void Network::note_outcome(size_t machine, const Input& input, const Actions& actions) {
  Machine& self = machines_[machine];
  Machine::Process& process = self.process;
  process.may_stop |= actions.may_stop;
  if (actions.backups) process.backups = *actions.backups;
  if (actions.readiness) process.readiness = *actions.readiness;
  if (actions.group) process.group = actions.group;
  if (!actions.refusal.empty()) process.refusal = actions.refusal;
  const bool is_member = !self.settings.failover.peers.empty();
  if (is_member && actions.saves) {
    const std::string& id = cached_view(machine)->myself().id;
    if (std::exchange(self.id, id) != id) self.voted_epoch = 0;
  }
  const auto* const received = std::get_if<input::Received>(&input);
  if (!actions.role || !actions.role->is_master || received == nullptr ||
      (is_member && received->message->type != MessageType::kVote))
    return;
  const uint64_t group =
      is_member ? std::hash<std::string>()(cached_view(machine)->myself().replica_set_id) : 0;
  CHECK_MESSAGE(winners.emplace(group + received->message->current_epoch, machine).second,
                "an epoch has two winners");
}

// In the order of BusThread::tell_shards().
void Network::tell_shards(size_t machine, Actions& actions) {
  Machine::Process& process = machines_[machine].process;
  SimulatedCopy* const copy = machines_[machine].copy.get();
  if (actions.role || actions.slot_record) process.view.reset();
  if (process.slot_migrator != nullptr) process.slot_migrator->migrations().amend(actions.slots);
  if (actions.role) {
    process.role = *actions.role;
    process.synced_ms = 0;
    if (copy != nullptr) copy->change_role(*actions.role);
    if (actions.role->drops_keys) take_new_id(machine);
    if (process.writer != nullptr) change_role_of_store(machine, *actions.role);
  }
  if (copy == nullptr) {
    if (actions.slot_record) process.slot_writes = actions.slot_record->number;
    for (const action::SetSlot& set : actions.slots) process.slots[set.slot] = set.state;
    return;
  }
  if (actions.slot_record) copy->write_slots(*actions.slot_record);
  if (!actions.slots.empty()) {
    copy->change_slots(actions.slots);
    const auto first = std::ranges::find_if(process.slots, is_owned);
    process.first_slot.reset();
    if (first != process.slots.end()) process.first_slot = first - process.slots.begin();
  }
  if (actions.roster) copy->write_roster(*actions.roster);
  if (actions.slot_record) copy->await_slots(actions.slot_record->number);
}

// A node that is reset may take a new id, under which it can return.
void Network::take_new_id(size_t machine) {
  Machine& self = machines_[machine];
  const std::string id = view(machine).myself().id;
  if (std::exchange(self.id, id) != id) self.voted_epoch = 0;
}

void Network::change_role_of_store(size_t machine, const action::SetRole& role) {
  Machine& self = machines_[machine];
  if (!role.drops_keys && role.is_master && !role.has_backups && !role.was_handed_over)
    self.copy->outdate_entries();
  self.process.writer->change_role();
}

void Network::take_answer(size_t machine, uint16_t slot, StreamPosition place) {
  Ledger& ledger = ledgers[slot];
  const uint64_t losses = ledger.losses();
  ledger.take_answer(machines_[machine].copy->log(), place);
  if (ledger.losses() != losses) say(machine, "Answered writes are lost");
}

void Network::say(size_t machine, const std::string& text) const {
  static const bool prints = std::getenv("SIMULATION_LOG") != nullptr;
  if (prints)
    std::printf("%ld #%zu %.6s %s\n", now_ms_, machine, machines_[machine].id.c_str(),
                text.c_str());
}

void Network::finish(size_t machine, const Actions& actions, const std::string& conf) {
  Machine& self = machines_[machine];
  const bool has_failed = actions.saves && self.has_broken_disk;
  if (actions.saves && !has_failed) self.disk = conf;
  if (actions.saves) step(machine, input::Saved{!has_failed, save_ms});
  if (actions.gate && !has_failed && self.copy != nullptr) self.copy->set_gate(*actions.gate);
  if (actions.serve && actions.serve->is_down && self.copy != nullptr)
    self.copy->forfeit_if_lapsed();
  if (actions.serve) self.process.serve = *actions.serve;
  if (actions.slot_export && self.process.slot_migrator != nullptr)
    self.process.slot_migrator->start(*actions.slot_export);
  if (actions.pause_writes_until_ms) {
    self.process.writes_paused_until_ms = *actions.pause_writes_until_ms;
    const bool pauses = *actions.pause_writes_until_ms != 0;
    if (pauses && self.copy != nullptr) self.copy->await_final_offset();
    if (pauses && self.copy == nullptr) step(machine, input::WritesPaused{self.offset});
  }
  for (const action::Send& send : actions.sends) {
    if (has_failed) {
      close(machine, send.link);
      step(machine, input::Closed{send.link});
    }
    transmit(machine, send);
  }
}

void Network::tick(size_t machine) {
  Machine& self = machines_[machine];
  Machine::Process& process = self.process;
  if (now_ms_ < process.tick_ms) return;
  process.tick_ms = kForever;
  if (process.is_loading) {
    step(machine, input::Tick{.is_loading = true});
    return;
  }
  if (self.copy != nullptr) {
    input::Tick info = self.copy->info();
    if (!self.settings.failover.peers.empty()) {
      info.fitness = process.fitness;
      for (const Machine& other : machines_) {
        const SilentPorts& silent = other.silent_ports;
        if (&other != &self && std::min(silent.port_ms, silent.master_port_ms) != kForever)
          info.silent_ports[other.id] = silent;
      }
    }
    if (process.slot_migrator != nullptr)
      info.migrations_active = process.slot_migrator->migrations().status().active();
    step(machine, info);
    return;
  }
  input::Tick info;
  if (process.role.is_master) {
    if (self.takes_writes && process.is_writable(now_ms_)) self.offset++;
  } else {
    const Machine* master = machine_at(process.role.master_ip, process.role.master_port);
    if (master != nullptr && !master->process.serve.refuses_replicas &&
        now_ms_ >= master->process.paused_until_ms &&
        now_ms_ >= cut_until_ms(index_of(*master), machine, Port::kClients)) {
      self.offset = master->offset;
      process.synced_ms = now_ms_;
    }
    info.link_down_ms = process.synced_ms == 0 ? kForever : now_ms_ - process.synced_ms;
  }
  info.offset = info.link_down_ms == kForever ? 0 : self.offset;
  info.has_keys = self.offset > 0;
  info.copy.slot_writes_answered = process.slot_writes;
  info.migrations_active = process.migrations_active + (process.slot_export ? 1 : 0);
  step(machine, info);
}

int64_t Network::cut_until_ms(size_t from, size_t to, Port port) const {
  const auto found = cuts_.find({from, to, port});
  return found == cuts_.end() ? 0 : found->second;
}

int64_t Network::arrival_ms(size_t from, size_t to, Port port) {
  return std::max(now_ms_, cut_until_ms(from, to, port)) + 1 + random_below(delay_ms_max);
}

Machine* Network::machine_at(const std::string& ip, uint16_t port) {
  if (port < kFirstPort || port >= kFirstPort + size()) return nullptr;
  Machine& machine = machines_[port - kFirstPort];
  return machine.is_alive() && machine.ip == ip ? &machine : nullptr;
}

void Network::connect(size_t machine, const action::Connect& wanted) {
  const LinkId link = wanted.link;
  Machine* callee = machine_at(wanted.ip, wanted.bus_port);
  if (callee == nullptr || machines_[machine].cannot_dial || callee->cannot_be_dialed)
    return at(now_ms_ + 1, machine, [=, this] { step(machine, input::Closed{link}); });
  const size_t peer = index_of(*callee);
  const LinkId peer_link = callee->process.state->new_link_id();
  const int64_t open_ms =
      std::max(arrival_ms(machine, peer, Port::kBus), arrival_ms(peer, machine, Port::kBus));
  machines_[machine].process.links[link] = {peer, peer_link, callee->life, open_ms};
  callee->process.links[peer_link] = {machine, link, machines_[machine].life, open_ms};
  const input::Accepted accepted = {peer_link, machines_[machine].ip, callee->ip};
  at(open_ms, peer, [=, this] { step(peer, accepted); });
  at(open_ms, machine, [=, this] { step(machine, input::Connected{link}); });
}

// Runs `arrive` at the other end of a link, after all that was sent before.
void Network::carry(size_t machine, LinkId link, const Arrival& arrive) {
  const auto found = machines_[machine].process.links.find(link);
  if (found == machines_[machine].process.links.end()) return;
  Machine::LinkEnd& end = found->second;
  if (end.peer_life != machines_[end.peer].life) return;
  end.last_arrival_ms = std::max(end.last_arrival_ms, arrival_ms(machine, end.peer, Port::kBus));
  at(end.last_arrival_ms, end.peer, [=] { arrive(end.peer, end.peer_link); });
}

void Network::close(size_t machine, LinkId link) {
  carry(machine, link, [this](size_t peer, LinkId peer_link) {
    machines_[peer].process.links.erase(peer_link);
    step(peer, input::Closed{peer_link});
  });
  machines_[machine].process.links.erase(link);
}

void Network::transmit(size_t machine, const action::Send& send) {
  messages++;
  BusMessage sent;
  if (send.bytes->size() == kHeaderBytes && read_message(*send.bytes, &sent) == ReadError::kNone &&
      sent.type == MessageType::kVote) {
    const uint64_t before = std::exchange(machines_[machine].voted_epoch, sent.current_epoch);
    REQUIRE_MESSAGE(before < sent.current_epoch, "a node votes twice in an epoch");
  }
  carry(machine, send.link, [this, bytes = send.bytes](size_t peer, LinkId peer_link) {
    if (machines_[peer].is_deaf) return;
    BusMessage message;
    if (read_message(*bytes, &message) != ReadError::kNone) FAIL("a message cannot be read");
    machines_[peer].deliveries +=
        step(peer, input::Received{peer_link, &message}).deliveries.size();
  });
}

}  // namespace cobnut::cluster
