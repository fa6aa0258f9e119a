#include "store/writer/batch_judge.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <utility>

#include "base/clock.h"
#include "store/attempts/attempt_keeper.h"

namespace cobnut::store {
namespace {

// Copies the database's result into each write of the batch. Returns the worst failure, or nullopt
// if all writes are stored. `of_whole` is set if the batch failed as a whole. The write at fault is
// then unknown, so no write is blamed (`is_judged`). The exception is a batch that cannot be split:
// a single write, or the write-through writes of one client request.
MaybeStoreFailure assign_step_results(StepBatch& batch, const MaybeStoreFailure& of_whole,
                                      std::vector<RowWriteResult> results) {
  using enum StoreFailure::Kind;
  results.resize(batch.steps.size());
  MaybeStoreFailure gravest = of_whole;
  for (size_t i = 0; i < batch.steps.size(); i++) {
    SentStep& sent = batch.steps[i];
    sent.result = std::move(results[i]);
    if (sent.has_dropped_fields) sent.result.has_defaults = true;
    if (of_whole) sent.result.failed = of_whole;
    const MaybeStoreFailure& own = sent.result.failed;
    if (!own) {
      sent.is_judged = true;
      continue;
    }
    const bool has_failed_alone = of_whole ? batch.has_one_unit() : own->kind != kTryAgain;
    sent.is_judged = has_failed_alone && own->kind != kFenced;
    if (!gravest || own->kind == kSlowDown || own->ends_session()) gravest = own;
  }
  return gravest;
}

// Tells each map of the batch how long the batch took, and how many of its writes were stored.
void report_batch_to_maps(const StepBatch& batch, int64_t took_us) {
  std::array<size_t, kMapNumbers> passed_of_map{};
  int64_t passed = 0;
  for (const SentStep& sent : batch.steps) {
    if (!sent.has_passed()) continue;
    passed_of_map[sent.item.map]++;
    passed++;
  }
  std::bitset<kMapNumbers> reported;
  for (const SentStep& sent : batch.steps) {
    if (reported[sent.item.map]) continue;
    reported.set(sent.item.map);
    MapWriter& map = *sent.map;
    StoreHealth& health = map.context.health;
    health.note_duration(StoreHealth::kWrites, took_us);
    if (passed_of_map[sent.item.map] == 0) continue;
    health.rows_written.fetch_add(passed_of_map[sent.item.map]);
    health.note_success(StoreHealth::kWrites, StoreHealth::Operation::kRequest);
    map.store.progress.write_us.store(took_us / passed);
    map.session.note_success();
    map.passed_period = map.period;
    map.failed_keys = 0;
    map.failed_batches = 0;
  }
}

// Returns true if the batch has failed because a statement timed out. MySQL has no timeout for
// statements that write, so a slow batch shows there as a lost connection.
bool was_batch_cut_off(const Store& store, const StoreFailure& failure, int64_t took_ms) {
  if (!store.source.is_sql()) return false;
  if (took_ms < WaitBudget::slow_ms(store.tuning.timeout_ms.load())) return false;
  return failure.kind == StoreFailure::Kind::kTryAgain ||
         (failure.kind == StoreFailure::Kind::kUnavailable && store.source.kind == "mysql");
}

// Returns whether the batch has committed. Only SQL stores use the result, because other stores
// have no transactions.
MapAttempts::Outcome outcome_of(const StepBatch& batch, const MaybeStoreFailure& failed,
                                bool is_rolled_back) {
  using enum MapAttempts::Outcome;
  if (!failed) return kStored;
  const StoreSource& source = batch.steps[0].map->store.source;
  return !is_rolled_back && leaves_doubt(source, *failed, batch.steps.size()) ? kUnknown
                                                                              : kNotStored;
}

// Returns the id of the client request that made all writes of the batch, or 0 if none did.
uint64_t only_request_of(const StepBatch& batch) {
  const uint64_t request = batch.steps[0].item.transaction;
  const auto is_of_it = [&](const SentStep& sent) { return sent.item.transaction == request; };
  return std::ranges::all_of(batch.steps, is_of_it) ? request : 0;
}

void adapt_next_batches(WriterContext& writer, StepBatch& batch, const MaybeStoreFailure& failed,
                        int64_t took_ms) {
  const size_t steps = batch.steps.size();
  if (std::ranges::any_of(batch.steps, &SentStep::has_passed)) {
    writer.batch_size.note_passed(steps, took_ms);
  } else {
    writer.batch_size.note_failed(steps, only_request_of(batch));
  }
  batch.cut_off_ms = 0;
  if (!failed) return;
  const Store& store = batch.steps[0].map->store;
  if (store.source.is_sql() && failed->kind == StoreFailure::Kind::kTryAgain)
    writer.wait_budget.note_try_again(batch.transaction.limits, monotonic_clock_ms());
  if (was_batch_cut_off(store, *failed, took_ms)) {
    batch.cut_off_ms = took_ms;
    writer.batch_size.note_cut_off(steps);
  }
}

// After a failed batch, pings the database to find out which maps still have an open session. If
// all writes of the batch belong to one map, that map's session is closed without a ping. Returns
// true if all sessions are closed.
bool end_sessions(const WriterContext& writer, const StepBatch& batch,
                  const StoreFailure& failure) {
  MapWriter* const first = batch.steps[0].map;
  if (std::ranges::count(batch.steps, first, &SentStep::map) == std::ssize(batch.steps))
    first->session.end(failure);
  bool have_all_ended = true;
  for (MapWriter* map : writer.maps) {
    if (map->session.survives()) have_all_ended = false;
  }
  return have_all_ended;
}

// Makes the next batch wait until the AOF durably says that this batch has committed (O20).
// Otherwise a restart could send this batch again, and its cascades or triggers could damage the
// rows of the next batch.
void note_stored_order(WriterContext& writer, const StepBatch& batch) {
  const auto needs_order = [](const SentStep& sent) {
    const TableTraits& table = sent.map->store.table;
    return !sent.map->is_through() && (table.is_linked.load() || table.may_change_values());
  };
  const Server& server = writer.server;
  if (server.aof.log != nullptr && std::ranges::any_of(batch.steps, needs_order))
    writer.settled_position = server.aof.log->appended();
}

// After a failed batch, updates the health of each map in it, and delays the map's next batch.
void back_off(const WriterContext& writer, const StepBatch& batch, const StoreFailure& failure,
              bool is_key_specific) {
  using enum StoreFailure::Kind;
  const bool has_judged_step = std::ranges::any_of(batch.steps, &SentStep::is_judged);
  const int64_t now_ms = monotonic_clock_ms();
  for (MapWriter* map : writer.maps) {
    if (std::ranges::count(batch.steps, map, &SentStep::map) == 0) continue;
    const bool is_fault_of_store =
        failure.kind == kSlowDown || (failure.kind == kUnavailable && !map->session.is_open());
    if (!has_judged_step && is_fault_of_store && !map->context.stops.load())
      map->context.health.note_failure(StoreHealth::kWrites, StoreHealth::Operation::kSameKey,
                                       failure.cause);
    if (!failure.ends_session()) {
      map->paused_until_ms = now_ms + pause_after(failure, is_key_specific, map->failed_batches);
    } else if (is_key_specific && has_judged_step) {
      map->session.note_success();  // One key is to blame, so a new session may open at once.
    }
  }
}

}  // namespace

void judge_batch(WriterContext& writer, StepBatch& batch) {
  const std::span<const RowWrite> writes = batch.transaction.writes;
  std::vector<RowWriteResult> results;
  const MaybeStoreFailure of_whole = writes[0].link->end_write(writes, &results);
  if (of_whole && of_whole->kind == StoreFailure::Kind::kUnmarked &&
      !batch.transaction.marks.empty()) {
    note_unmarked(batch, of_whole->cause);
    return writer.settlement.release(batch);
  }
  const int64_t took_us = monotonic_clock_us() - batch.began_us;
  const MaybeStoreFailure failed = assign_step_results(batch, of_whole, std::move(results));
  adapt_next_batches(writer, batch, failed, took_us / 1000);
  report_batch_to_maps(batch, took_us);

  // If the connection is still open after the failure, the batch was certainly rolled back.
  bool is_rolled_back = false;
  if (failed && failed->ends_session()) is_rolled_back = !end_sessions(writer, batch, *failed);
  batch.outcome = outcome_of(batch, failed, is_rolled_back);
  const bool is_key_specific = writer.settlement.settle(batch, is_rolled_back);
  if (failed) {
    back_off(writer, batch, *failed, is_key_specific);
  } else {
    note_stored_order(writer, batch);
  }
}

}  // namespace cobnut::store
