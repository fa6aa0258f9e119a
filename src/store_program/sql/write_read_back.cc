// The part of WriteBatch that finds out whether the rows now differ from what the writes have said.
// The server then loads their keys again.
#include <algorithm>
#include <set>

#include "store_program/sql/write_batch.h"
#include "store_protocol/cell_equality.h"

namespace cobnut::store_program {

MaybeFailure WriteBatch::read_back(Steps& steps) {
  const MaybeFailure failure = find_changed_values(steps);
  return failure ? failure : find_defaults(steps);
}

// Only a value that its column may round or respell costs a query. If several steps write one cell,
// the row has the value of the last.
MaybeFailure WriteBatch::find_changed_values(const Steps& steps) {
  struct Cell {
    Write* write;
    size_t column;
    const std::string* value;
  };
  if (!settings_.load_sql.empty()) return {};
  std::vector<Cell> cells;
  std::set<std::pair<Bytes, size_t>> written_later;
  for (auto step = steps.rbegin(); step != steps.rend(); ++step) {
    Write& write = *step->write;
    if (write.action != Write::kSave || !write.found || is_own_save(write)) continue;
    for (size_t i = 0; i < table_.values.size(); i++) {
      const std::string* const value = given_value(write, table_.values[i]).value_or(nullptr);
      if (value == nullptr || !table_.values[i].may_change(*value)) continue;
      if (written_later.emplace(write.key, i).second) cells.push_back({&write, i, value});
    }
  }
  if (cells.empty()) return {};
  RowsByKey rows;
  if (auto failure = query_rows(SqlTable::kLoad, cells, &Cell::write, rows)) return failure;
  for (const auto& [write, column, value] : cells) {
    const auto row = rows.find(write->key);
    if (row == rows.end()) continue;
    write->has_defaults |= !is_same_cell((*row->second)[2 + column].value_or(""), *value);
  }
  return {};
}

// It reads the rows again, because a trigger may fill them after the statement.
MaybeFailure WriteBatch::find_defaults(Steps& steps) {
  std::erase_if(steps, [&](const Step& step) {
    const Write& write = *step.write;
    return !settings_.has_hashes() || !write.found || write.scope == Write::kWhole ||
           (write.scope < Write::kCreate && !step.inserts) ||
           std::ranges::all_of(table_.values, [&](const Column& column) {
             return write.row.fields.contains(column.name);
           });
  });
  if (steps.empty()) return {};
  RowsByKey rows;
  if (auto failure = query_rows(SqlTable::kFilled, steps, &Step::write, rows)) return failure;
  for (const Step& step : steps) {
    const auto row = rows.find(step.write->key);
    for (size_t i = 0; row != rows.end() && i < table_.values.size(); i++) {
      step.write->has_defaults |=
          (*row->second)[1 + i] == "1" && !step.write->row.fields.contains(table_.values[i].name);
    }
  }
  return {};
}

}  // namespace cobnut::store_program
