#include "store_program/sql/sql_transaction.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "store_program/sql/write_batch.h"
#include "store_program/sql/writers_table.h"

namespace cobnut::store_program {

// Consecutive writes of one map. Each key occurs once, and no save follows a delete.
struct WriteRun {
  WriteBatch* batch;
  WriteBatch::Steps steps;
};

// Sends the writes of several runs to a remote database at once. One query for each map finds the
// rows, and their states after each write are predicted.
//
// A cascade, a trigger or another session can make a prediction wrong. That shows, because an
// UPDATE then misses its row, and an INSERT, which has no ON CONFLICT here, meets one. The pipeline
// then rolls back and gives up, as it does in each rare case that needs another query.
class WritePipeline {
 public:
  // REQUIRES: the maps of the runs have entered the open transaction.
  MaybeFailure run(std::span<const WriteRun> runs) {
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

  // After a failure: the writes must run again without a pipeline.
  bool has_given_up() const { return has_given_up_; }

 private:
  using State = WriteBatch::State;
  using Step = WriteBatch::Step;
  using Steps = WriteBatch::Steps;
  struct Planned {
    WriteBatch* batch;
    Step step;
    size_t call, cells;  // indexes of `calls_`; `cells` is valid if the write has conditions
  };

  MaybeFailure find_states(std::span<const WriteRun> runs) {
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

  bool plan(WriteBatch& batch, std::span<const Step> steps) {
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
  MaybeFailure judge(const MaybeFailure& failure) {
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

  MaybeFailure give_up() {
    MaybeFailure failure = database_->roll_back();
    has_given_up_ = !failure;
    return failure.value_or(refused("the rows are not as predicted"));
  }

  Database* database_ = nullptr;                                    // any of the maps
  std::map<WriteBatch*, std::unordered_map<Bytes, State>> states_;  // by key
  std::vector<Planned> planned_;
  std::vector<SqlCall> calls_;
  bool has_given_up_ = false;
};

namespace {

// One try of a transaction. After a failure it has rolled back, or the session ends.
class Attempt {
 public:
  enum Mode : uint8_t {
    kPipelined,  // as kRunByRun, unless a pipeline saves round trips
    kRunByRun,
    kReordered,  // write by write, each after a savepoint
  };

  Attempt(const std::map<Driver*, SqlMap>& maps, Transaction& transaction)
      : transaction_(transaction),
        database_(maps.begin()->second.database),
        writers_(maps.begin()->second.settings, database_) {
    for (const auto& [driver, map] : maps)
      batches_.try_emplace(driver, map.settings, map.table, map.database);
  }

  MaybeFailure run(Mode mode) {
    MaybeFailure failure = begin();
    if (!failure) failure = find_kept_rows();
    if (!failure) failure = mode == kReordered ? write_reordered() : write_runs(mode);
    if (!failure) failure = check_kept_rows();
    if (!failure && !transaction_.marks.empty()) failure = writers_.mark(transaction_.marks);
    if (failure) return failure;
    transaction_.is_unstored = false;
    failure = database_.commit();
    if (failure) {
      failure->is_violation = false;  // no order helps with a deferred constraint
      failure->extent = Failure::kSession;
    }
    return failure;
  }

  bool has_given_up() const { return pipeline_.has_given_up(); }

 private:
  MaybeFailure begin() {
    MaybeFailure refusal;
    for (Write& write : transaction_.writes) {
      write.found = write.has_defaults = false;
      for (Condition& condition : write.conditions) condition.has_failed = false;
      if (!refusal) refusal = batches_.at(write.map).check(write);
    }
    for (auto& [driver, batch] : batches_) {
      if (auto failure = batch.database().enter()) return failure;
    }
    if (!refusal) return {};
    // It holds only if the columns are still the same (Q2).
    if (auto failure = database_.change({})) return failure;
    return database_.roll_back().value_or(*refusal);
  }

  // What a write finds depends on earlier writes of its key, and on the cascade of a delete.
  std::vector<WriteRun> split_into_runs(bool splits_at_conditions) {
    std::vector<WriteRun> runs;
    std::unordered_set<Bytes> keys;
    const Write* last = nullptr;
    for (Write& write : transaction_.writes) {
      WriteBatch& batch = batches_.at(write.map);
      const bool follows_delete = last && last->action == Write::kDelete &&
                                  write.action != Write::kDelete &&
                                  batch.settings().save_sql.empty();
      if (!last || last->map != write.map || follows_delete || keys.contains(write.key) ||
          (splits_at_conditions && !write.conditions.empty())) {
        runs.push_back({&batch});
        keys = std::unordered_set<Bytes>();
      }
      keys.insert(write.key);
      runs.back().steps.push_back({&write});
      last = &write;
    }
    return runs;
  }

  MaybeFailure write_runs(Mode mode) {
    std::vector<WriteRun> runs = split_into_runs(true);
    if (mode == kPipelined && runs.size() > 1 &&
        SqlDialect::of(runs[0].batch->settings()).traits.is_remote)
      return pipeline_.run(split_into_runs(false));
    for (auto& [batch, steps] : runs) {
      if (auto failure = batch->apply(steps)) return failure;
    }
    return runs.empty() ? database_.change({}) : MaybeFailure();
  }

  // ---- REORDER

  MaybeFailure write_reordered() {
    MaybeFailure failure = database_.change({});
    for (Write& write : transaction_.writes) {
      if (!failure && write.action == Write::kDelete) failure = retry_put_off();
      if (!failure) failure = write_or_put_off(write);
    }
    if (!failure) failure = retry_put_off();
    if (!failure && !put_off_.empty()) failure = violation_;
    if (!failure || failure->ends_session()) return failure;
    return database_.roll_back().value_or(*failure);
  }

  MaybeFailure write_or_put_off(Write& write) {
    if (!put_off_keys_.contains({write.map, write.key})) {
      WriteBatch::Steps steps = {{&write}};
      MaybeFailure failure = database_.set_savepoint();
      if (!failure) failure = batches_.at(write.map).apply(steps);
      has_progressed_ |= !failure;
      if (!failure || !failure->is_violation || !database_.session().has_savepoint) return failure;
      if (put_off_.empty()) violation_ = failure;
      put_off_keys_.emplace(write.map, write.key);
    }
    put_off_.push_back(&write);
    return {};
  }

  MaybeFailure retry_put_off() {
    while (!put_off_.empty() && std::exchange(has_progressed_, false)) {
      put_off_keys_.clear();
      for (Write* write : std::exchange(put_off_, {})) {
        if (auto failure = write_or_put_off(*write)) return failure;
      }
    }
    return {};
  }

  // ---- KEEP

  // A delete of the key itself is meant to remove its row.
  MaybeFailure find_kept_rows() {
    if (transaction_.kept_keys.empty()) return {};
    std::set<std::pair<Driver*, Bytes>> deleted;
    for (const Write& write : transaction_.writes) {
      if (write.action == Write::kDelete) deleted.emplace(write.map, write.key);
    }
    for (const auto& [map, keys] : transaction_.kept_keys) {
      std::vector<const std::string*>& kept = kept_rows_[map];
      for (const std::string& key : keys) {
        if (!deleted.contains({map, key})) kept.push_back(&key);
      }
      if (auto failure = batches_.at(map).keep_existing(kept)) return failure;
    }
    return {};
  }

  MaybeFailure check_kept_rows() {
    for (auto& [map, kept] : kept_rows_) {
      WriteBatch& batch = batches_.at(map);
      const size_t before = kept.size();
      if (auto failure = batch.keep_existing(kept)) return failure;
      if (kept.size() == before) continue;
      return database_.roll_back().value_or(
          refused("the delete could destroy an earlier write of map '" + batch.settings().map_name +
                  "', which is set aside"));
    }
    return {};
  }

  Transaction& transaction_;
  Database& database_;  // any of the maps
  WritersTable writers_;
  std::map<Driver*, WriteBatch> batches_;
  WritePipeline pipeline_;
  std::map<Driver*, std::vector<const std::string*>> kept_rows_;

  std::vector<Write*> put_off_;
  std::set<std::pair<Driver*, Bytes>> put_off_keys_;
  MaybeFailure violation_;       // why the first write was put off
  bool has_progressed_ = false;  // a write has passed since the last pass over these began
};

bool has_failed_condition(const Write& write) {
  return std::ranges::any_of(write.conditions, &Condition::has_failed);
}

// Whether an INSERT without ON CONFLICT may have met a new row of another session.
bool has_lost_race(const std::map<Driver*, SqlMap>& maps, const Transaction& transaction) {
  const auto lacks_upsert = [&](const Write& write) {
    const SqlMap& map = maps.at(write.map);
    return !write.conditions.empty() || !SqlDialect::of(map.settings).traits.has_upsert ||
           map.database.refuses_upserts();
  };
  return maps.begin()->second.database.has_met_duplicate() &&
         std::ranges::any_of(transaction.writes, lacks_upsert);
}

}  // namespace

MaybeFailure run_transaction(const std::map<Driver*, SqlMap>& maps, Transaction& transaction) {
  const auto is_refused = [&](const MaybeFailure& failure) {
    const bool is_refusal = failure && failure->cause == Failure::kRefused;
    transaction.has_failed_conditions =
        is_refusal && std::ranges::any_of(transaction.writes, has_failed_condition);
    return is_refusal && !transaction.has_failed_conditions;
  };
  Attempt first(maps, transaction);
  MaybeFailure failure = first.run(Attempt::kPipelined);
  if (first.has_given_up()) failure = Attempt(maps, transaction).run(Attempt::kRunByRun);
  // The next attempt finds that row.
  if (is_refused(failure) && has_lost_race(maps, transaction))
    failure = Attempt(maps, transaction).run(Attempt::kRunByRun);
  if (is_refused(failure) && failure->is_violation && transaction.may_reorder)
    failure = Attempt(maps, transaction).run(Attempt::kReordered);
  is_refused(failure);
  return failure;
}

}  // namespace cobnut::store_program
