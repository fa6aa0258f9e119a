#include "store_program/sql/write_pipeline.h"

#include <algorithm>
#include <iterator>

namespace cobnut::store_program {

MaybeFailure WritePipeline::run(std::span<const WriteRun> runs) {
  database_ = &runs[0].batch->database();
  if (auto failure = find_states(runs)) return failure;
  for (const auto& [batch, steps] : runs) {
    // A trigger may change the cells that a later write of the run compares.
    for (size_t first = 0, end = 1; end <= steps.size(); end++) {
      if (end < steps.size() && (batch->may_group_ || steps[end].write->conditions.empty()))
        continue;
      if (!plan(*batch, std::span(steps).subspan(first, end - first))) return give_up();
      first = end;
    }
  }
  if (auto failure = judge(database_->change(calls_))) return failure;
  std::map<WriteBatch*, Steps> sent;
  for (const Planned& each : planned_) sent[each.batch].push_back(each.step);
  for (auto& [batch, steps] : sent) {
    if (auto failure = batch->read_back(steps)) return failure;
  }
  return {};
}

MaybeFailure WritePipeline::find_states(std::span<const WriteRun> runs) {
  std::map<WriteBatch*, Steps> firsts;  // the first write of each key
  for (const auto& [batch, steps] : runs) {
    for (const Step& step : steps) {
      if (states_[batch].try_emplace(step.write->key).second) firsts[batch].push_back(step);
    }
  }
  std::vector<SqlCall> calls;
  std::map<WriteBatch*, std::pair<size_t, size_t>> asked;  // the first call, and their number
  for (auto& [batch, steps] : firsts) {
    batch->is_pipelined_ = true;
    if (batch->dialect_.traits.locks_rows_first) {
      if (auto failure = batch->lock_rows(steps)) return failure;
    } else if (auto own = batch->ask_states(steps, SqlTable::kFind); !own.empty()) {
      asked[batch] = {calls.size(), own.size()};
      std::ranges::move(own, std::back_inserter(calls));
    }
  }
  if (auto failure = database_->change(calls)) return failure;
  for (const auto& [batch, range] : asked)
    batch->take_states(std::span(calls).subspan(range.first, range.second), firsts[batch]);
  for (auto& [batch, steps] : firsts) {
    if (auto failure = batch->lock_expired_rows(steps)) return failure;
    for (const Step& step : steps) states_[batch][step.write->key] = step.state;
  }
  return {};
}

bool WritePipeline::plan(WriteBatch& batch, std::span<const Step> steps) {
  const auto has_conditions = [](const Step& step) { return !step.write->conditions.empty(); };
  if (std::ranges::any_of(steps, has_conditions)) batch.ask_cells(steps, calls_);
  const size_t cells = calls_.size() - 1;
  std::vector<SqlCall> calls;
  Steps sent;
  for (Step step : steps) {
    const Write& write = *step.write;
    State& state = states_[&batch][write.key];
    step.state = state;
    std::optional<SqlCall> call = batch.call_of(step);
    if (batch.refusal_of(step) || (!call && has_conditions(step))) return false;
    // A write without a value inserts nothing. Its UPDATE shows that there is no row.
    if (Step as_live{step.write}; !call && state == State::kAbsent) call = batch.call_of(as_live);
    if (!call) continue;
    calls.push_back(std::move(*call));
    sent.push_back(step);
    if (write.action == Write::kDelete) {
      state = State::kAbsent;
    } else if (state != State::kAbsent || batch.sets_value(write)) {
      const bool stays_expired = write.keeps_expiry && state == State::kExpired &&
                                 (write.scope < Write::kCreate || !batch.sets_value(write));
      const bool expires = batch.table_.expiry && has_passed(write.row.expires_ms);
      state = stays_expired || expires ? State::kExpired : State::kLive;
    }
  }
  const std::vector<size_t> group_of = batch.group(calls, sent, calls_);
  for (size_t i = 0; i < sent.size(); i++)
    planned_.push_back({&batch, sent[i], group_of[i], cells});
  return true;
}

// A failure counts only if all before it was as predicted, and has met its conditions.
MaybeFailure WritePipeline::judge(const MaybeFailure& failure) {
  if (failure && failure->ends_session()) return failure;
  std::map<size_t, WriteBatch::RowsByKey> rows_of_calls;
  bool has_failed_condition = false, is_as_predicted = true;
  for (size_t i = 0; i < planned_.size() && is_as_predicted; i++) {
    const auto& [batch, step, call, cells] = planned_[i];
    Write& write = *step.write;
    if (!write.conditions.empty()) {
      if (!calls_[cells].has_run) break;
      const auto [rows, is_new] = rows_of_calls.try_emplace(cells);
      if (is_new) rows->second = batch->by_key(calls_[cells].rows);
      is_as_predicted =
          calls_[cells].sql->is_own || WriteBatch::state_of(write, rows->second) == step.state;
      if (!is_as_predicted) break;
      has_failed_condition |= !batch->meets_conditions(write, rows->second);
    }
    if (!calls_[call].has_run) {
      is_as_predicted = !failure || failure->cause == Failure::kTryAgain || !step.inserts ||
                        batch->is_own(write) || (call == 0 && !database_->has_met_duplicate());
      break;
    }
    write.found = calls_[call].has_changed;
    const bool expects_row = step.state != State::kAbsent || batch->sets_value(write);
    is_as_predicted = write.action == Write::kDelete
                          ? write.found || !expects_row || batch->is_own(write)
                          : write.found == expects_row;
  }
  if (has_failed_condition) return database_->roll_back().value_or(failed_condition());
  return is_as_predicted ? failure : give_up();
}

MaybeFailure WritePipeline::give_up() {
  MaybeFailure failure = database_->roll_back();
  has_given_up_ = !failure;
  return failure.value_or(refused("the rows are not as predicted"));
}

}  // namespace cobnut::store_program
