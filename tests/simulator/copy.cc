// A simulated copy in both roles: its process, its disk, the gate, and the ends of streams.
#include "tests/simulator/network.h"

namespace cobnut::cluster {

Machine& SimulatedCopy::self() const { return network_[machine_]; }

int64_t SimulatedCopy::now_ms() const { return network_.now_ms(); }

const Change& SimulatedCopy::newest() const {
  static const Change nothing = {.records = std::make_shared<const SimulatedRecords>(),
                                 .outbox = std::make_shared<const SimulatedOutbox>()};
  return log_.empty() ? nothing : log_.back();
}

std::vector<uint16_t> SimulatedCopy::slots_with_keys() const {
  std::vector<uint16_t> slots;
  for (size_t key = 0; key < kSimulatedKeys; key++) {
    if (newest().keys[key] != 0 && (slots.empty() || slots.back() != slot_of_key(key)))
      slots.push_back(slot_of_key(key));
  }
  return slots;
}

const SimulatedEntry* SimulatedCopy::entry_of(size_t key) const {
  const auto found = newest().outbox->find(key);
  return found == newest().outbox->end() ? nullptr : &found->second;
}

bool SimulatedCopy::has_entries(const SlotSet& slots) const {
  return std::ranges::any_of(*newest().outbox,
                             [&](const auto& keyed) { return slots[slot_of_key(keyed.first)]; });
}

// ---- the process

void SimulatedCopy::start(bool is_ruled) {
  run_.gate.is_ruled = is_ruled;
  if (is_snapshot_ || durability_ == Durability::kNoLog) outdate_entries();
  network_.at(now_ms() + 1, machine_, [this] { beat(); });
}

void SimulatedCopy::end(Death death) {
  break_streams();
  run_ = {};
  if (death == Death::kWipedData) {
    log_.clear();
  } else if (death == Death::kOldLog) {
    log_ = snapshot_;
    is_snapshot_ = true;
  } else if (death == Death::kCrash && !log_counts_) {
    log_ = stored_;
  } else if (death == Death::kCrash) {
    log_.resize(on_disk_ + network_.random_below(log_.size() - on_disk_ + 1));
  }
  // A checkpoint says where data are in the stream. A master writes one only now and then.
  const bool is_own = newest().roster == nullptr || newest().roster->master == NodeId(self().id);
  if (death != Death::kShutdown)
    has_history_ = !log_.empty() && (!is_own || network_.random_below(2) == 0);
  on_disk_ = log_.size();
  log_counts_ = durability_ != Durability::kNoLog;
  stored_ = log_counts_ ? Changes() : log_;
}

void SimulatedCopy::beat() {
  constexpr int64_t kSyncMs = 1000;
  const int64_t beat_ms = self().takes_writes ? 40 : 300;
  network_.at(now_ms() + 1 + network_.random_below(beat_ms), machine_, [this] { beat(); });
  if (now_ms() - run_.synced_ms >= kSyncMs) sync_soon();
  if (self().process.role.is_master) write();
  look();
}

void SimulatedCopy::look() {
  if (!self().process.role.is_master) return follow();
  send_changes();
  count_acknowledgements();
  answer();
}

// ---- the disk

// The first compaction of a new log takes longer than a sync.
void SimulatedCopy::sync_soon() {
  constexpr int64_t kCycleMs = 300;
  if (durability_ == Durability::kNoLog || run_.loads || std::exchange(run_.syncs, true)) return;
  run_.synced_ms = now_ms();
  const int64_t done_ms = std::max(now_ms(), self().process.disk_hangs_until_ms) +
                          network_.save_ms + (log_counts_ ? 0 : kCycleMs);
  network_.at(done_ms, machine_, [this, position = log_.size(), full_syncs = full_syncs_] {
    run_.syncs = false;
    if (full_syncs == full_syncs_) {
      on_disk_ = position;
      log_counts_ = true;
    }
    const StreamPosition needed =
        durability_ == Durability::kAlways ? log_.size() : newest().roster_position;
    if (!log_counts_ ||
        on_disk_ < std::max(needed, std::min<StreamPosition>(run_.secured_at, log_.size())))
      sync_soon();
    look();
  });
}

Trust SimulatedCopy::trust_to_keep() const {
  if (durability_ == Durability::kAlways && log_counts_) return Trust::kAll;
  return std::max(run_.gate.saved, run_.gate.wanted);
}

void SimulatedCopy::take_snapshot(const std::string& replica_set) {
  if (!log_counts_) return;
  snapshot_ = log_;
  snapshot_replica_set_ = replica_set;
}

void SimulatedCopy::unmark_snapshot() {
  on_disk_ = log_.size();
  is_snapshot_ = false;
}

// ---- the bus

// The disk has this before nodes.conf names the new replica set. Half of the nodes keep their group
// records, as the data of a node that has lost its nodes.conf do.
void SimulatedCopy::drop_replica_set_data() {
  run_.unapplied.clear();  // a server ends its load first
  drop_keys(~SlotSet());
  const Change nothing = {.records = std::make_shared<const SimulatedRecords>(),
                          .outbox = std::make_shared<const SimulatedOutbox>()};
  Change& change = append();
  if (self().settings.keeps(Safeguard::kOutboxEnds)) change.outbox = nothing.outbox;
  if (network_.random_below(2) == 0) {
    change.records = nothing.records;
    change.roster = nullptr;
    change.roster_position = 0;
    run_.term.reset();
    run_.holds = false;
  }
  on_disk_ = log_.size();
  if (!log_counts_) stored_ = log_;
}

void SimulatedCopy::change_role(const action::SetRole& role) {
  if (role.first_gate != 0) {
    run_.first_gate = std::max(run_.first_gate, role.first_gate);
    run_.gate.epoch = 0;
  }
  break_streams();
  run_.link_up_ms.reset();
  run_.retry_ms = 0;
  role_epoch_++;
  if (role.drops_keys) drop_keys(~SlotSet());
  if ((role.drops_keys || role.changes_replica_set) && network_.database != nullptr) {
    drop_replica_set_data();
    has_history_ = role.is_master;
  }
  if (role.is_master) return;
  run_.term.reset();
  run_.peers.clear();
  run_.waiting.clear();
  run_.holds = run_.owes_final_offset = false;
  run_.answered = run_.all_need = run_.slots_position = 0;
  run_.slot_needs.clear();
}

void SimulatedCopy::set_gate(const Gate& gate) {
  if (gate.number < run_.first_gate) return;
  if (gate.wanted > run_.gate.wanted) {
    run_.secured_at = log_.size();
    sync_soon();
  }
  run_.secured = std::min(run_.secured, gate.wanted);
  run_.gate = gate;
  look();
}

input::Tick SimulatedCopy::info() {
  input::Tick tick = {.has_keys = newest().has_keys(),
                      .replaces_keys = run_.loads,
                      .syncs = run_.receives || run_.loads};
  CopyInfo& info = tick.copy;
  if (has_history_) info.offset = log_.size();
  if (self().process.role.is_master) {
    tick.offset = info.offset.value_or(0);
    write_tokens();
    tell_of_peers(info);
    tick.replicas_heard = std::ranges::count_if(run_.streams, [this](const StreamPtr& stream) {
      return now_ms() - stream->heard_ms < kReplicaSilenceMs;
    });
  } else {
    if (run_.is_streaming) run_.link_up_ms = now_ms();
    tick.offset = run_.link_up_ms ? log_.size() : 0;
    tick.link_down_ms = run_.link_up_ms ? now_ms() - *run_.link_up_ms : kForever;
  }
  info.roster = newest().roster;
  info.tokens = newest().records->tokens;
  info.slots = newest().records->slots;
  info.loads = full_syncs_;
  info.slot_writes_answered = is_answered(run_.slots_position) ? run_.slot_writes : 0;
  info.gate = run_.gate.number;
  info.is_still = run_.gate.epoch == 0 && !run_.loads;
  if (log_counts_) {
    info.offered = durability_ == Durability::kAlways ? Trust::kAll : Trust::kBeginning;
    if (on_disk_ >= run_.secured_at) run_.secured = run_.gate.wanted;
  }
  info.secured = run_.secured;
  return tick;
}

// ---- streams

bool SimulatedCopy::is_at_end_of(const StreamPtr& stream) const {
  return run_.stream == stream || std::ranges::count(run_.streams, stream) != 0;
}

// Runs `arrive` at the other end, after all that was sent before.
void SimulatedCopy::carry(const StreamPtr& stream, std::function<void(SimulatedCopy&)> arrive) {
  const bool is_master = stream->master == machine_;
  const size_t peer = is_master ? stream->replica : stream->master;
  if (network_[peer].life != (is_master ? stream->replica_life : stream->master_life)) return;
  int64_t& arrival_ms = is_master ? stream->to_replica_ms : stream->to_master_ms;
  arrival_ms = std::max(arrival_ms, network_.arrival_ms(machine_, peer, Port::kClients));
  network_.at(arrival_ms, peer,
              [&other = *network_[peer].copy, stream, arrive = std::move(arrive)] {
                if (other.is_at_end_of(stream)) arrive(other);
              });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the caller's pointer is removed here
void SimulatedCopy::close(StreamPtr stream) {
  constexpr int64_t kRetryMs = 100;
  carry(stream, [stream](SimulatedCopy& other) { other.close(stream); });
  if (std::erase(run_.streams, stream) != 0) {
    const auto peer = run_.peers.find(NodeId(network_[stream->replica].id));
    if (peer != run_.peers.end()) peer->second.is_linked = false;
    return;
  }
  run_.stream = nullptr;
  run_.is_streaming = run_.receives = false;
  run_.retry_ms = now_ms() + kRetryMs;
}

void SimulatedCopy::break_streams() {
  if (run_.stream != nullptr) close(run_.stream);
  while (!run_.streams.empty()) close(run_.streams.back());
}

}  // namespace cobnut::cluster
