#include "store/writer/batch_sender.h"

#include <algorithm>
#include <thread>
#include <unordered_map>
#include <utility>

#include "base/clock.h"
#include "server_state/stores.h"

namespace cobnut::store {
namespace {

void remove_dropped_fields(SentStep& sent) {
  std::shared_ptr<const RowChange> rest = sent.map->context.columns.without_dropped(*sent.change);
  sent.has_dropped_fields = rest != nullptr;
  if (rest != nullptr) sent.change = std::move(rest);
}

void fill_transaction(StepBatch& batch) {
  WriteTransaction& transaction = batch.transaction;
  // The batch's earlier writes, by OutboxStep::id. A second write of the same key can skip checking
  // the row's old values, because the first write has just set them. A delete or a trigger may
  // change any row, so either one clears this map.
  std::unordered_map<uint64_t, const RowChange*> undisturbed;
  for (SentStep& sent : batch.steps) {
    remove_dropped_fields(sent);
    const auto previous = undisturbed.find(sent.item.previous);
    // A dead-lettered write may be retried after newer writes of its key. It was computed before
    // those writes, so it must still check that the row has the old values that it expects (O29).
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

// Returns the time after which the batch counts as slow, from its maps' shortest store-timeout.
int64_t slow_ms_of_batch(const StepBatch& batch) {
  int64_t slow_ms = INT64_MAX;
  for (const SentStep& sent : batch.steps)
    slow_ms = std::min(slow_ms, WaitBudget::slow_ms(sent.map->store.tuning.timeout_ms.load()));
  return slow_ms;
}

// Returns true if the synchronous replicas and the disk have the AOF up to `needs`. The AOF must
// also be written, though not synced, up to `logged_position`. That part marks earlier batches as
// sent. Without it, a restart after a crash could resend one, and apply an INCR twice (O19).
bool is_durable(const WriterContext& writer, const AwaitedPositions& needs,
                uint64_t logged_position) {
  const BackupState& backups = writer.server.backups;
  const bool awaits_backups = backups.gates_replies.load();
  const bool is_backed = !awaits_backups || needs.backups <= backups.answered.load() ||
                         backups.unanswered.load() == BackupState::Fate::kUnbacked ||
                         monotonic_clock_ms() >= backups.stores_wait_until_ms.load();
  if (!is_backed || !writer.server.aof.hand_to_kernel(logged_position)) return false;
  return !writer.server.aof.must_wait(std::max(needs.disk, awaits_backups ? needs.backups : 0));
}

// Returns true if the AOF record that lists the batch's writes is on disk. It also returns true if
// the disk is full or broken, because that must not stop writes to the database.
bool is_record_synced(const WriterContext& writer, const StepBatch& batch) {
  const AppendOnlyLogState& aof = writer.server.aof;
  if (!aof.on.load() || aof.durable.load() >= batch.record_position) return true;
  if (aof.in_kernel.load() != UINT64_MAX && !aof.failed.load()) return false;
  // A restart may now find only an older batch's record, and must not trust it. If this batch
  // stores its id in the database, the ids will differ. Otherwise invalidate all older records now.
  if (batch.transaction.marks.empty()) writer.server.stores.end_lineage();
  return true;
}

bool are_other_keys_waiting(const WriterContext& writer, const StepBatch& batch) {
  int64_t keys = 0;
  for (const MapWriter* map : writer.maps) keys += map->unsent_keys();
  return keys > std::ssize(batch.steps);
}

bool open_second_connection(WriterContext& writer) {
  constexpr int64_t kJoinPauseMs = 5000;
  if (monotonic_clock_ms() < writer.connections.second_due_ms) return false;
  for (MapWriter* map : writer.maps) {
    if (map->session.join_second()) continue;
    writer.connections.second.close();
    writer.connections.second_due_ms = monotonic_clock_ms() + kJoinPauseMs;
    return false;
  }
  writer.connections.has_second = true;
  return true;
}

}  // namespace

bool await_durability(const WriterContext& writer, const StepBatch& batch) {
  const WriterSession& session = batch.steps[0].map->session;
  const uint64_t logged_position =
      writer.server.aof.gates_writes() ? writer.server.aof.log->appended() : 0;
  // The AOF ignores a request to sync while it has no open file, so the request is repeated.
  constexpr int kPollsForEachSync = 1000;
  for (int polls = 0; session.leads(batch.role_epoch); polls = (polls + 1) % kPollsForEachSync) {
    if (polls == 0 && batch.record_position != 0 && writer.server.aof.on.load())
      writer.server.aof.log->sync_soon();
    if (is_durable(writer, batch.needs, logged_position) && is_record_synced(writer, batch))
      return session.leads(batch.role_epoch);
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  return false;
}

std::optional<StepBatch> send_transaction(WriterContext& writer, StepBatch batch) {
  // A batch never shares a connection with a slow batch that is still running (O4).
  ASSERT(writer.connections.has_second == writer.slow_write.has_value());
  fill_transaction(batch);
  WriteTransaction& transaction = batch.transaction;
  const int64_t slow_ms = slow_ms_of_batch(batch);
  const bool may_be_slow = batch.has_one_unit() && !writer.slow_write;
  const int64_t statement_ms = may_be_slow ? 0 : slow_ms;
  transaction.limits =
      writer.wait_budget.limits(statement_ms, batch.cut_off_ms, monotonic_clock_ms());
  batch.began_us = monotonic_clock_us();
  transaction.writes[0].link->begin_write(transaction);

  // If these writes timed out on their last try, treat them as slow almost at once.
  int64_t wait_ms = batch.cut_off_ms > 0 ? kWriterSoonMs : slow_ms;
  while (!writer.connections.current().await_answer(wait_ms)) {
    if (may_be_slow && are_other_keys_waiting(writer, batch) && open_second_connection(writer)) {
      ChangeQueue::Trouble& trouble = writer.queue.trouble_of(batch.steps[0].item.unit);
      trouble.is_under_way = true;
      trouble.note_delay(batch.steps[0].key, batch.began_us / 1000);
      writer.slow_write = std::move(batch);
      return std::nullopt;
    }
    wait_ms = kWriterSoonMs;
  }
  return batch;
}

std::optional<StepBatch> take_ended_slow_write(WriterContext& writer) {
  if (!writer.slow_write || !writer.connections.first.await_answer(0)) return std::nullopt;
  writer.connections.second.close();
  writer.connections.has_second = false;
  writer.queue.trouble_of(writer.slow_write->steps[0].item.unit).is_under_way = false;
  return std::exchange(writer.slow_write, std::nullopt);
}

}  // namespace cobnut::store
