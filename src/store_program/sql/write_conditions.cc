// The part of WriteBatch that decides whether a write may run: its fields, its conditions, and the
// state of its row.
#include <algorithm>

#include "store_program/sql/write_batch.h"
#include "store_protocol/cell_equality.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {

MaybeFailure WriteBatch::check(const Write& write) const {
  if (!table_.key.fits(write.key)) {
    return refused("the key " + in_quotes(write.key) + " does not fit the " + table_.key.name() +
                   ", which takes " + table_.key.fitting_keys());
  }
  if (write.action == Write::kExpire && table_.expiry && settings_.table.empty()) {
    return refused("PEXPIREAT alone needs the setting table");
  }
  if (write.action != Write::kSave) return {};
  size_t known = 0;
  for (const Column& column : table_.values) {
    const std::string* value = given_value(write, column).value_or(nullptr);
    known += value != nullptr;
    if (value && !column.takes(*value)) {
      return refused("the column " + in_quotes(column.name) +
                     " holds only UTF-8 text without zero bytes");
    }
  }
  if (known >= write.row.fields.size()) return {};
  for (const auto& field : write.row.fields) {
    if (table_.key.has(field.first)) {
      const std::string part = table_.key.fields_of(write.key)[field.first];
      if (field.second == part) continue;
      return refused("the column " + in_quotes(field.first) +
                     " is part of the key, so it can only be set to " + in_quotes(part));
    }
    if (std::ranges::count(table_.values, field.first, &Column::name) == 0) {
      return refused("there is no field " + in_quotes(field.first));
    }
  }
  return {};
}

// Appends calls that lock the rows of the steps with conditions. The last one gives their cells.
void WriteBatch::ask_cells(std::span<const Step> steps, std::vector<SqlCall>& calls) {
  SqlCall call{.sql = &table_.statements[SqlTable::kCompare], .map = &database_};
  for (const Step& step : steps) {
    if (!step.write->conditions.empty()) add_key(*step.write, call);
  }
  if (call.sql->is_own && !dialect_.traits.locks_rows_first) {
    calls.push_back(call);
    calls.back().sql = &table_.statements[SqlTable::kLock];
  }
  calls.push_back(std::move(call));
}

// A write that keeps its row may have been built on it before it expired.
bool WriteBatch::meets_conditions(Write& write, const RowsByKey& rows) const {
  const State state = state_of(write, rows);
  for (Condition& condition : write.conditions) {
    const auto column = settings_.has_hashes()
                            ? std::ranges::find(table_.values, condition.field, &Column::name)
                            : table_.values.begin();
    std::optional<std::string> cell;
    if (state != State::kAbsent && column != table_.values.end()) {
      cell = (*rows.at(write.key))[2 + (column - table_.values.begin())];
    } else if (state != State::kAbsent && table_.key.has(condition.field)) {
      cell = table_.key.fields_of(write.key)[condition.field];
    }
    const bool is_shown = state == State::kLive || write.scope < Write::kCreate;
    condition.has_failed = condition.value
                               ? !cell || !is_shown || !is_same_cell(*cell, *condition.value)
                               : cell && state == State::kLive;
    condition.present = condition.has_failed && state == State::kLive ? cell : std::nullopt;
  }
  return std::ranges::none_of(write.conditions, &Condition::has_failed);
}

MaybeFailure WriteBatch::compare(Step& step) {
  std::vector<SqlCall> calls;
  ask_cells({&step, 1}, calls);
  if (auto failure = database_.change(calls)) return failure;
  const RowsByKey rows = by_key(calls.back().rows);
  if (!calls.back().sql->is_own) step.state = state_of(*step.write, rows);
  const bool is_met = meets_conditions(*step.write, rows);
  const MaybeFailure refusal = refusal_of(step);
  if (refusal && (is_met || step.write->scope == Write::kUpdate)) {
    for (Condition& condition : step.write->conditions) condition.has_failed = false;
    return refuse(refusal->text);
  }
  return is_met ? MaybeFailure() : refuse(failed_condition().text);
}

// An expired row must not come back with old values in its other columns, and without an end.
MaybeFailure WriteBatch::refusal_of(const Step& step) const {
  const Write& write = *step.write;
  if (step.state == State::kLive || write.action != Write::kSave) return {};
  const bool stays_expired = step.state == State::kExpired && !write.row.expires_ms;
  const auto has_seen_row = [](const Condition& each) { return each.value && !each.has_failed; };
  if (write.scope == Write::kUpdate &&
      (step.state == State::kAbsent ||
       (stays_expired && std::ranges::none_of(write.conditions, has_seen_row)))) {
    return refused(kMissingRowHead + in_quotes(write.key) + kMissingRowTail);
  }
  const auto is_given = [&](const Column& column) {
    return given_value(write, column).has_value();
  };
  if (write.scope != Write::kCreate || !stays_expired || !sets_value(write) ||
      std::ranges::all_of(table_.values, is_given))
    return {};
  return refused("the row of the key " + in_quotes(write.key) +
                 " has expired; only a write that sets the whole value or a TTL can renew it");
}

MaybeFailure WriteBatch::keep_existing(std::vector<const std::string*>& keys) {
  std::erase_if(keys, [&](const std::string* key) { return !table_.key.fits(*key); });
  if (keys.empty()) return {};
  SqlCall call{&table_.statements[settings_.table.empty() ? SqlTable::kLoad : SqlTable::kFind]};
  for (const std::string* key : keys) table_.key.bind(*key, call.parameters, texts_);
  if (auto failure = database_.change({&call, 1})) return failure;
  const RowsByKey rows = by_key(call.rows);
  std::erase_if(keys, [&](const std::string* key) { return !rows.contains(*key); });
  return {};
}

}  // namespace cobnut::store_program
