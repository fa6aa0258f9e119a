#include "store/store_writer.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "executor/remove_key.h"
#include "executor/stores/outbox_records.h"
#include "process/cluster.h"
#include "store/takeover.h"

namespace cobnut::store {
namespace {

constexpr int64_t kWriterSleepMs = 100;
constexpr int64_t kWriterSoonMs = 5;  // while it waits for the server itself

using Answer = OutboxEntry::Answer;

}  // namespace

void StoreWriter::retry() {
  retries_.store(true);
  wake();
}

bool StoreWriter::lacks_column(Bytes field) const {
  const MutexLock lock(mutex_);
  return columns_ && !std::ranges::binary_search(*columns_, field, std::less());
}

void StoreWriter::run() {
  StoreLink link = context_.make_link();
  while (!context_.stops.load()) {
    if (const int64_t sleep_ms = round(link); sleep_ms > 0) bell_.sleep(sleep_ms);
  }
}

bool StoreWriter::leads(uint64_t role) const {
  return !context_.stops.load() && server_.replication.epoch.load() == role &&
         server_.leads(monotonic_clock_ms());
}

int64_t StoreWriter::round(StoreLink& link) {
  Store& store = context_.store;
  const uint64_t role = server_.replication.epoch.load();
  if (server_.replication.is_replica.load()) return kWriterSleepMs;
  if (!leads(role)) return kWriterSoonMs;
  const bool is_new_role = store.taken_over.load() != role;
  if (is_new_role) {
    if (!take_over(context_, role)) return kWriterSoonMs;
    store.taken_over.store(role);
    server_.stores.resume_waiting();
  }
  if (retries_.exchange(false) || is_new_role) {
    context_.health.set_fenced(false);
    has_session_ = false;
    failures_ = 0;
    swept_ms_ = 0;
  }
  if (context_.health.is_fenced()) return kWriterSleepMs;
  // It lasts at most a second if clients wait, or if the store answers the loader again.
  const int64_t now_ms = monotonic_clock_ms();
  const bool is_patient = store.source.write == StoreWrite::kBehind && !server_.stores.drains() &&
                          context_.health.is_failing(StoreHealth::kLoads);
  const int64_t pause_ms = std::min<int64_t>(back_off_ms(failures_), is_patient ? INT64_MAX : 1000);
  if (now_ms < failed_ms_ + pause_ms)
    return std::min(failed_ms_ + pause_ms - now_ms, kWriterSleepMs);
  if (!has_session_) {
    if (const Failed failed = fence(link, role)) return fail(*failed);
    return 0;  // the lease may have ended meanwhile
  }
  return send_next_batch(link, role, now_ms);
}

int64_t StoreWriter::send_next_batch(StoreLink& link, uint64_t role, int64_t now_ms) {
  const Store& store = context_.store;
  const OutboxLoad& load = server_.stores.outbox_of(server_.maps.table()->find(store.name));
  if (load.keys.load() == load.set_aside.load()) {
    note_success();
    swept_ms_ = now_ms;
  }
  if (!is_due(load, now_ms))
    return std::clamp<int64_t>(store.write_delay_ms.load() / 4, 1, kWriterSleepMs);
  Batch batch = collect(role);
  if (batch.unsent.empty()) return shard_ == 0 && from_.empty() ? kWriterSoonMs : 0;
  if (!await_needs(batch.needs, role)) return kWriterSoonMs;
  const Failed failed = send(link, batch.unsent);
  settle(batch, role);
  if (failed) return fail(*failed);
  note_success();
  return 0;
}

void StoreWriter::note_success() {
  failures_ = 0;
  context_.health.note_success(StoreHealth::kWrites);
}

int64_t StoreWriter::fail(const StoreFailure& failure) {
  has_session_ = false;
  failures_++;
  failed_ms_ = monotonic_clock_ms();
  shard_ = 0;
  from_.clear();
  swept_ms_ = 0;
  // In a cluster the lease tells who may write, so that node fences again.
  if (failure.kind == StoreFailure::Kind::kFenced && !server_.cluster.enabled()) {
    context_.health.set_fenced(true);
  } else if (!context_.stops.load()) {
    context_.health.note_failure(StoreHealth::kWrites, failure.cause);
  }
  wake_loader_();
  return 0;
}

// ---- O7

std::string StoreWriter::fence_name() const {
  const Store& store = context_.store;
  return store.name + " " +
         (server_.cluster.enabled() ? server_.cluster.cluster->view()->myself().group_id
                                    : store.source.writer);
}

// A session that has ended may have been ended by another server, which PING tells.
Failed StoreWriter::fence(StoreLink& link, uint64_t role) {
  if (failures_ > 0 && !server_.cluster.enabled()) {
    Failed failed = link.ping();
    if (failed && failed->kind == StoreFailure::Kind::kFenced) return failed;
  }
  if (Failed failed = link.fence(fence_name())) return failed;
  if (context_.store.source.has_hashes()) {
    std::optional<std::vector<std::string>> columns;
    if (Failed failed = link.columns(&columns)) return failed;
    if (columns) std::ranges::sort(*columns);
    const MutexLock lock(mutex_);
    columns_ = std::move(columns);
  }
  has_session_ = true;
  context_.fenced_role.store(role);
  wake_loader_();
  return std::nullopt;
}

// ---- batches

// A sweep over the shards begins after write-delay, so that many changes of a key make one write.
bool StoreWriter::is_due(const OutboxLoad& load, int64_t now_ms) const {
  const Store& store = context_.store;
  if (shard_ != 0 || !from_.empty()) return true;
  if (load.keys.load() == load.set_aside.load()) return false;
  const bool is_pressed = server_.stores.drains() ||
                          2 * load.keys.load() >= store.queue_keys.load() ||
                          2 * load.bytes.load() >= store.queue_bytes.load();
  return store.source.write == StoreWrite::kThrough || is_pressed ||
         now_ms - swept_ms_ >= store.write_delay_ms.load();
}

StoreWriter::Batch StoreWriter::collect(uint64_t role) {
  Batch batch;
  while (!batch.is_full()) {
    bool is_done = true;
    context_.with_own_shard(shard_, [&](Shard& shard, MapNumber map, Effects* effects) {
      if (server_.replication.epoch.load() == role)
        is_done = collect_from(shard, map, effects, batch);
    });
    batch.shards.emplace_back(shard_, batch.unsent.size());
    if (!is_done) continue;
    from_.clear();
    if (++shard_ < server_.shards.size()) continue;
    shard_ = 0;
    swept_ms_ = monotonic_clock_ms();
    break;
  }
  return batch;
}

// True: the shard has no more.
bool StoreWriter::collect_from(Shard& shard, MapNumber map, Effects* effects, Batch& batch) {
  const Bytes prefix = prefix_of_map(context_.store.name);
  const Outbox::Entries& entries = shard.outbox.entries();
  auto at = entries.lower_bound(from_.empty() ? prefix : Bytes(from_));
  const auto is_own = [&] { return at != entries.end() && at->first.starts_with(prefix); };
  std::vector<std::string> answered;
  for (size_t looks = 0; is_own() && !batch.is_full() && looks < kBatchKeys; ++at, looks++) {
    const auto& [key, entry] = *at;
    const bool is_served =
        !server_.cluster.enabled() ||
        server_.cluster.slots.state(slot_of(entry.position)) != SlotState::kElsewhere;
    if (entry.map != map || !is_served) continue;
    if (entry.answer != Answer::kNone || entry.change == nullptr) {
      answered.push_back(key);
    } else if (entry.set_aside.empty()) {
      batch.unsent.push_back({key, entry.number, entry.change});
      batch.bytes += key.size() + entry.change->row.bytes();
      batch.needs.raise(shard.log_needs, shard.keyspace.map_table()[map].awaits);
    }
  }
  const bool is_done = !is_own();
  if (!is_done) from_ = at->first;
  for (const std::string& key : answered) settle_entry(shard, Key(key), effects);
  return is_done;
}

// O5: the store gets no change that a failover or a restart could take back. False: the role or the
// lease has ended.
bool StoreWriter::await_needs(const AwaitedPositions& needs, uint64_t role) {
  const BackupState& backups = server_.backups;
  for (; leads(role); std::this_thread::sleep_for(std::chrono::microseconds(100))) {
    const bool awaits_backups = backups.holds.load();
    const bool is_backed = !awaits_backups || needs.backups <= backups.answered.load() ||
                           backups.unanswered.load() == BackupState::Fate::kUnbacked;
    if (is_backed &&
        !server_.data_log.must_wait(std::max(needs.disk, awaits_backups ? needs.backups : 0)))
      return leads(role);
  }
  return false;
}

// A batch that the store refuses is halved until the key is found.
Failed StoreWriter::send(StoreLink& link, std::span<Unsent> unsent) {
  std::vector<RowWrite> writes;
  writes.reserve(unsent.size());
  for (const Unsent& each : unsent) writes.push_back({each.key, each.change.get()});
  Failed failed = link.write(writes);
  if (!failed) {
    for (Unsent& each : unsent) each.answer = Answer::kStored;
    context_.health.rows_written.fetch_add(unsent.size());
  }
  if (!failed || failed->kind != StoreFailure::Kind::kRefused) return failed;
  if (unsent.size() > 1) {
    const Failed first = send(link, unsent.first(unsent.size() / 2));
    return first ? first : send(link, unsent.subspan(unsent.size() / 2));
  }
  unsent[0].answer = Answer::kRefused;
  unsent[0].cause = failed->cause;
  context_.health.note_refusal(unsent[0].key, failed->cause);
  return std::nullopt;
}

// An entry leaves only if its number is still the one that was sent (O4).
void StoreWriter::settle(const Batch& batch, uint64_t role) {
  const auto note_answer = [](OutboxEntry& entry, const Unsent& sent) {
    std::erase_if(entry.tickets, [&](const TicketPointer& ticket) {
      if (ticket->number > sent.number) return false;
      ticket->error = sent.cause;
      ticket->is_settled.store(true);
      return true;
    });
    if (entry.number != sent.number) return;
    entry.answer = sent.answer;
    entry.refusal = sent.cause;
  };
  size_t begin = 0;
  for (const auto& [index, end] : batch.shards) {
    const auto part = std::span(batch.unsent).subspan(begin, end - begin);
    begin = end;
    if (part.empty()) continue;
    context_.with_own_shard(index, [&](Shard& shard, MapNumber, Effects* effects) {
      for (const Unsent& sent : part) {
        if (sent.answer == Answer::kNone || shard.outbox.find(sent.key) == nullptr ||
            server_.replication.epoch.load() != role)
          continue;
        const Key key(sent.key);
        shard.outbox.edit(key, [&](OutboxEntry& entry) { note_answer(entry, sent); });
        settle_entry(shard, key, effects);
      }
    });
  }
  server_.stores.resume_waiting();
}

// This is a write, so it waits for the end of a pause. The next sweep finds the entry again.
void StoreWriter::settle_entry(Shard& shard, const Key& key, Effects* effects) {
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  const bool has_no_value = entry.change == nullptr;  // after DEBUG RELOAD, as in O6b
  if (entry.answer == Answer::kNone && !has_no_value) return;
  if (server_.holds_writes(shard.keyspace.clock_ms())) return;
  if (entry.answer == Answer::kRefused || has_no_value) {
    if (!entry.is_through) return set_outbox_entry_aside(server_, key, entry.refusal, effects);
    remove_key(server_, 0, key, effects, Notifies::kNo);
  }
  remove_outbox_entry(server_, key, effects);
}

}  // namespace cobnut::store
