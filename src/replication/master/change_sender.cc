#include "replication/master/change_sender.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "command_api/table.h"
#include "config/option_table.h"
#include "executor/locks/shard_guard.h"
#include "persist/aof/files/log_format.h"
#include "persist/queue_limits.h"
#include "rdb/origin.h"

namespace cobnut::replication {
namespace {

constexpr size_t kMarksMax = 4096;
constexpr int kSpareSendsMax = 16;
// What a borrower takes on. Each replica costs it a system call of about 10 us.
constexpr size_t kLightReplicasMax = 3;
// Commands are at most so many times as long as their records. They must fit into the last block of
// the backlog.
constexpr uint64_t kGrowthMax = 8;
constexpr uint64_t kAckRequestBytes = 37;  // REPLCONF GETACK * in RESP

uint64_t role_epoch_of(const Server& server) { return server.replication.role_epoch.load(); }

}  // namespace

ChangeSender::ChangeSender(const Parts& parts, std::function<void()> on_news)
    : parts_(parts),
      on_news_(std::move(on_news)),
      reader_(parts.feed.stream(), parts.inline_sender, PauseReason::kReplicasBehind),
      backlog_(Backlog::Limits(), 0, "."),
      converter_(backlog_, Renames::of(command_table()), &parts_.server.side_data),
      replicas_(parts.loop, *this, backlog_, Renames::of(command_table())) {}

void ChangeSender::adopt(const ConnectedSocket& socket, const ReplicaPeer& peer,
                         const std::vector<std::string>& request) {
  {
    const OptionsReadGuard reads(parts_.server.options, PublishedOptions::Other::kReplication);
    replicas_.set_field_ttl_patterns(
        split_words(parts_.server.options.current().repl_field_ttl_replicas));
    replicas_.set_xnack_patterns(split_words(parts_.server.options.current().repl_xnack_replicas));
  }
  replicas_.adopt(socket, peer, request);
}

void ChangeSender::set_limits(const Options& options) {
  const Server& server = parts_.server;
  backlog_.set_limits(Backlog::Limits::of(options, server.budget.used(), server.machine_bytes));
  queue_bytes_ = QueueLimits::of(options.maxmemory, server.machine_bytes).queue_bytes;
  reader_.set_waiting_max(queue_bytes_);
}

// ---- the stream of a master

// The log's thread and the compactor append frames without a shard. So the position is read only
// when the reader gets all that follows it.
void ChangeSender::turn_on() {
  DEBUG_ASSERT(parts_.server.shards.are_all_held());  // E2
  if (is_on_.load()) return;
  parts_.feed.add_reader(reader_);
  began_at_.store(parts_.feed.appended());
  is_on_.store(true);
}

void ChangeSender::keep_on() {
  turn_on();
  stays_on_.store(true);
}

// The stream may still be on from before, and has what this server has done as a replica.
void ChangeSender::begin_leading() {
  stays_on_.store(false);
  turn_on();
  began_at_.store(parts_.feed.appended());
}

void ChangeSender::read_changes() {
  if (!converts_) return;
  const uint64_t before = backlog_.end(), memory_before = backlog_.memory();
  const uint64_t position_before = position_;
  const std::vector<aof::Chunk> chunks = reader_.take();
  close_killed();  // they get no change that was made after CLIENT KILL
  convert_all(chunks);
  if (request_acks(before)) replicas_.set_spares({});
  const bool owes_send = std::exchange(owes_send_, false) || replicas_.is_any_gathering();
  if (show_durable() || backlog_.end() != before || owes_send)
    replicas_.send_due(monotonic_clock_us());
  if (!chunks.empty()) {
    const int64_t now_us = monotonic_clock_us();
    traffic_.note_send(position_ - position_before, now_us, now_us);  // no loop has lost time
    acks_.note_send();
  }
  if (backlog_.memory() != memory_before) on_news_();
}

bool ChangeSender::may_lend() const {
  return converts_ && counts_ && !syncing_ && !ack_requests_.is_scheduled() &&
         replicas_.links().size() <= kLightReplicasMax && replicas_.are_caught_up();
}

bool ChangeSender::is_traffic_light() const {
  const uint64_t bytes = reader_.waiting();
  return traffic_.is_light(bytes, monotonic_clock_us()) &&
         backlog_.room() >= kGrowthMax * bytes + kAckRequestBytes;
}

bool ChangeSender::try_read_changes() {
  const uint64_t before = backlog_.end(), position_before = position_;
  const int64_t began_us = monotonic_clock_us();
  convert_all(reader_.take());
  if (request_acks(before)) replicas_.set_spares({});
  show_durable();
  const auto is_killed = [](const auto& entry) { return entry.second->is_killed(); };
  owes_send_ = std::ranges::any_of(listed_, is_killed) || !replicas_.try_send(began_us);
  traffic_.note_send(position_ - position_before, began_us, monotonic_clock_us());
  return acks_.note_send() && !owes_send_;
}

void ChangeSender::convert_all(const std::vector<aof::Chunk>& chunks) {
  if (is_on_.load()) position_ = std::max(position_, began_at_.load());
  if (!chunks.empty()) note_overlap();
  for (const aof::Chunk& chunk : chunks) convert(chunk);
  begin_sync_if_due(position_);
  if (chunks.empty()) return;
  reader_.release(chunks.back().end);
  parts_.feed.end_pause(reader_);
  note_mark();
}

// A single client waits less if both replicas race for its write. So there are spares only while
// writes overlap: a send begins before the last one is acknowledged.
void ChangeSender::note_overlap() {
  const bool overlaps = parts_.server.backups.answered.load() < position_;
  spare_sends_ = overlaps ? kSpareSendsMax : std::max(spare_sends_ - 1, 0);
}

void ChangeSender::set_spares(std::span<const LinkedCopy> copies) {
  replicas_.set_spares(spare_sends_ > 0 ? copies : copies.first(0));
}

// Returns true if it has added a request. A client may then wait for any replica.
bool ChangeSender::request_acks(uint64_t offset_before) {
  if (!ack_requests_.take(position_, backlog_.end() != offset_before) || !counts_) return false;
  converter_.add_of_link({"REPLCONF", "GETACK", "*"});
  return true;
}

// If there are too many marks, every other one goes. So the old ones are still there for a replica
// that is behind, only farther apart.
void ChangeSender::note_mark() {
  DEBUG_ASSERT(marks_.empty() || marks_.back().position <= position_);  // S3
  if (marks_.size() == kMarksMax) {
    size_t kept = 0;
    for (size_t i = 1; i < marks_.size(); i += 2) marks_[kept++] = marks_[i];
    marks_.resize(kept);
  }
  marks_.push_back({position_, backlog_.end()});
}

// With appendfsync always, replicas get only what is on disk here. So none of them has a change
// that this server loses in a crash. Returns whether they may read more than before.
bool ChangeSender::show_durable() {
  const AppendOnlyLogState& aof = parts_.server.aof;
  uint64_t until = UINT64_MAX;
  if (converts_ && aof.must_wait(position_)) {
    const auto after = std::ranges::upper_bound(marks_, aof.durable.load(), {}, &Mark::position);
    until = after == marks_.begin() ? 0 : std::prev(after)->offset;
  }
  backlog_.set_read_limit(until);
  return until > std::exchange(shown_, until);
}

void ChangeSender::convert(aof::Chunk chunk) {
  aof::StreamFrame frame;
  while (take_frame(&chunk, &frame)) {
    if (frame.end <= began_at_.load()) continue;
    begin_sync_if_due(position_);
    const bool has_changes = !(frame.flags & aof::FrameHeader::kCompactor);
    if (counts_ && has_changes) converter_.convert(frame.records);
    position_ = frame.end;
  }
}

void ChangeSender::send(std::span<const Bytes> argv) {
  if (!converts_ || !counts_) return;
  read_changes();
  converter_.add(argv);
  replicas_.send();
}

// Replicas have everything up to the last mark that they have acknowledged.
int64_t ChangeSender::position_of(uint64_t offset) const {
  const auto after = std::ranges::upper_bound(marks_, offset, {}, &Mark::offset);
  return after == marks_.begin() ? -1 : static_cast<int64_t>(std::prev(after)->position);
}

// ---- snapshots

void ChangeSender::request_snapshot(const SyncSnapshot::Request& order) {
  if (stops_ || !parts_.saver.has_turn_for_snapshot()) return replicas_.begin_sync(nullptr);
  syncing_ = true;
  const std::shared_future<AuxFields> fields = trailing_fields_.emplace().get_future();
  SyncSnapshot::Request whole = order;
  if (order.with_keys && order.with_functions)  // nobody can go on from a part of the data
    whole.trailing_fields = [fields] { return fields.get(); };
  whole.on_change = [this] {
    if (is_nudged_.exchange(true)) return;
    parts_.mailbox.post_call([this] {
      is_nudged_.store(false);
      replicas_.send();
    });
  };
  post_with_all_shards(parts_.server, [this, whole, role_epoch = role_epoch_of(parts_.server)] {
    begin_snapshot(whole, role_epoch);
  });
}

void ChangeSender::stop_syncs() {
  stops_ = true;
  set_trailing_fields({});
  drop_begun();
}

// Only the first call for a snapshot counts.
void ChangeSender::set_trailing_fields(AuxFields fields) {
  if (auto promise = std::exchange(trailing_fields_, std::nullopt))
    promise->set_value(std::move(fields));
}

// On a loop that holds all shards. What is appended to the stream later comes after the snapshot.
void ChangeSender::begin_snapshot(const SyncSnapshot::Request& order, uint64_t role_epoch) {
  ASSERT(parts_.server.shards.are_all_held());  // E2
  const bool is_replica = parts_.server.replication.is_replica.load();
  const bool holds =
      role_epoch == role_epoch_of(parts_.server) && !parts_.server.lifecycle.is_replacing();
  if (holds && !is_replica) turn_on();
  begun_ = {holds ? parts_.saver.begin_snapshot(order) : nullptr,
            is_replica ? static_cast<uint64_t>(parts_.applier.offset()) : parts_.feed.appended(),
            role_epoch, is_replica ? parts_.applier.database() : 0};
  is_begun_.store(true);
  parts_.mailbox.post_call([this] {
    if (!converts_) begin_sync_if_due(backlog_.end());
  });
}

// What needs no shard may take the stream past the snapshot's position before `is_begun_` is set.
// The role may also have changed meanwhile. In both cases the replicas ask for another snapshot.
void ChangeSender::begin_sync_if_due(uint64_t position) {
  if (!is_begun_.load()) return;
  if (position > begun_.position || begun_.role_epoch != role_epoch_of(parts_.server))
    begun_.snapshot = nullptr;
  if (begun_.snapshot == nullptr || position == begun_.position) begin_sync();
}

void ChangeSender::begin_sync() {
  is_begun_.store(false);
  syncing_ = false;
  StartedSnapshot begun = std::exchange(begun_, {});
  if (begun.snapshot != nullptr) counts_ = true;
  note_mark();
  converter_.forget_database();
  set_trailing_fields(rdb::Origin{replicas_.history().id, offset(), begun.db}.aux_fields());
  replicas_.begin_sync(std::move(begun.snapshot));
}

// ---- roles

void ChangeSender::lead(bool counted) {
  converts_ = true;
  counts_ = counted;
  if (!counted && is_on_.load()) end_stream();
  converter_.forget_database();
  marks_.clear();
  read_changes();
  note_mark();
}

void ChangeSender::follow() {
  replicas_.set_spares({});
  read_changes();
  converts_ = false;
  show_durable();  // a replica holds nothing back
  drop_begun();
  if (is_on_.load()) end_stream();
}

void ChangeSender::drop_begun() {
  if (!is_begun_.load()) return;
  begun_.snapshot = nullptr;
  begin_sync();
}

void ChangeSender::restart(int64_t offset) {
  replicas_.close_all("this server's data has been replaced");
  drop_begun();  // a snapshot of the old ones
  backlog_.restart(static_cast<uint64_t>(offset));
  counts_ = true;
}

void ChangeSender::pass_on(Bytes bytes, int64_t end) {
  const auto begins_at = static_cast<uint64_t>(end) - bytes.size();
  if (begins_at != backlog_.end()) return;  // The bytes belong to a history that has ended.
  if (is_begun_.load() && begun_.position > begins_at &&
      begun_.position < static_cast<uint64_t>(end)) {
    const size_t before = begun_.position - begins_at;
    backlog_.append(bytes.substr(0, before));
    bytes.remove_prefix(before);
    begin_sync_if_due(backlog_.end());
  }
  backlog_.append(bytes);
  begin_sync_if_due(backlog_.end());
  replicas_.send();
}

// ---- CLIENT LIST and CLIENT KILL

void ChangeSender::on_replicas_changed() {
  list_replicas();
  on_news_();
}

void ChangeSender::list_replicas() {
  std::map<const ReplicaLink*, std::unique_ptr<ListedPeer>> listed;
  for (const auto& link : replicas_.links()) {
    std::unique_ptr<ListedPeer>& entry = listed[link.get()];
    entry = std::move(listed_[link.get()]);
    if (entry != nullptr) continue;
    entry =
        std::make_unique<ListedPeer>(parts_.server.clients, ClientInfo::Peer::kReplica, link->fd());
    entry->belongs_to(parts_.server.users, link->peer().user);
  }
  listed_ = std::move(listed);
  show_activity();
}

void ChangeSender::show_activity() {
  for (const auto& link : replicas_.links()) {
    if (link->is_closing()) continue;
    ListedPeer& entry = *listed_.at(link.get());
    entry.show_activity(link->heard_ms());
    entry.show_command(link->last_command());
  }
}

void ChangeSender::close_killed() {
  for (const auto& link : replicas_.links()) {
    if (!link->is_closing() && listed_.at(link.get())->is_killed()) link->close("CLIENT KILL");
  }
}

// ---- ten times a second

void ChangeSender::tick(const Options& options, int64_t now_ms) {
  set_limits(options);
  backlog_.tick(now_ms);
  if (replicas_.is_empty() || pinged_ms_ == 0) pinged_ms_ = now_ms;
  // Without PINGs the replicas can come to the same offset, and stay at that of the last save.
  const bool is_paused = parts_.server.pauses.has(PauseReason::kFailover) ||
                         parts_.server.lifecycle.phase() == Phase::kLastSave;
  if (converts_ && !is_paused && !replicas_.is_empty() &&
      now_ms - pinged_ms_ >= options.repl_ping_replica_period * 1000) {
    pinged_ms_ = now_ms;
    if (!parts_.server.pauses.has(PauseReason::kClusterFailover)) converter_.add_of_link({"PING"});
    replicas_.send();
  }
  show_activity();
  close_killed();
  // Below this the AOF soon has too little room.
  replicas_.tick(options.repl_timeout * 1000, 2 * options.min_free_disk);
  end_if_unused(options, now_ms);
}

void ChangeSender::end_if_unused(const Options& options, int64_t now_ms) {
  if (!replicas_.is_empty() || syncing_ || used_ms_ == 0) used_ms_ = now_ms;
  const bool is_over =
      options.repl_backlog_ttl > 0 && now_ms - used_ms_ >= options.repl_backlog_ttl * 1000;
  if (!converts_ || !counts_ || !is_over || stays_on_.load()) return;
  log::info("replication", "Replication backlog freed after {} seconds without connected replicas.",
            options.repl_backlog_ttl);
  counts_ = false;
  backlog_.restart(backlog_.end());
  end_stream();
}

// A replica that comes meanwhile asks for all shards after this job, and turns the stream on again.
void ChangeSender::end_stream() {
  post_with_all_shards(parts_.server, [this, role_epoch = role_epoch_of(parts_.server)] {
    if (role_epoch != role_epoch_of(parts_.server)) return;  // the server may be a master once more
    if (!parts_.server.replication.is_replica.load() && stays_on_.load()) return;
    if (is_on_.exchange(false)) parts_.feed.remove_reader(reader_);
  });
}

void ChangeSender::tell(ReplicationStats& stats) const {
  stats.replicas.clear();
  for (const auto& link : replicas_.links()) {
    using State = ReplicaLink::State;
    const std::optional<uint64_t> acknowledged = link->acknowledged();
    stats.replicas.push_back(
        {.address = link->address(),
         .port = link->peer().port,
         .state = link->awaits_keys()                 ? ReplicaState::kWaits
                  : link->state() == State::kReceives ? ReplicaState::kReceives
                                                      : ReplicaState::kOnline,
         .offset = acknowledged ? static_cast<int64_t>(*acknowledged) : -1,
         .silent_ms = link->silent_ms(),
         .position = acknowledged ? position_of(*acknowledged) : -1,
         .position_on_disk = link->on_disk() == 0 ? -1 : position_of(link->on_disk()),
         .client = listed_.at(link.get())->info(),
         .is_cobnut = link->peer().kind == ReplicaPeer::Kind::kCobnut,
         .node_id = link->peer().node_id});
  }
  stats.backlog_begin = static_cast<int64_t>(backlog_.begin()) + 1;
  stats.backlog_bytes = counts_ ? static_cast<int64_t>(backlog_.end() - backlog_.begin()) : 0;
  stats.backlog_memory = backlog_.memory();
  stats.backlog_disk_bytes = backlog_.file().bytes();
  stats.has_backlog = counts_;
}

void ChangeSender::tell(std::vector<LinkedCopy>& copies) const {
  copies.clear();
  for (const auto& link : replicas_.links()) {
    const CopyReport& report = link->report();
    const std::optional<uint64_t> acknowledged = link->acknowledged();
    if (report.node.empty() || !acknowledged || link->is_closing()) continue;
    const uint64_t has = report.kept < 0 ? *acknowledged : static_cast<uint64_t>(report.kept);
    copies.push_back({.report = &report,
                      .applied = position_of(*acknowledged),
                      .kept = report.kept < 0 ? -1 : position_of(has),
                      .behind_bytes = backlog_.end() - std::min(has, backlog_.end()),
                      .heard_ms = link->heard_ms(),
                      .worked_ms = link->worked_ms(),
                      .is_spare = link->pace().is_spare()});
  }
}

ReplicationCheckpoint ChangeSender::checkpoint() const {
  return {replicas_.history().id, offset(), static_cast<uint16_t>(converter_.database())};
}

void ChangeSender::publish_counts() {
  const Replicas::Counts now = replicas_.counts(), before = std::exchange(published_, now);
  const auto add = [](std::atomic<uint64_t>& count, uint64_t more) {
    if (more != 0) count.fetch_add(more);
  };
  ReplicationCounts& counts = parts_.server.replication.counts;
  add(counts.syncs_full, now.full - before.full);
  add(counts.syncs_partial, now.partial - before.partial);
  add(counts.syncs_refused, now.partial_refused - before.partial_refused);
  add(counts.replicas_over_limit, now.too_slow - before.too_slow);
  add(counts.spare_batches, now.spare_batches - before.spare_batches);
  add(counts.output_bytes, now.sent_bytes - before.sent_bytes);
}

}  // namespace cobnut::replication
