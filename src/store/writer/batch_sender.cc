#include "store/writer/batch_sender.h"

#include <algorithm>
#include <thread>
#include <unordered_map>
#include <utility>

#include "base/clock.h"

namespace cobnut::store {
namespace {

void remove_dropped_fields(SentStep& sent) {
  std::shared_ptr<const RowChange> rest = sent.map->context.columns.without_dropped(*sent.change);
  sent.has_dropped_fields = rest != nullptr;
  if (rest != nullptr) sent.change = std::move(rest);
}

void fill_transaction(StepBatch& batch) {
  WriteTransaction& transaction = batch.transaction;
  // These are the changes since the last delete or trigger, by the id of their step. Nothing else
  // can have changed their rows, so the next write of such a key need not check their values.
  std::unordered_map<uint64_t, const RowChange*> undisturbed;
  for (SentStep& sent : batch.steps) {
    remove_dropped_fields(sent);
    const auto previous = undisturbed.find(sent.item.previous);
    // A displaced step that was retried has not built on the step before it (O29).
    const bool builds_on_it =
        previous != undisturbed.end() && !(sent.item.is_held && sent.item.is_in_doubt);
    const RowChange* const before = builds_on_it ? previous->second : nullptr;
    transaction.writes.push_back({&sent.map->session.link(), sent.key, sent.change.get(), before});
    if (sent.is_delete() || sent.map->store.table.may_change_values()) {
      undisturbed.clear();
    } else {
      undisturbed.emplace(sent.item.id, sent.change.get());
    }
  }
  transaction.may_reorder = batch.has_one_unit() && batch.steps.size() > 1;
}

// Returns after how long the batch counts as slow. Its map with the shortest timeout decides.
int64_t slow_ms_of_batch(const StepBatch& batch) {
  int64_t slow_ms = INT64_MAX;
  for (const SentStep& sent : batch.steps)
    slow_ms = std::min(slow_ms, WaitBudget::slow_ms(sent.map->store.tuning.timeout_ms.load()));
  return slow_ms;
}

}  // namespace

bool BatchSender::await_durability(const StepBatch& batch) const {
  const WriterSession& session = batch.steps[0].map->session;
  const uint64_t logged_position = server_.aof.gates_writes() ? server_.aof.log->appended() : 0;
  // The AOF drops a request to sync while it lacks a file, so the request is repeated.
  constexpr int kPollsForEachSync = 1000;
  for (int polls = 0; session.leads(batch.role_epoch); polls = (polls + 1) % kPollsForEachSync) {
    if (polls == 0 && batch.record_position != 0 && server_.aof.on.load())
      server_.aof.log->sync_soon();
    if (is_durable(batch.needs, logged_position) && is_record_synced(batch))
      return session.leads(batch.role_epoch);
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  return false;
}

// The kernel must also have the AOF up to `logged_position`. After a crash of the process, the AOF
// then tells which steps the store has had before this batch (O19).
bool BatchSender::is_durable(const AwaitedPositions& needs, uint64_t logged_position) const {
  const BackupState& backups = server_.backups;
  const bool awaits_backups = backups.gates_replies.load();
  const bool is_backed = !awaits_backups || needs.backups <= backups.answered.load() ||
                         backups.unanswered.load() == BackupState::Fate::kUnbacked ||
                         monotonic_clock_ms() >= backups.stores_wait_until_ms.load();
  if (!is_backed || !server_.aof.hand_to_kernel(logged_position)) return false;
  return !server_.aof.must_wait(std::max(needs.disk, awaits_backups ? needs.backups : 0));
}

// A disk that is full or broken must not keep the writes from the database. A restart may then find
// an older record. The table would show that, and without the table the record loses its lineage.
bool BatchSender::is_record_synced(const StepBatch& batch) const {
  const AppendOnlyLogState& aof = server_.aof;
  if (!aof.on.load() || aof.durable.load() >= batch.record_position) return true;
  if (aof.in_kernel.load() != UINT64_MAX && !aof.failed.load()) return false;
  if (batch.transaction.marks.empty()) server_.stores.end_lineage();
  return true;
}

std::optional<StepBatch> BatchSender::send(StepBatch batch) {
  // A batch never shares a connection with the slow write (O4).
  ASSERT(connections_.has_second == writer_.slow_write.has_value());
  fill_transaction(batch);
  WriteTransaction& transaction = batch.transaction;
  const int64_t slow_ms = slow_ms_of_batch(batch);
  const bool may_be_slow = batch.has_one_unit() && !writer_.slow_write;
  const int64_t statement_ms = may_be_slow ? 0 : slow_ms;
  transaction.limits =
      writer_.wait_budget.limits(statement_ms, batch.cut_off_ms, monotonic_clock_ms());
  batch.began_us = monotonic_clock_us();
  transaction.writes[0].link->begin_write(transaction);

  // A unit whose last attempt was cut off is known to be slow.
  int64_t wait_ms = batch.cut_off_ms > 0 ? kWriterSoonMs : slow_ms;
  while (!connections_.current().await_answer(wait_ms)) {
    if (may_be_slow && are_other_keys_waiting(batch) && open_second_connection()) {
      ChangeQueue::Trouble& trouble = writer_.queue.trouble_of(batch.steps[0].item.unit);
      trouble.is_under_way = true;
      trouble.note_delay(batch.steps[0].key, batch.began_us / 1000);
      writer_.slow_write = std::move(batch);
      return std::nullopt;
    }
    wait_ms = kWriterSoonMs;
  }
  return batch;
}

bool BatchSender::are_other_keys_waiting(const StepBatch& batch) const {
  int64_t keys = 0;
  for (const MapWriter* map : writer_.maps) keys += map->unsent_keys();
  return keys > std::ssize(batch.steps);
}

bool BatchSender::open_second_connection() {
  constexpr int64_t kJoinPauseMs = 5000;
  if (monotonic_clock_ms() < connections_.second_due_ms) return false;
  for (MapWriter* map : writer_.maps) {
    if (map->session.join_second()) continue;
    connections_.second.close();
    connections_.second_due_ms = monotonic_clock_ms() + kJoinPauseMs;
    return false;
  }
  connections_.has_second = true;
  return true;
}

std::optional<StepBatch> BatchSender::take_ended_slow_write() {
  if (!writer_.slow_write || !connections_.first.await_answer(0)) return std::nullopt;
  connections_.second.close();
  connections_.has_second = false;
  writer_.queue.trouble_of(writer_.slow_write->steps[0].item.unit).is_under_way = false;
  return std::exchange(writer_.slow_write, std::nullopt);
}

}  // namespace cobnut::store
