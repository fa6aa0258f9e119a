#include "store_program/sql/write_batch.h"

#include <poll.h>

#include <algorithm>
#include <iterator>

namespace cobnut::store_program {
namespace {

// With 1,600 columns, a statement stays below PostgreSQL's 65,535 parameters.
constexpr size_t kRowsOfGroup = 25;

constexpr int kRowLockPauseMs = 5;

}  // namespace

// Rows are locked only where that matters, because a lock costs nearly as much as an update.
MaybeFailure WriteBatch::apply(Steps& steps) {
  MaybeFailure failure =
      dialect_.traits.locks_rows_first ? lock_rows(steps) : find_rows(steps, SqlTable::kFind);
  if (!failure) failure = lock_expired_rows(steps);
  if (!failure && !steps[0].write->conditions.empty()) failure = compare(steps[0]);
  Steps missed, none;
  if (!failure) failure = send(steps, missed);
  if (failure || missed.empty()) return failure;
  // Another session has deleted these rows, or a policy hides them from UPDATE. If an UPDATE misses
  // a locked row too, a trigger has skipped it.
  for (Step& step : missed) step.is_repeated = true;
  failure = find_rows(missed, SqlTable::kLock);
  return failure ? failure : send(missed, none);
}

// Another session may renew a row that a write is about to reset.
MaybeFailure WriteBatch::lock_expired_rows(Steps& steps) {
  const auto resets_row = [](const Step& step) {
    return step.state == State::kExpired && step.write->scope >= Write::kCreate;
  };
  const bool must_lock = has_round_trips() && !dialect_.traits.locks_rows_first &&
                         std::ranges::any_of(steps, resets_row);
  return must_lock ? find_rows(steps, SqlTable::kLock) : MaybeFailure();
}

MaybeFailure WriteBatch::find_rows(Steps& steps, SqlTable::Statement statement) {
  std::vector<SqlCall> calls = ask_states(steps, statement);
  if (calls.empty()) return {};
  if (auto failure = database_.change(calls)) return failure;
  take_states(calls, steps);
  return {};
}

bool WriteBatch::needs_state(const Write& write) const {
  if (is_own(write) || settings_.table.empty()) return false;
  if (is_pipelined_) return true;
  return write.action == Write::kSave &&
         (has_round_trips() || (table_.expiry && write.scope >= Write::kUpdate));
}

std::vector<SqlCall> WriteBatch::ask_states(const Steps& steps, SqlTable::Statement statement) {
  std::vector<SqlCall> calls = {{.sql = &table_.statements[statement], .map = &database_}};
  size_t conditioned = 0;
  for (const Step& step : steps) {
    if (needs_state(*step.write)) add_key(*step.write, calls[0]);
    conditioned += !step.write->conditions.empty();
  }
  if (calls[0].parameters.empty()) return {};
  const Sql& may_group = table_.statements[SqlTable::kMayGroup];
  if (!may_group.text.empty() && !table_.key.is_loose() &&
      (calls[0].keys() >= kRowsOfGroup || conditioned > 1))
    calls.push_back({.sql = &may_group, .parameters = {&name_}, .map = &database_});
  return calls;
}

void WriteBatch::take_states(std::span<SqlCall> calls, Steps& steps) {
  if (!table_.statements[SqlTable::kMayGroup].text.empty())
    may_group_ = calls.size() > 1 && !calls[1].rows.empty();
  const RowsByKey rows = by_key(calls[0].rows);
  for (Step& step : steps) {
    if (needs_state(*step.write)) step.state = state_of(*step.write, rows);
  }
}

// A row that kFind returns, and kLock has skipped, is locked by another session.
MaybeFailure WriteBatch::lock_rows(Steps& steps) {
  std::vector<Step*> wanted;
  for (Step& step : steps) {
    if (!is_own(*step.write) && !settings_.table.empty()) wanted.push_back(&step);
  }
  // Sets the states of the wanted rows, and keeps only the absent ones, or only the others.
  const auto sift = [&](SqlTable::Statement statement, bool keeps_absent) -> MaybeFailure {
    RowsByKey rows;
    if (auto failure = query_rows(statement, wanted, &Step::write, rows)) return failure;
    for (Step* step : wanted) step->state = state_of(*step->write, rows);
    std::erase_if(
        wanted, [&](const Step* step) { return (step->state == State::kAbsent) != keeps_absent; });
    return {};
  };
  const int64_t end_ms = monotonic_clock_ms() + settings_.timeouts.lock_ms - kRowLockPauseMs;
  for (bool is_first = true; !wanted.empty(); is_first = false) {
    if (!is_first && monotonic_clock_ms() >= end_ms) {
      return database_.roll_back().value_or(
          Failure{Failure::kTryAgain, "another session has locked the row"});
    }
    if (!is_first) poll(nullptr, 0, kRowLockPauseMs);
    if (auto failure = sift(SqlTable::kLock, true)) return failure;
    if (auto failure = sift(SqlTable::kFind, false)) return failure;
  }
  return {};
}

WriteBatch::State WriteBatch::state_of(const Write& write, const RowsByKey& rows) {
  const auto row = rows.find(write.key);
  if (row == rows.end()) return State::kAbsent;
  return has_passed(expiry_of((*row->second)[1])) ? State::kExpired : State::kLive;
}

MaybeFailure WriteBatch::send(Steps& steps, Steps& missed) {
  std::vector<SqlCall> calls;
  Steps sent;
  for (Step& step : steps) {
    std::optional<SqlCall> call = call_of(step);
    if (auto failure = has_round_trips() ? MaybeFailure() : run_at_once(step, call)) return failure;
    if (const MaybeFailure refusal = refusal_of(step)) return refuse(refusal->text);
    if (!call) continue;
    calls.push_back(std::move(*call));
    sent.push_back(step);
  }
  if (auto failure = has_round_trips() ? run_remotely(calls, sent) : MaybeFailure()) return failure;
  if (auto failure = judge_counts(calls, sent, missed)) return failure;
  return read_back(sent);
}

// Appends the calls to `groups`, and returns the index of each. Nothing can skip a row of a group.
// So a group has changed all its rows, or has failed.
std::vector<size_t> WriteBatch::group(std::span<SqlCall> calls, const Steps& steps,
                                      std::vector<SqlCall>& groups) {
  std::vector<size_t> group_of;
  for (size_t i = 0; i < calls.size(); i = group_of.size()) {
    const auto is_alike = [&](const Step& step) { return step.shape == steps[i].shape; };
    const bool is_group = may_group_ && steps[i].inserts && i + kRowsOfGroup <= steps.size() &&
                          std::ranges::all_of(std::span(steps).subspan(i, kRowsOfGroup), is_alike);
    const size_t rows = is_group ? kRowsOfGroup : 1;
    group_of.resize(i + rows, groups.size());
    SqlCall& group = groups.emplace_back(SqlCall{.sql = calls[i].sql, .map = &database_});
    if (is_group)
      group.sql =
          &statement_of({true, steps[i].shape->cells, rows, steps[i].shape->may_upsert}).second;
    for (const SqlCall& call : calls.subspan(i, rows))
      std::ranges::copy(call.parameters, std::back_inserter(group.parameters));
  }
  return group_of;
}

MaybeFailure WriteBatch::run_remotely(std::span<SqlCall> calls, Steps& steps) {
  // These statements do not depend on their rows, so the query for those can be sent with them.
  const auto lacks_state = [&](const Write& write) {
    return !dialect_.traits.locks_rows_first && write.action != Write::kSave && !is_own(write);
  };
  SqlCall find{&table_.statements[SqlTable::kFind]};
  for (const Step& step : steps) {
    if (lacks_state(*step.write)) add_key(*step.write, find);
  }
  const bool finds = !find.parameters.empty();
  std::vector<SqlCall> groups;
  if (finds) groups.push_back(std::move(find));
  const std::vector<size_t> group_of = group(calls, steps, groups);
  if (auto failure = database_.change(groups)) return failure;
  const RowsByKey found = finds ? by_key(groups[0].rows) : RowsByKey();
  for (size_t i = 0; i < calls.size(); i++) {
    calls[i].has_changed = groups[group_of[i]].has_changed;
    if (lacks_state(*steps[i].write)) steps[i].state = state_of(*steps[i].write, found);
  }
  return {};
}

// The statement itself finds out whether the row exists. A query follows only if no INSERT does.
MaybeFailure WriteBatch::run_at_once(Step& step, std::optional<SqlCall>& call) {
  if (!call) return {};
  if (auto failure = database_.change({&*call, 1})) return failure;
  const Write& write = *step.write;
  if (call->has_changed || step.inserts || is_own(write)) return {};
  Step as_new{step.write, State::kAbsent};
  if (std::optional<SqlCall> insert = call_of(as_new); insert && as_new.inserts) {
    step = as_new;
    call = std::move(insert);
    return database_.change({&*call, 1});
  }
  SqlCall find{&table_.statements[SqlTable::kFind]};
  add_key(write, find);
  if (auto failure = database_.change({&find, 1})) return failure;
  step.state = state_of(write, by_key(find.rows));
  return {};
}

MaybeFailure WriteBatch::judge_counts(std::span<SqlCall> calls, const Steps& steps, Steps& missed) {
  std::vector<OwnSave> own_saves;
  std::vector<std::pair<const Step*, SqlCall*>> saves;
  Steps deletes;
  for (size_t i = 0; i < steps.size(); i++) {
    const Step& step = steps[i];
    Write& write = *step.write;
    write.found = calls[i].has_changed;
    if (write.found || (step.state == State::kAbsent && !step.inserts)) continue;
    if (is_own_save(write)) {
      own_saves.emplace_back(&write, &calls[i]);
    } else if (write.action == Write::kDelete) {
      if (!is_own(write)) deletes.push_back(step);
    } else if (step.inserts || step.is_repeated) {
      saves.emplace_back(&step, &calls[i]);
    } else {
      missed.push_back(step);
    }
  }
  if (auto failure = judge_uncounted(own_saves)) return failure;
  if (auto failure = judge_skipped_saves(saves)) return failure;
  return judge_skipped_deletes(deletes, missed);
}

// A trigger may skip an UPDATE that changes nothing, or put a new row into a child table.
MaybeFailure WriteBatch::judge_skipped_saves(
    std::span<const std::pair<const Step*, SqlCall*>> saves) {
  if (saves.empty()) return {};
  std::map<std::string, std::string> defaults;
  const auto resets = [](const auto& save) {
    return std::ranges::count(save.first->shape->cells, WriteShape::kDefault) > 0;
  };
  if (auto failure = std::ranges::any_of(saves, resets) ? ask_defaults(defaults) : MaybeFailure())
    return failure;
  std::map<WriteShape, Sql> queries;
  std::vector<SqlCall> calls;
  for (const auto& [step, call] : saves) {
    // A row that was surely absent only has to exist now, since a trigger may change its values.
    const bool is_new_row = step->inserts && has_round_trips();
    const auto [query, is_first] = queries.try_emplace(is_new_row ? WriteShape() : *step->shape);
    if (is_first) query->second = has_cells_sql(settings_, table_, query->first, defaults);
    calls.push_back({&query->second, call->parameters});
    calls.back().parameters.resize(query->second.parameters.size());
  }
  if (auto failure = database_.change(calls)) return failure;
  for (size_t i = 0; i < calls.size(); i++) {
    if (calls[i].rows.empty()) return refuse_skipped(*saves[i].first);
    saves[i].first->write->found = true;
  }
  return {};
}

// PostgreSQL is asked each time, because Q2 does not notice a new default there.
MaybeFailure WriteBatch::ask_defaults(std::map<std::string, std::string>& defaults) {
  const Sql sql{"save", dialect_.traits.defaults_sql, {Column::kText}};
  if (sql.text.empty()) {
    for (const Column& column : table_.values) defaults[column.name] = column.default_sql;
    if (table_.expiry) defaults[table_.expiry->name] = table_.expiry->default_sql;
    std::erase_if(defaults, [](const auto& each) { return each.second == "DEFAULT"; });
    return {};
  }
  SqlCall call{&sql, {&name_}};
  if (auto failure = database_.change({&call, 1})) return failure;
  for (const Cells& row : call.rows) defaults[row[0].value_or("")] = row[1].value_or("NULL");
  return {};
}

// A trigger may mark a row, so that loads no longer find it. A row that they do find may be a new
// one of another session, so its DELETE is repeated once.
MaybeFailure WriteBatch::judge_skipped_deletes(const Steps& deletes, Steps& missed) {
  if (deletes.empty()) return {};
  RowsByKey rows;
  if (auto failure = query_rows(SqlTable::kLoad, deletes, &Step::write, rows)) return failure;
  for (const Step& step : deletes) {
    if (state_of(*step.write, rows) != State::kLive) continue;
    if (!settings_.has_hashes() && !(*rows.at(step.write->key))[2]) continue;
    if (step.is_repeated) return refuse_skipped(step);
    missed.push_back(step);
  }
  return {};
}

// nullopt: the write changes nothing.
std::optional<SqlCall> WriteBatch::call_of(Step& step) {
  const Write& write = *step.write;
  SqlCall call{
      &table_.statements[write.action == Write::kDelete ? SqlTable::kDelete : SqlTable::kSave]};
  add_key(write, call);
  if (write.action == Write::kDelete) return call;
  const bool is_save = write.action == Write::kSave;
  const bool has_value = sets_value(write);
  shape_.inserts = step.inserts = step.state == State::kAbsent;
  if (step.inserts && (!has_value || write.scope == Write::kUpdate)) return std::nullopt;

  const bool renews = step.state == State::kExpired && write.scope >= Write::kCreate && has_value;
  const bool resets = settings_.has_hashes() && (renews || write.scope == Write::kReplace);
  const auto add = [&](std::optional<const std::string*> given, bool gets_default) {
    shape_.cells.push_back(given          ? WriteShape::kGiven
                           : gets_default ? WriteShape::kDefault
                                          : WriteShape::kStays);
    if (given) call.parameters.push_back(*given);
  };
  shape_.may_upsert = !database_.refuses_upserts() && !is_pipelined_ && write.conditions.empty();
  shape_.cells.clear();
  for (const Column& column : table_.values) {
    add(is_save ? given_value(write, column) : std::nullopt, resets);
  }
  if (table_.expiry)
    add(write.keeps_expiry ? std::nullopt : std::optional(given_expiry(write)), renews);
  if (is_own_save(write)) return call;
  if (!has_value &&
      std::ranges::count(shape_.cells, WriteShape::kStays) == std::ssize(shape_.cells))
    return std::nullopt;

  const auto& [shape, sql] = statement_of(shape_);
  step.shape = &shape;
  call.sql = &sql;
  return call;
}

bool WriteBatch::sets_value(const Write& write) const {
  if (write.action != Write::kSave) return false;
  return settings_.has_hashes() ? write.scope == Write::kWhole || !write.row.fields.empty()
                                : write.has_value;
}

const std::pair<const WriteShape, Sql>& WriteBatch::statement_of(const WriteShape& shape) {
  const auto [entry, is_new] = statements_.try_emplace(shape);
  if (is_new) entry->second = write_sql(settings_, table_, shape);
  return *entry;
}

// nullopt: the write does not name the column. nullptr: it sets NULL.
std::optional<const std::string*> WriteBatch::given_value(const Write& write,
                                                          const Column& column) const {
  if (!settings_.has_hashes())
    return write.has_value ? std::optional(&write.row.value) : std::nullopt;
  const auto field = write.row.fields.find(column.name);
  if (field != write.row.fields.end()) return &field->second;
  if (write.scope == Write::kWhole || std::ranges::count(write.removed, column.name) > 0)
    return nullptr;
  return std::nullopt;
}

const std::string* WriteBatch::given_expiry(const Write& write) {
  if (!write.row.expires_ms) return nullptr;
  return &texts_.emplace_back(dialect_.time_text(*table_.expiry, *write.row.expires_ms));
}

// The user's `save` has counted no row for these. That is right if the batch is sent for the second
// time, and if a trigger does the work.
MaybeFailure WriteBatch::judge_uncounted(std::span<const OwnSave> saves) {
  if (saves.empty()) return {};
  RowsByKey rows;
  if (auto failure = query_rows(SqlTable::kLoad, saves, &OwnSave::first, rows)) return failure;
  for (const auto& [write, call] : saves) {
    const auto row = rows.find(write->key);
    if (row != rows.end() && is_stored(*write, *row->second)) continue;
    if (auto failure = database_.find_uncounted_change(*call)) return failure;
    if (!call->has_changed)
      return refuse("save has changed no row for the key " + in_quotes(write->key));
  }
  return {};
}

bool WriteBatch::is_stored(const Write& write, const Cells& row) const {
  for (size_t i = 0; i < table_.values.size(); i++) {
    const std::string* value = given_value(write, table_.values[i]).value_or(nullptr);
    if (value ? row[2 + i] != *value : row[2 + i].has_value()) return false;
  }
  return !table_.expiry || expiry_of(row[1]) == write.row.expires_ms;
}

// Afterwards the first cell of each row is its whole key.
WriteBatch::RowsByKey WriteBatch::by_key(std::vector<Cells>& rows) const {
  table_.key.join(rows);
  RowsByKey index(rows.size());
  for (const Cells& row : rows) {
    if (row[0]) index.emplace(*row[0], &row);
  }
  return index;
}

bool WriteBatch::is_own_save(const Write& write) const {
  return write.action == Write::kSave && !settings_.save_sql.empty();
}

bool WriteBatch::is_own(const Write& write) const {
  return write.action == Write::kDelete ? !settings_.delete_sql.empty() : is_own_save(write);
}

MaybeFailure WriteBatch::refuse_skipped(const Step& step) {
  const std::string key = in_quotes(step.write->key);
  if (step.inserts && table_.key.is_loose())
    return refuse("the table takes the key " + key + " for another one, or has skipped its row");
  return refuse("a trigger, a rule or a policy has skipped the row of the key " + key);
}

MaybeFailure WriteBatch::refuse(std::string cause) {
  return database_.roll_back().value_or(refused(std::move(cause)));
}

}  // namespace cobnut::store_program
