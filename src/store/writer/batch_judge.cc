#include "store/writer/batch_judge.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <utility>

#include "base/clock.h"
#include "store/attempts/attempt_keeper.h"

namespace cobnut::store {
namespace {

// Gives each step its result. If the batch has failed as a whole, its steps are judged only if they
// are one unit, since otherwise any of them may be to blame. Returns the failure that says most
// about the store, or nothing if all steps have passed.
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

// Tells each map of the batch how long the batch took, and how many of the map's steps have passed.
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

// Returns true if the database has ended the batch because one of its statements was slow. MySQL
// cannot cut off a statement that writes, so there the whole session ends instead.
bool was_batch_cut_off(const Store& store, const StoreFailure& failure, int64_t took_ms) {
  if (!store.source.is_sql()) return false;
  if (took_ms < WaitBudget::slow_ms(store.tuning.timeout_ms.load())) return false;
  return failure.kind == StoreFailure::Kind::kTryAgain ||
         (failure.kind == StoreFailure::Kind::kUnavailable && store.source.kind == "mysql");
}

// Only a SQL store's batch has one outcome, and only there is it used.
MapAttempts::Outcome outcome_of(const StepBatch& batch, const MaybeStoreFailure& failed,
                                bool is_rolled_back) {
  using enum MapAttempts::Outcome;
  if (!failed) return kStored;
  const StoreSource& source = batch.steps[0].map->store.source;
  return !is_rolled_back && leaves_doubt(source, *failed, batch.steps.size()) ? kUnknown
                                                                              : kNotStored;
}

// Returns the request that has made all steps of the batch, or 0 if there is none.
uint64_t only_request_of(const StepBatch& batch) {
  const uint64_t request = batch.steps[0].item.transaction;
  const auto is_of_it = [&](const SentStep& sent) { return sent.item.transaction == request; };
  return std::ranges::all_of(batch.steps, is_of_it) ? request : 0;
}

}  // namespace

void BatchJudge::judge(StepBatch& batch) {
  const std::span<const RowWrite> writes = batch.transaction.writes;
  std::vector<RowWriteResult> results;
  const MaybeStoreFailure of_whole = writes[0].link->end_write(writes, &results);
  if (of_whole && of_whole->kind == StoreFailure::Kind::kUnmarked &&
      !batch.transaction.marks.empty()) {
    AttemptKeeper::note_unmarked(batch, of_whole->cause);
    return writer_.settlement.release(batch);
  }
  const int64_t took_us = monotonic_clock_us() - batch.began_us;
  const MaybeStoreFailure failed = assign_step_results(batch, of_whole, std::move(results));
  adapt_next_batches(batch, failed, took_us / 1000);
  report_batch_to_maps(batch, took_us);

  // If the database's session has outlived the failure, its transaction was surely rolled back.
  bool is_rolled_back = false;
  if (failed && failed->ends_session()) is_rolled_back = !end_sessions(batch, *failed);
  batch.outcome = outcome_of(batch, failed, is_rolled_back);
  const bool is_key_specific = writer_.settlement.settle(batch, is_rolled_back);
  if (failed) {
    back_off(batch, *failed, is_key_specific);
  } else {
    note_stored_order(batch);
  }
}

void BatchJudge::adapt_next_batches(StepBatch& batch, const MaybeStoreFailure& failed,
                                    int64_t took_ms) {
  const size_t steps = batch.steps.size();
  if (std::ranges::any_of(batch.steps, &SentStep::has_passed)) {
    writer_.batch_size.note_passed(steps, took_ms);
  } else {
    writer_.batch_size.note_failed(steps, only_request_of(batch));
  }
  batch.cut_off_ms = 0;
  if (!failed) return;
  const Store& store = batch.steps[0].map->store;
  if (store.source.is_sql() && failed->kind == StoreFailure::Kind::kTryAgain)
    writer_.wait_budget.note_try_again(batch.transaction.limits, monotonic_clock_ms());
  if (was_batch_cut_off(store, *failed, took_ms)) {
    batch.cut_off_ms = took_ms;
    writer_.batch_size.note_cut_off(steps);
  }
}

// The failure may concern only one table. So a map loses its session at once only if the batch had
// no other map, and all other maps ping the store. Returns true if no map has a session any more.
bool BatchJudge::end_sessions(const StepBatch& batch, const StoreFailure& failure) {
  MapWriter* const first = batch.steps[0].map;
  if (std::ranges::count(batch.steps, first, &SentStep::map) == std::ssize(batch.steps))
    first->session.end(failure);
  bool have_all_ended = true;
  for (MapWriter* map : writer_.maps) {
    if (map->session.survives()) have_all_ended = false;
  }
  return have_all_ended;
}

// If this batch were repeated after the next one, its cascades or triggers could harm the rows of
// that one. So the next batch waits for the records which say that this one is stored (O20).
void BatchJudge::note_stored_order(const StepBatch& batch) {
  const auto needs_order = [](const SentStep& sent) {
    const TableTraits& table = sent.map->store.table;
    return !sent.map->is_through() && (table.is_linked.load() || table.may_change_values());
  };
  const Server& server = writer_.server;
  if (server.aof.log != nullptr && std::ranges::any_of(batch.steps, needs_order))
    writer_.settled_position = server.aof.log->appended();
}

// Counts the failure against the store of each map in the batch, and sets when the map sends again.
void BatchJudge::back_off(const StepBatch& batch, const StoreFailure& failure,
                          bool is_key_specific) {
  using enum StoreFailure::Kind;
  const bool has_judged_step = std::ranges::any_of(batch.steps, &SentStep::is_judged);
  const int64_t now_ms = monotonic_clock_ms();
  for (MapWriter* map : writer_.maps) {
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

}  // namespace cobnut::store
