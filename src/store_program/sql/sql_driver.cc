#include "store_program/sql/sql_driver.h"

#include <algorithm>

#include "base/clock.h"
#include "base/numbers.h"

namespace cobnut::store_program {
namespace {

// FNV-1a. All versions of the program must find the same lock for a name.
uint64_t lock_of(Bytes name) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : name) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return hash;
}

// The cell may also have a fraction, or be infinite.
std::optional<int64_t> expiry_of(const std::optional<std::string>& cell) {
  if (!cell) return std::nullopt;
  if (const std::optional<int64_t> ms = parse_int(*cell)) return ms;
  const std::optional<double> ms = parse_double(*cell);
  if (!ms || *ms >= 0x1p63) return std::nullopt;
  return static_cast<int64_t>(std::max(*ms, 0.0));
}

bool has_passed(std::optional<int64_t> expires_ms) {
  return expires_ms && *expires_ms <= wall_clock_ms();
}

}  // namespace

template <typename Work>
MaybeFailure SqlDriver::in_session(Work work) {
  MaybeFailure failure;
  const bool has_ended = !is_open() && fence_ != Fence::kNone;
  if (!is_open()) failure = has_ended ? away(last_failure_ + " (FENCE again)") : connect();
  if (!failure) failure = work();
  if (!failure || failure->cause == Failure::kRefused) return failure;
  if (!has_ended) last_failure_ = failure->text;
  close();
  if (fence_ == Fence::kHeld || fence_ == Fence::kEnded) {
    fence_ = is_lock_lost() ? Fence::kLost : Fence::kEnded;
  }
  if (fence_ == Fence::kLost) return Failure{Failure::kFenced, "another FENCE has taken the name"};
  return failure;
}

MaybeFailure SqlDriver::connect() {
  close();
  if (auto failure = open()) return failure;
  return inspect();
}

MaybeFailure SqlDriver::inspect() {
  std::vector<Column> columns;
  MaybeFailure failure = describe(all_columns_sql(settings_), columns);
  if (!failure) {
    Result<Table> table = lay_out_table(settings_, columns);
    if (!table) return misconfigured(table.error());
    table_ = std::move(*table);
    failure = prepare();
  }
  // No key or value of a client is involved here.
  if (failure && failure->cause == Failure::kRefused) failure->cause = Failure::kMisconfigured;
  return failure;
}

MaybeFailure SqlDriver::check_parameters(const Table::Sql& sql, size_t count) {
  if (count == sql.parameters.size()) return {};
  return misconfigured("the statement has " + to_text(count) + " parameters, and must have " +
                       to_text(sql.parameters.size()));
}

MaybeFailure SqlDriver::ping() {
  return in_session([&]() -> MaybeFailure {
    std::vector<Cells> none;
    const MaybeFailure failure = select(Table::kLoad, {std::nullopt}, none);
    return failure && failure->cause == Failure::kRefused ? misconfigured(failure->text) : failure;
  });
}

MaybeFailure SqlDriver::load(Rows& rows) {
  std::vector<Cells> result;
  const auto query = [&] {
    Cells keys;
    for (const auto& entry : rows) {
      if (table_.key.fits(entry.first)) keys.emplace_back(entry.first);
    }
    return select(Table::kLoad, keys, result);
  };
  if (auto failure = in_session(query)) return failure;
  for (Cells& cells : result) {
    const auto asked = cells[0] ? rows.find(*cells[0]) : rows.end();
    Row row{.expires_ms = expiry_of(cells[1])};
    if (asked == rows.end() || has_passed(row.expires_ms)) continue;
    if (settings_.has_hashes()) {
      for (size_t i = 0; i < table_.values.size(); i++) {
        if (cells[2 + i]) row.fields[table_.values[i].name] = std::move(*cells[2 + i]);
      }
    } else if (cells[2]) {
      row.value = std::move(*cells[2]);
    } else {
      continue;
    }
    asked->second = std::move(row);
  }
  return {};
}

MaybeFailure SqlDriver::write(std::span<Write> writes) {
  const auto has_unknown_field = [&](const Write& write) {
    const auto is_set = [&](const Column& column) {
      return write.row.fields.contains(column.name);
    };
    return std::ranges::count_if(table_.values, is_set) < std::ssize(write.row.fields);
  };
  return in_session([&]() -> MaybeFailure {
    if (std::ranges::any_of(writes, has_unknown_field)) {  // the table may have got a new column
      if (auto failure = inspect()) return failure;
    }
    std::vector<Change> changes;
    for (Write& write : writes) {
      if (auto failure = add_change(write, changes)) return failure;
    }
    return commit(changes);
  });
}

// Moves the values out of `write`.
MaybeFailure SqlDriver::add_change(Write& write, std::vector<Change>& changes) {
  if (!table_.key.fits(write.key)) {
    return refused("the key " + in_quotes(write.key) + " does not fit the column " +
                   in_quotes(table_.key.name));
  }
  Change change{Table::kDelete, {write.key}, &write.found};
  if (write.action == Write::kExpire) {
    if (!table_.expiry) return {};
    if (settings_.table.empty()) return refused("PEXPIREAT alone needs the setting table");
    change.statement = Table::kExpire;
  } else if (write.action == Write::kSave) {
    change.statement = Table::kSave;
    auto& fields = write.row.fields;
    if (!settings_.has_hashes()) fields[settings_.value_column] = std::move(write.row.value);
    for (const Column& column : table_.values) {
      std::optional<std::string>& cell = change.parameters.emplace_back();
      if (auto field = fields.extract(column.name)) cell = std::move(field.mapped());
      if (cell && !column.takes(*cell)) {
        return refused("the column " + in_quotes(column.name) +
                       " holds only UTF-8 text without zero bytes");
      }
    }
    if (!fields.empty()) return refused("there is no field " + in_quotes(fields.begin()->first));
  }
  if (write.action != Write::kDelete && table_.expiry) {
    std::optional<std::string>& cell = change.parameters.emplace_back();
    if (write.row.expires_ms)
      cell = table_.expiry->time_text(*write.row.expires_ms, settings_.kind);
  }
  changes.push_back(std::move(change));
  return {};
}

MaybeFailure SqlDriver::fields(std::vector<std::string>& names) {
  if (auto failure = in_session([&] { return inspect(); })) return failure;
  for (const Column& column : table_.values) names.push_back(column.name);
  return {};
}

MaybeFailure SqlDriver::fence(Bytes name, Bytes owner) {
  if (settings_.kind == Kind::kSqlite && settings_.is_read_only) return Driver::fence(name, owner);
  lock_ = lock_of(name);
  MaybeFailure failure = connect();
  if (!failure) failure = take_lock();
  if (failure) close();
  if (failure) last_failure_ = failure->text;
  fence_ = failure ? Fence::kFailed : Fence::kHeld;
  return failure;
}

MaybeFailure SqlDriver::scan(const std::optional<std::string>& after, size_t count, Page& page) {
  if (settings_.table.empty()) return Driver::scan(after, count, page);
  Cells parameters = {to_text(count)};
  if (after) parameters.push_back(after);
  std::vector<Cells> result;
  const Table::Statement statement = after ? Table::kNextPage : Table::kFirstPage;
  if (auto failure = in_session([&] { return select(statement, parameters, result); })) {
    return failure;
  }
  for (const Cells& cells : result) {
    if (table_.key.fits(*cells[0]) && !has_passed(expiry_of(cells[1]))) {
      page.keys.push_back(*cells[0]);
    }
  }
  if (result.size() == count) page.last = result.back()[0];
  return {};
}

}  // namespace cobnut::store_program
