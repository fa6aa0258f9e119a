// A simulated copy as a master.
#include "tests/simulator/network.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kPeerCaughtUpMs = 500, kProcessStoppedMs = 1000;  // as in LocalCopy

}  // namespace

// ---- changes

Change& SimulatedCopy::append() {
  log_.push_back(Change(newest()));
  log_.back().number = ++network_.changes_;
  log_.back().written_ms = now_ms();
  has_history_ = true;
  if (durability_ == Durability::kAlways) sync_soon();
  if (!std::exchange(run_.looks_soon, true)) {
    network_.at(now_ms() + network_.random_below(2), machine_, [this] {
      run_.looks_soon = false;
      look();
    });
  }
  return log_.back();
}

// The client writes to the first slot of this master.
void SimulatedCopy::write() {
  constexpr size_t kPipelineMax = 20;
  const Machine::Process& process = self().process;
  if (!self().takes_writes || !process.first_slot || !process.is_writable(now_ms()) ||
      run_.waiting.size() == kPipelineMax)
    return;
  append().has_plain_writes = true;
  reply_after_all([this, slot = *process.first_slot, position = log_.size()] {
    network_.take_answer(machine_, slot, position);
  });
}

void SimulatedCopy::set_key(size_t key, Value value) {
  append().keys[key] = value;
  run_.slot_needs[slot_of_key(key)] = log_.size();
}

void SimulatedCopy::drop_keys(const SlotSet& slots) {
  for (size_t key = 0; key < kSimulatedKeys; key++)
    if (slots[slot_of_key(key)] && newest().keys[key] != 0) set_key(key, 0);
}

void SimulatedCopy::write_row(size_t key, Value value) {
  set_key(key, value);
  Change& change = log_.back();
  auto outbox = std::make_shared<SimulatedOutbox>(*change.outbox);
  (*outbox)[key] = {value, change.number};
  change.outbox = std::move(outbox);
}

void SimulatedCopy::remove_entry(size_t key) {
  auto outbox = std::make_shared<SimulatedOutbox>(*newest().outbox);
  outbox->erase(key);
  append().outbox = std::move(outbox);
}

void SimulatedCopy::set_aside(const std::function<bool(size_t, const SimulatedEntry&)>& is_meant) {
  SimulatedOutbox outbox = *newest().outbox;
  for (auto& [key, entry] : outbox)
    entry.is_aside |= !is_written_through(key) && is_meant(key, entry);
  if (outbox != *newest().outbox)
    append().outbox = std::make_shared<const SimulatedOutbox>(std::move(outbox));
}

void SimulatedCopy::change_records(const std::function<void(SimulatedRecords&)>& change) {
  auto records = std::make_shared<SimulatedRecords>(*newest().records);
  change(*records);
  append().records = std::move(records);
  run_.all_need = log_.size();
}

// As cluster/key_migration/slot_control.h does. The keys of a slot that was migrating stay.
void SimulatedCopy::change_slots(std::span<const action::SetSlot> changes) {
  Machine::Process& process = self().process;
  SlotSet dropped;
  for (const action::SetSlot& change : changes) {
    const SlotState before = std::exchange(process.slots[change.slot], change.state);
    if (is_owned(before) && !is_owned(change.state)) forfeit_if_lapsed();
    const bool keeps = is_owned(change.state) || change.state == SlotState::kImporting ||
                       before == SlotState::kMigrating;
    if (change.drops_keys && !keeps) dropped.set(change.slot);
  }
  if (!process.role.is_master) return;
  drop_keys(dropped);
  if (std::ranges::none_of(changes, &action::SetSlot::drops_keys)) return;
  set_aside([&](size_t key, const SimulatedEntry&) {
    return process.slots[slot_of_key(key)] == SlotState::kElsewhere;
  });
}

void SimulatedCopy::write_slots(const action::WriteSlots& action) {
  change_records([&](SimulatedRecords& records) {
    records.slots = action.record->is_empty() ? nullptr : action.record;
  });
  sync_soon();
}

void SimulatedCopy::await_slots(uint64_t write) {
  run_.slot_writes = write;
  run_.slots_position = log_.size();
}

void SimulatedCopy::write_roster(const action::WriteRoster& action) {
  if (action.gives_up_writes && run_.holds) run_.waiting.clear();
  Change& change = append();
  change.roster = action.roster;
  change.roster_position = log_.size();
  sync_soon();
  if (action.is_first || !run_.term) run_.term = Term{log_.size()};
  if (action.is_first) run_.all_need = log_.size();
  run_.holds = true;
}

void SimulatedCopy::write_tokens() {
  if (!run_.term || run_.gate.epoch != newest().roster->version.epoch) return;
  std::string tokens;
  bool has_new = false;
  for (const auto& [id, peer] : run_.peers) {
    tokens += peer.token;
    has_new |= newest().records->tokens.find(peer.token) == std::string::npos;
  }
  if (has_new) change_records([&](SimulatedRecords& records) { records.tokens = tokens; });
}

// ---- replicas

