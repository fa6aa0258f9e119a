#include "cluster/runtime/local_copy.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "replication/replicator.h"

namespace cobnut::cluster {
namespace {

using Fate = BackupState::Fate;

constexpr Bytes kTokensRecord = "tokens";
constexpr int64_t kCaughtUpMs = 500;
constexpr int64_t kIndeterminateAfterMs = 5000;
constexpr int64_t kProgressMsMax = 60'000;  // the same while a needed replica makes progress
// If the bus has not called info() for this long, this process was suspended. That time does not
// count as lag of its replicas.
constexpr int64_t kStoppedMs = 1000;

}  // namespace

LocalCopy::LocalCopy(Server& server, replication::Replicator& replicator, bool is_ruled)
    : server_(server), replicator_(replicator), is_ruled_(is_ruled), gate_{.is_ruled = is_ruled} {
  replicator.set_backup_hooks(*this);
}

void LocalCopy::follow_options(const Options& options) {
  const MutexLock lock(mutex_);
  fails_on_indeterminate_ = options.fail_on_indeterminate;
  server_.backups.fails_on_indeterminate.store(options.fail_on_indeterminate);
  node_timeout_ms_ = options.cluster_node_timeout;
}

// Returns the stream position up to which the log is on disk. A log that began after a full sync
// lacks the synced keys, so it counts only when its first compaction has ended.
StreamPosition LocalCopy::on_disk() const {
  const AppendOnlyLogState& aof = server_.aof;
  return aof.on.load() && aof.log->is_whole() ? aof.durable.load() : 0;
}

Trust LocalCopy::trust_to_keep() const {
  return server_.aof.gates_replies.load() ? Trust::kAll : std::max(gate_.saved, gate_.wanted);
}

// Parses the stored roster, tokens and slot record if they have changed. Returns whether there is a
// roster.
bool LocalCopy::read_records() {
  const ReplicaSetRecords& records = server_.replica_set_records;
  if (const uint64_t changes = records.changes();
      std::exchange(records_read_, changes) != changes) {
    std::optional<Roster> roster = read_roster(records.get(Roster::kRecordName));
    roster_ = roster ? std::make_shared<const Roster>(std::move(*roster)) : nullptr;
    tokens_ = records.get(kTokensRecord);
    if (std::string text = records.get(SlotRecord::kRecordName); text != slots_text_) {
      std::optional<SlotRecord> slots = read_slot_record(text);
      slots_ = slots ? std::make_shared<const SlotRecord>(std::move(*slots)) : nullptr;
      slots_text_ = std::move(text);
    }
  }
  return roster_ != nullptr;
}

// ---- all shards are held

// Marks all replies that wait for backups as in doubt. Returns the position up to which writes were
// acknowledged. REQUIRES: replies currently wait for backups.
StreamPosition LocalCopy::give_up_replies() {
  ASSERT(server_.shards.are_all_held());  // no write may follow the range in doubt (I28)
  BackupState& backups = server_.backups;
  const StreamPosition answered = backups.answered.load();
  backups.doubt_after.store(answered);
  backups.doubt_until.store(replicator_.position());
  return answered;
}

// When a master becomes a replica, its waiting replies are given up. The next master may lack those
// writes, and its data may replace these.
void LocalCopy::change_role(const action::SetRole& role) {
  MutexLock lock(mutex_);
  if (role.first_gate != 0) {
    first_gate_ = std::max(first_gate_, role.first_gate);
    gate_.is_ruled = true;  // The gate stays closed until the gate `first_gate` comes.
    gate_.epoch = 0;
  }
  if (role.is_master) return;
  term_.reset();
  peers_.clear();
  slots_position_ = 0;
  BackupState& backups = server_.backups;
  if (!backups.gates_replies.load()) return;
  const StreamPosition answered = give_up_replies();
  backups.gates_replies.store(false);
  set_fate(Fate::kWaits);
  lock.unlock();
  for (Shard* shard : server_.shards) shard->log_needs.lower(answered);
  server_.positions_moved();
}

// A reply such as ASK may depend on the slot record, so all replies wait until it is acknowledged.
void LocalCopy::write_slots(const action::WriteSlots& action, std::optional<Effects*> effects) {
  const SlotRecord& record = *action.record;
  const std::string text = record.is_empty() ? "" : write_slot_record(record);
  if (effects) {
    server_.replica_set_records.set(*effects, SlotRecord::kRecordName, text);
    return;
  }
  const StreamPosition position =
      replicator_.write_replica_set_record(SlotRecord::kRecordName, text);
  for (Shard* shard : server_.shards) shard->log_needs = AwaitedPositions::both(position);
  if (server_.aof.on.load()) server_.aof.log->sync_soon();
}

void LocalCopy::await_slots(uint64_t write) {
  const MutexLock lock(mutex_);
  slot_writes_ = write;
  slots_position_ = replicator_.position();
}

// A new master may have writes that were never acknowledged. So reads also wait until its first
// roster is acknowledged.
void LocalCopy::write_roster(const action::WriteRoster& action) {
  if (action.gives_up_writes && server_.backups.gates_replies.load()) {
    give_up_replies();
    server_.positions_moved();
  }
  const StreamPosition position = replicator_.write_replica_set_record(
      Roster::kRecordName, cluster::write_roster(*action.roster));
  if (server_.aof.on.load()) server_.aof.log->sync_soon();
  if (action.is_first) {
    for (Shard* shard : server_.shards) shard->log_needs = AwaitedPositions::both(position);
  }
  const MutexLock lock(mutex_);
  if (action.is_first || !term_)
    term_.emplace(Term{.first_position = position, .lag = Lag(monotonic_clock_ms())});
  term_->roster = action.roster;
  term_->roster_position = position;
  if (!server_.backups.gates_replies.exchange(true)) term_->lag = Lag(monotonic_clock_ms());
  replicator_.update_soon();
}

void LocalCopy::write_tokens() {
  std::string tokens;
  {
    const MutexLock lock(mutex_);
    writes_tokens_ = false;
    if (!term_ || gate_.epoch != term_->roster->version.epoch) return;
    for (const auto& [id, peer] : peers_) tokens += peer.token;
  }
  replicator_.write_replica_set_record(kTokensRecord, tokens);
}

// ---- the bus thread

void LocalCopy::set_id(const std::string& id) {
  const MutexLock lock(mutex_);
  id_ = id;
}

void LocalCopy::set_gate(const Gate& gate) {
  const MutexLock lock(mutex_);
  ASSERT_OP(gate.number, >, gate_.number);  // an old gate never opens again (I29)
  // nodes.conf must not claim more trust in the data than the node wants to keep (I30).
  ASSERT_OP(gate.saved, <=, gate.wanted);
  if (gate.number < first_gate_) return;
  if (gate.wanted > gate_.wanted && server_.aof.on.load()) {
    secured_at_ = replicator_.position();
    server_.aof.log->sync_soon();
  }
  secured_ = std::min(secured_, gate.wanted);
  gate_ = gate;
  is_ruled_.store(gate.is_ruled);
  replicator_.update_soon();
}

void LocalCopy::set_fitness(const std::map<NodeId, Fitness>& members, bool has_equal_replicas,
                            int64_t now_ms) {
  const MutexLock lock(mutex_);
  has_equal_replicas_ = has_equal_replicas;
  std::erase_if(health_, [&](const auto& entry) { return !members.contains(entry.first); });
  for (const auto& [id, fitness] : members) {
    Health& health = health_[id];
    health.is_fit = fitness == Fitness::kFit || fitness == Fitness::kStalls;
    if (fitness == Fitness::kStalls) health.stalled_ms = now_ms;
  }
}

void LocalCopy::close_gate() {
  const MutexLock lock(mutex_);
  first_gate_ = UINT64_MAX;
  gate_.epoch = 0;
}

CopyInfo LocalCopy::info(int64_t now_ms) {
  const AppendOnlyLogState& aof = server_.aof;
  const MutexLock lock(mutex_);
  const uint64_t loads = server_.replica_set_records.clears();  // first: the records are no older
  read_records();
  CopyInfo info = {
      .roster = term_ ? term_->roster : roster_,
      .offset = offset_,
      .tokens = tokens_,
      .slots = slots_,
      .loads = loads,
      .slot_writes_answered = server_.backups.is_answered(slots_position_) ? slot_writes_ : 0,
      .gate = gate_.number,
      .is_still = gate_.epoch == 0 && still_gate_ == gate_.number,
      .stalls = now_ms - updated_ms_ >= kReplicaSilenceMs};
  if (aof.on.load() && aof.log->is_whole() && !aof.lacks_keys.load()) {
    info.offered = aof.gates_replies.load() ? Trust::kAll : Trust::kBeginning;
    if (on_disk() >= secured_at_) secured_ = gate_.wanted;
  }
  info.secured = secured_;
  if (term_) {
    info.roster_position = term_->roster_position;
    info.acks = term_->acks;
  }
  const bool was_stopped = now_ms - std::exchange(reported_ms_, now_ms) > kStoppedMs;
  for (auto& [id, peer] : peers_) {
    if (was_stopped) peer.lag.excuse(now_ms - kStoppedMs);
    const int64_t late_ms = peer.lag.late_ms(now_ms);
    info.peers.push_back(
        {id, peer.is_linked, peer.is_linked && late_ms < kCaughtUpMs, late_ms, peer.behind_bytes});
  }
  return info;
}

bool LocalCopy::has_new_tokens() {
  const MutexLock lock(mutex_);
  if (!term_ || gate_.epoch == 0) return false;
  bool is_new = false;
  for (const auto& [id, peer] : peers_) is_new |= tokens_.find(peer.token) == std::string::npos;
  return is_new && !std::exchange(writes_tokens_, true);
}

// ---- the replication thread

uint64_t LocalCopy::begin_update() {
  const MutexLock lock(mutex_);
  return gate_.number;
}

void LocalCopy::end_update(uint64_t gate, std::optional<int64_t> offset, bool is_idle) {
  const MutexLock lock(mutex_);
  updated_ms_ = monotonic_clock_ms();
  offset_ = offset;
  still_gate_ = is_idle ? gate : 0;
}

bool LocalCopy::may_follow() const {
  const MutexLock lock(mutex_);
  return !gate_.is_ruled || gate_.epoch != 0;
}

void LocalCopy::begin_stream() {
  const MutexLock lock(mutex_);
  marks_.clear();
  marked_roster_.reset();
  kept_ = -1;
}

void LocalCopy::applied(int64_t offset) {
  const MutexLock lock(mutex_);
  if (!read_records() || !roster_->has_backups()) return;
  const StreamPosition position = replicator_.position();
  const std::shared_ptr<const Roster> before = std::exchange(marked_roster_, roster_);
  if (before == nullptr || before->version != roster_->version ||
      before->replica_set != roster_->replica_set) {
    roster_position_ = position;
    if (server_.aof.on.load()) server_.aof.log->sync_soon();
  }
  // The new mark covers the dropped ones. Data from another group or cluster bring its roster
  // along, and the gate may never reach that epoch.
  const uint64_t epoch = roster_->version.epoch;
  while (!marks_.empty() && (marks_.size() == kMarksMax || marks_.back().roster_epoch > epoch))
    marks_.pop_back();
  marks_.push_back({offset, position, roster_position_, epoch});
}

replication::CopyReport LocalCopy::report() {
  const MutexLock lock(mutex_);
  const bool has_log = server_.aof.on.load() && server_.aof.log->is_whole();
  const Trust trust = trust_to_keep();
  for (; !marks_.empty() && (has_log || trust == Trust::kNone); marks_.pop_front()) {
    const Mark& mark = marks_.front();
    if (mark.roster_epoch > gate_.epoch || gate_.epoch == 0 ||
        !may_acknowledge(trust, mark.position, mark.roster_position, on_disk()))
      break;
    kept_ = mark.offset;
  }
  return {id_, kept_, gate_.token};
}

void LocalCopy::Lag::note(StreamPosition has, StreamPosition end, int64_t now_ms) {
  if (has >= sample_) excuse(sampled_ms_);
  if (has >= end) excuse(now_ms);
  if (has < sample_ && sample_ != UINT64_MAX) return;
  sample_ = end;
  sampled_ms_ = now_ms;
}

// Updates the lag of one replica. A silent replica counts as late, even if it lacks nothing.
void LocalCopy::note_peer(const replication::LinkedCopy& copy, StreamPosition end, int64_t now_ms) {
  const replication::CopyReport& report = *copy.report;
  if (!is_node_id(report.node)) return;
  const NodeId id(report.node);
  Peer& peer = peers_.try_emplace(id, Peer{Lag(now_ms - kCaughtUpMs)}).first->second;
  peer.is_linked = true;
  peer.behind_bytes = copy.behind_bytes;
  peer.heard_ms = copy.heard_ms;
  peer.worked_ms = copy.worked_ms;
  peer.token = is_node_id(report.token) ? report.token : "";
  const bool counts = term_ && term_->roster->has_backups();
  const int64_t has = counts ? copy.kept : copy.applied;
  if (has < 0) return;
  peer.lag.note(static_cast<StreamPosition>(has), end, copy.heard_ms);
  if (counts) term_->acks.take(id, static_cast<StreamPosition>(has));
}

void choose_spares(std::span<replication::LinkedCopy> copies, const CopyList& list) {
  std::ranges::sort(copies, {}, [](const replication::LinkedCopy& copy) {
    return std::pair(-copy.report->kept, copy.is_spare);
  });
  size_t ahead = 0;
  for (replication::LinkedCopy& copy : copies)
    copy.is_spare = contains(list.copies, NodeId(copy.report->node)) && ahead++ >= list.backups();
}

void LocalCopy::take_reports(std::span<replication::LinkedCopy> copies) {
  const int64_t now_ms = monotonic_clock_ms();
  const StreamPosition end = replicator_.position();
  MutexLock lock(mutex_);
  for (auto& [id, peer] : peers_) peer.is_linked = false;
  for (const replication::LinkedCopy& copy : copies) note_peer(copy, end, now_ms);
  const Term* const term = term_ ? &*term_ : nullptr;
  std::erase_if(peers_, [term](const auto& entry) {
    return !entry.second.is_linked && !(term && contains(term->roster->copies(), entry.first));
  });
  for (auto& [id, peer] : peers_)
    if (!peer.is_linked) peer.behind_bytes = end - std::min(end, term->acks.of(id));
  const CopyList no_copies;
  choose_spares(copies, may_have_spares() ? term_->roster->lists[0] : no_copies);
  if (term == nullptr || !answer(end, now_ms)) return;
  lock.unlock();
  server_.positions_moved();
}

// An election prefers the newest data to replica-priority, so replicas with different priorities
// are never spares. With appendfsync always, replies wait for whichever disk is quicker.
bool LocalCopy::may_have_spares() const {
  return has_equal_replicas_ && term_ && term_->roster->lists.size() == 1 &&
         server_.backups.gates_replies.load() && !server_.aof.gates_replies.load();
}

// Advances the position up to which replies may be sent, and decides what happens to the replies
// that have waited too long. Returns true if that changes anything for a waiting reply.
bool LocalCopy::answer(StreamPosition end, int64_t now_ms) {
  BackupState& backups = server_.backups;
  Term& term = *term_;
  const Roster& roster = *term.roster;
  if (!roster.has_backups()) {
    term.acks.take(roster.master, end);
    set_fate(Fate::kWaits);
    return backups.gates_replies.exchange(false);
  }
  if (!backups.gates_replies.load()) return false;
  const StreamPosition before = backups.answered.load();
  StreamPosition answered = before;
  if (gate_.epoch == roster.version.epoch) {
    const StreamPosition disk = on_disk();
    const bool keeps_all = may_acknowledge(trust_to_keep(), end, term.roster_position, disk);
    term.acks.take(roster.master, keeps_all ? end : std::min(disk, end));
    answered = std::max(before, std::min(term.acks.answerable(roster, term.first_position),
                                         term.acks.of(roster.master)));
    DEBUG_ASSERT(answered <= end);  // only what was written can be acknowledged (I28)
    backups.answered.store(answered);
  }
  // A master without backups in its roster waits for nobody, so its replies need not pass this
  // thread.
  if (roster.lists.size() == 1 && roster.lists[0].backups() == 0 &&
      answered >= term.roster_position)
    backups.gates_replies.store(false);

  term.lag.note(answered, end, now_ms);
  const int64_t late_ms = term.lag.late_ms(now_ms);
  const bool is_stalled = backups.gates_replies.load() && late_ms >= kIndeterminateAfterMs &&
                          late_ms >= patience_ms(answered, now_ms);
  const Fate stalled =
      fails_on_indeterminate_ || gate_.epoch == 0 ? Fate::kInDoubt : Fate::kUnbacked;
  return set_fate(is_stalled ? stalled : Fate::kWaits) || answered != before;
}

// Returns how long replies may wait. With fail-on-indeterminate no, they are then sent without the
// backups. That takes at least a node timeout, so a master that is cut off has stopped serving.
int64_t LocalCopy::patience_ms(StreamPosition answered, int64_t now_ms) const {
  if (!fails_on_indeterminate_) return std::max(kIndeterminateAfterMs, node_timeout_ms_);
  for (const auto& [id, peer] : peers_) {
    const bool is_needed = peer.is_linked && term_->acks.of(id) <= answered;
    if (!is_needed) continue;
    if (now_ms - peer.worked_ms < kIndeterminateAfterMs || is_only_slow(id, peer.heard_ms, now_ms))
      return kProgressMsMax;
  }
  const NodeId& myself = term_->roster->master;
  const bool awaits_own_disk = term_->acks.of(myself) <= answered;
  return is_only_slow(myself, awaits_own_disk ? now_ms : 0, now_ms) ? kProgressMsMax
                                                                    : kIndeterminateAfterMs;
}

// Returns true if a member of a group knows of no fault of its own, and its replication has lately
// been heard or held up. Its disk or its machine is busy then.
bool LocalCopy::is_only_slow(const NodeId& id, int64_t heard_ms, int64_t now_ms) const {
  const auto member = health_.find(id);
  if (member == health_.end() || !member->second.is_fit || gate_.epoch == 0) return false;
  return now_ms - std::max(heard_ms, member->second.stalled_ms) < kIndeterminateAfterMs;
}

// Sets what happens to replies that the backups have not acknowledged. Returns whether it changed.
bool LocalCopy::set_fate(Fate fate) {
  if (server_.backups.unanswered.load() == fate) return false;
  server_.replication.lacks_backups.store(fate == Fate::kInDoubt);
  server_.write_guards.set(WriteGuard::kBackups, fate == Fate::kInDoubt);
  server_.backups.unanswered.store(fate);
  if (fate == Fate::kWaits) {
    log::info("cluster", "the synchronous replicas no longer hold up replies");
  } else {
    log::warning("cluster", "the synchronous replicas have not acknowledged changes for 5 s, so {}",
                 fate == Fate::kInDoubt ? "writes are refused"
                                        : "replies are sent without waiting for them");
  }
  return true;
}

}  // namespace cobnut::cluster