// `has`: how many changes the replica has; 0 if it knows no history.
void SimulatedCopy::accept(const StreamPtr& stream, StreamPosition has, uint64_t last_number) {
  run_.streams.push_back(stream);
  if (!self().process.role.is_master || self().process.serve.refuses_replicas) return close(stream);
  has_history_ = true;
  if (has > 0 && has <= log_.size() && log_[has - 1].number == last_number) {
    stream->sent = has;
  } else {
    carry(stream, [](SimulatedCopy& replica) { replica.run_.receives = true; });
    stream->to_replica_ms += network_.random_below(network_.snapshot_ms_max);
    stream->sent = sendable();
    carry(stream, [snapshot = Changes(log_.begin(), log_.begin() + stream->sent)](
                      SimulatedCopy& replica) { replica.load(snapshot); });
  }
  const StreamPosition end = std::max(stream->sent, sendable());
  carry(stream, [changes = Changes(log_.begin() + stream->sent, log_.begin() + end)](
                    SimulatedCopy& replica) { replica.apply(changes); });
  stream->sent = end;
}

void SimulatedCopy::send_changes() {
  for (const StreamPtr& stream : run_.streams) {
    if (stream->sent >= sendable()) continue;
    carry(stream, [changes = Changes(log_.begin() + stream->sent, log_.begin() + sendable())](
                      SimulatedCopy& replica) { replica.apply(changes); });
    stream->sent = sendable();
  }
}

void SimulatedCopy::take_report(size_t replica, const Report& report) {
  const NodeId id(network_[replica].id);
  Peer& peer = run_.peers.try_emplace(id, Peer{now_ms() - kPeerCaughtUpMs}).first->second;
  peer.is_linked = true;
  peer.token = report.token;
  const bool counts = run_.term && newest().roster->has_backups();
  const std::optional<StreamPosition> has = counts ? report.kept : report.applied;
  if (!has) return;
  peer.had_all_ms =
      std::max(peer.had_all_ms, *has == log_.size() ? now_ms() : log_.at(*has).written_ms);
  if (counts) run_.term->acks.take(id, *has);
  look();
}

void SimulatedCopy::tell_of_peers(CopyInfo& info) {
  std::erase_if(run_.peers, [this](const auto& entry) {
    return !entry.second.is_linked &&
           !(run_.term && contains(newest().roster->copies(), entry.first));
  });
  const bool was_stopped = now_ms() - std::exchange(run_.asked_ms, now_ms()) > kProcessStoppedMs;
  for (auto& [id, peer] : run_.peers) {
    if (was_stopped) peer.had_all_ms = std::max(peer.had_all_ms, now_ms() - kProcessStoppedMs);
    const int64_t late_ms = now_ms() - peer.had_all_ms;
    info.peers.push_back(
        {id, peer.is_linked, peer.is_linked && late_ms < kPeerCaughtUpMs, late_ms});
  }
  if (!run_.term) return;
  info.roster_position = newest().roster_position;
  info.acks = run_.term->acks;
}

// ---- replies

void SimulatedCopy::count_acknowledgements() {
  if (!run_.term) return;
  Acknowledgements& acks = run_.term->acks;
  const Roster& roster = *newest().roster;
  const StreamPosition end = log_.size(), roster_position = newest().roster_position;
  if (!roster.has_backups()) {
    acks.take(roster.master, end);
    run_.holds = false;
  }
  if (!run_.holds) return;
  if (run_.gate.epoch == roster.version.epoch) {
    acks.take(roster.master,
              may_acknowledge(trust_to_keep(), end, roster_position, on_disk()) ? end : on_disk());
    const StreamPosition reach = acks.answerable(roster, run_.term->first_position);
    run_.answered = std::max(run_.answered, std::min(reach, acks.of(roster.master)));
  }
  if (roster.lists.size() == 1 && roster.lists[0].backups() == 0 &&
      run_.answered >= roster_position)
    run_.holds = false;
}

StreamPosition SimulatedCopy::answerable() const {
  return std::min(run_.holds ? run_.answered : log_.size(), sendable());
}

void SimulatedCopy::reply(uint16_t slot, std::function<void()> leave) {
  await(needs_of(slot), std::move(leave));
}

void SimulatedCopy::await(StreamPosition position, std::function<void()> leave) {
  if (is_answered(position) && now_ms() < self().process.serve.until_ms) return leave();
  run_.waiting.emplace_back(position, std::move(leave));
}

// Replies that wait for the lease will never leave.
void SimulatedCopy::forfeit_if_lapsed() {
  if (now_ms() >= self().process.serve.until_ms) run_.waiting.clear();
}

// In a cluster the offset comes with the next beat, which leaves faults more time to strike.
void SimulatedCopy::await_final_offset() {
  run_.owes_final_offset = true;
  if (!self().settings.failover.peers.empty())
    network_.at(now_ms() + 1, machine_, [this] { look(); });
}

void SimulatedCopy::answer() {
  for (auto& [position, leave] : std::exchange(run_.waiting, {})) await(position, std::move(leave));
  const bool is_final = !run_.holds || run_.answered == log_.size();
  if (is_final && std::exchange(run_.owes_final_offset, false))
    network_.step(machine_, input::WritesPaused{log_.size()});
}

}  // namespace cobnut::cluster
