#include "store_program/sql/table.h"

#include <algorithm>

#include "base/clock.h"
#include "base/format.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "store_program/driver.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

using NameList = std::vector<std::string>;

Mutex settled_keys_mutex;
// By table. A process serves one address.
std::map<NameList, NameList> settled_keys GUARDED_BY(settled_keys_mutex);

// The line end closes a comment at the end of the user's SQL.
std::string own_load(const Settings& settings) {
  const std::string& sql = settings.load_sql;
  return "(" + sql.substr(0, sql.find_last_not_of("; \t\r\n") + 1) + "\n) AS loaded";
}

std::vector<std::string> named_columns(const ColumnNames& columns) {
  std::vector<std::string> names = columns.key;
  names.insert(names.end(), columns.fields.begin(), columns.fields.end());
  names.insert(names.end(), {columns.value, columns.expiry});
  std::erase(names, "");
  return names;
}

// The parts of which statements are made.
struct Clauses {
  const Settings& settings;
  const SqlTable& table;
  const SqlDialect& dialect = SqlDialect::of(settings);

  std::string from() const { return " FROM " + table_name(settings); }
  std::string expiry_in_ms() const {
    return table.expiry ? dialect.unix_ms(*table.expiry) : "NULL";
  }
  std::string full_name(const Column& column) const {
    return table_name(settings) + "." + dialect.name(column.name);
  }

  // `text_of` gets each column of the key, and its parameter.
  template <typename TextOf>
  std::string for_key(Bytes separator, TextOf text_of) const {
    return sql_list(table.key.size(), separator,
                    [&](size_t i) { return text_of(table.key.columns[i], sql_parameter(i)); });
  }

  std::string select_key() const {
    return "SELECT " +
           for_key(", ", [&](const Column& column, Bytes) { return dialect.key_part(column); });
  }

  std::string select_row() const {
    std::string select = select_key() + ", " + expiry_in_ms();
    for (const Column& column : table.values) select += ", " + dialect.value(column);
    return select;
  }

  // A key must not change the row of another spelling.
  std::string has_same_bytes() const {
    return for_key(" AND ", [&](const Column& column, const std::string& parameter) {
      return column.is_loose ? dialect.has_same_bytes(full_name(column), parameter) : "1 = 1";
    });
  }

  std::string where_key() const {
    const auto is_equal = [&](const Column& column, const std::string& parameter) {
      return dialect.name(column.name) + " = " + parameter;
    };
    return " WHERE " + for_key(" AND ", is_equal) + " AND " + has_same_bytes();
  }

  Sql query_for_keys(SqlDialect::Use use, const std::string& select, const char* end = "") const {
    const auto text = [&](size_t keys) {
      return select + from() + " WHERE " + dialect.is_among(table.key, keys, use) + end;
    };
    Sql sql{use == SqlDialect::Use::kBatch ? "save" : "load", text(1), table.key.types(), true};
    for (const size_t keys : dialect.traits.key_lists) sql.texts_by_keys[keys] = text(keys);
    return sql;
  }
};

// The user's `load` may give a column another type than the table does. So what it gives in UTC
// is not converted.
SqlTable without_instants(SqlTable table) {
  const auto adapt = [](Column& column) {
    if (column.type == Column::kInstant) column.type = Column::kTimestamp;
  };
  std::ranges::for_each(table.key.columns, adapt);
  std::ranges::for_each(table.values, adapt);
  if (table.expiry) adapt(*table.expiry);
  return table;
}

void add_load(const Settings& settings, SqlTable& table) {
  const bool has_utc = !settings.load_sql.empty() && settings.own_sql_has_utc;
  const SqlTable loaded = has_utc ? without_instants(table) : table;
  const Clauses sql{settings, loaded};
  const std::string select = sql.select_row();
  table.statements[SqlTable::kLoad] =
      settings.load_sql.empty()
          ? sql.query_for_keys(SqlDialect::Use::kLoad, select)
          : Sql{"load", select + " FROM " + own_load(settings), table.key.types(), true, true};
  table.statements[SqlTable::kCompare] = table.statements[SqlTable::kLoad];
  if (settings.load_sql.empty() && !sql.dialect.traits.locks_rows_first) {
    table.statements[SqlTable::kCompare] =
        sql.query_for_keys(SqlDialect::Use::kBatch, select, sql.dialect.traits.lock_rows);
  }
}

void add_pages(const Settings& settings, SqlTable& table) {
  const Clauses sql{settings, table};
  const auto is_ordered = [&](const Column& column, Bytes) {
    return sql.dialect.is_ordered(column);
  };
  const auto full_name = [&](const Column& column, Bytes) {
    return sql.dialect.sort_key(column, sql.full_name(column));
  };
  const std::string order = " ORDER BY " + sql.for_key(", ", full_name) + " LIMIT $1";
  std::vector<Column::Type> count_and_key = table.key.types();
  count_and_key.insert(count_and_key.begin(), Column::kInteger);
  const auto add = [&](SqlTable::Statement first, SqlTable::Statement next,
                       const std::string& page) {
    table.statements[first] = {"scan", page + order, {Column::kInteger}};
    table.statements[next] = {"scan", page + " AND " + sql.dialect.is_after(table.key) + order,
                              count_and_key};
  };
  const std::string unordered =
      sql.from() + " WHERE NOT (" + sql.for_key(" AND ", is_ordered) + ")";
  table.statements[SqlTable::kUnordered] = {
      "scan", sql.select_key() + ", (SELECT count(*)" + unordered + ")" + unordered + " LIMIT 1"};
  std::string from = sql.from() + " WHERE " + sql.for_key(" AND ", is_ordered);
  add(SqlTable::kFirstKeys, SqlTable::kNextKeys, sql.select_key() + ", NULL" + from);
  if (!settings.has_hashes())
    from += " AND " + sql.dialect.name(settings.columns.value) + " IS NOT NULL";
  add(SqlTable::kFirstPage, SqlTable::kNextPage,
      sql.select_key() + ", " + sql.expiry_in_ms() + from);
}

void add_queries_of_batch(const Settings& settings, SqlTable& table) {
  const Clauses sql{settings, table};
  const SqlDialect::Traits& traits = sql.dialect.traits;
  const std::string find = sql.select_key() + ", " + sql.expiry_in_ms();
  std::string filled = sql.select_key();
  for (const Column& column : table.values) {
    filled += ", CASE WHEN " + sql.dialect.name(column.name) + " IS NOT NULL THEN 1 ELSE 0 END";
  }
  table.statements[SqlTable::kFind] = sql.query_for_keys(SqlDialect::Use::kBatch, find);
  table.statements[SqlTable::kLock] =
      sql.query_for_keys(SqlDialect::Use::kBatch, find, traits.lock_rows);
  table.statements[SqlTable::kFilled] = sql.query_for_keys(SqlDialect::Use::kBatch, filled);
  table.statements[SqlTable::kMayGroup] = {"save", traits.may_group_sql, {Column::kText}};
}

void add_save(const Settings& settings, SqlTable& table) {
  Sql& save = table.statements[SqlTable::kSave];
  if (settings.save_sql.empty()) {
    const std::vector cells(table.values.size() + table.expiry.has_value(), WriteShape::kGiven);
    save = write_sql(settings, table, {true, cells});
    if (!SqlDialect::of(settings).traits.has_upsert)
      table.statements[SqlTable::kUpdate] = write_sql(settings, table, {false, cells});
    return;
  }
  save = {"save", settings.save_sql, table.key.types(), false, true};
  for (const Column& column : table.values) save.parameters.push_back(column.type);
  if (table.expiry) save.parameters.push_back(table.expiry->type);
}

void add_delete(const Settings& settings, SqlTable& table) {
  const Clauses sql{settings, table};
  const bool is_own = !settings.delete_sql.empty();
  const std::string text = is_own ? settings.delete_sql : "DELETE" + sql.from() + sql.where_key();
  table.statements[SqlTable::kDelete] = {"delete", text, table.key.types(), false, is_own};
}

Result<std::vector<std::string>> key_names(const Settings& settings, std::vector<Column> columns) {
  if (!settings.columns.key.empty()) return settings.columns.key;
  std::ranges::sort(columns, {}, &Column::key_rank);
  std::vector<std::string> primary;
  for (const Column& column : columns) {
    if (column.key_rank > 0) primary.push_back(column.name);
  }
  return settle_key(settings, primary);
}

// REQUIRES: all named columns exist.
SqlTable choose_columns(const Settings& settings, std::span<const std::string> key,
                        const std::vector<Column>& columns) {
  const ColumnNames& names = settings.columns;
  const auto named = [&](const std::string& name) {
    return *std::ranges::find(columns, name, &Column::name);
  };
  SqlTable table;
  for (const std::string& name : key) {
    Column& column = table.key.columns.emplace_back(named(name));
    if (settings.kind == DriverKind::kMysql && column.form.kind == KeyForm::kDecimal)
      column.type = Column::kDecimal;
  }
  for (const std::string& name : names.fields) table.values.push_back(named(name));
  if (!names.value.empty()) table.values.push_back(named(names.value));
  if (!names.expiry.empty()) table.expiry = named(names.expiry);
  if (!settings.has_all_columns()) return table;
  for (const Column& column : columns) {
    const bool is_named = column.name == names.expiry || table.key.has(column.name);
    if (!is_named && (!column.is_generated || settings.is_read_only))
      table.values.push_back(column);
  }
  return table;
}

Status check_chosen_columns(const Settings& settings, const SqlTable& table) {
  for (const Column& column : table.key.columns) {
    if (column.can_be_key()) continue;
    return Error{"the key column " + in_quotes(column.name) +
                 " must hold integers, decimals, dates, times, UUIDs, enums, bytes,"
                 " or text that is compared exactly"};
  }
  for (const Column& column : table.values) {
    if (table.key.has(column.name)) {
      return Error{"columns has only a value, but " + in_quotes(column.name) +
                   " is in the primary key; leave it out, or write 'KEY, VALUE'"};
    }
    if (!column.is_generated || !settings.has_hashes() || settings.is_read_only) continue;
    return Error{"the column " + in_quotes(column.name) +
                 " is generated, so a map that writes must leave it out of columns"};
  }
  if (SqlDialect::of(settings).traits.has_strict_types && table.expiry &&
      !table.expiry->is_time() &&
      (table.expiry->type != Column::kInteger || table.expiry->limit < INT64_MAX)) {
    return Error{"the expiry column " + in_quotes(table.expiry->name) +
                 " must be a timestamp, or a bigint for Unix milliseconds"};
  }
  return Ok{};
}

}  // namespace

std::string all_columns_sql(const Settings& settings) {
  return "SELECT * FROM " + (settings.table.empty() ? own_load(settings) : table_name(settings));
}

Status check_named_columns(const Settings& settings, const std::vector<Column>& columns) {
  for (const std::string& name : named_columns(settings.columns)) {
    if (std::ranges::count(columns, name, &Column::name) > 0) continue;
    return Error{"there is no column " + in_quotes(name) + " among " +
                 sql_list(columns.size(), ", ", [&](size_t i) { return columns[i].name; })};
  }
  return Ok{};
}

Result<SqlTable> lay_out_table(const Settings& settings, const std::vector<Column>& columns) {
  RETURN_IF_ERROR(check_named_columns(settings, columns));
  Result<std::vector<std::string>> key = key_names(settings, columns);
  RETURN_IF_ERROR(key);
  SqlTable table = choose_columns(settings, *key, columns);
  RETURN_IF_ERROR(check_chosen_columns(settings, table));
  add_load(settings, table);
  if (!settings.table.empty()) add_pages(settings, table);
  if (settings.is_read_only) return table;
  if (!settings.table.empty()) add_queries_of_batch(settings, table);
  add_save(settings, table);
  add_delete(settings, table);
  return table;
}

Result<NameList> settle_key(const Settings& settings, const NameList& primary) {
  if (primary.empty())
    return Error{"the table has no primary key, so columns must name the key, as in 'id, *'"};
  if (primary.size() > kKeyColumnsMax)
    return Error{formatted("the primary key has more than {} columns", kKeyColumnsMax)};
  const MutexLock lock(settled_keys_mutex);
  const NameList& key = settled_keys.try_emplace(settings.table, primary).first->second;
  if (key == primary) return key;
  return Error{"the primary key is no longer " +
               sql_list(key.size(), ", ", [&](size_t i) { return in_quotes(key[i]); }) +
               ", so columns must name the key"};
}

// A join that must not sort may fall back to reading a whole table for each row.
void adapt_to_grouping(const Settings& settings, bool has_one_source, SqlTable& table) {
  for (const SqlTable::Statement page :
       {SqlTable::kFirstPage, SqlTable::kNextPage, SqlTable::kFirstKeys, SqlTable::kNextKeys})
    table.statements[page].avoids_sorting = has_one_source;
  if (table.key.size() == 1) return;
  const Clauses sql{settings, table};
  table.statements[SqlTable::kLoad] =
      sql.query_for_keys(SqlDialect::Use::kLoadOfGroups, sql.select_row());
  table.loads_combinations = true;
}

std::string table_name(const Settings& settings) {
  return sql_list(settings.table.size(), ".",
                  [&](size_t i) { return SqlDialect::of(settings).name(settings.table[i]); });
}

std::string named_columns_sql(const Settings& settings) {
  const std::vector<std::string> names = named_columns(settings.columns);
  const auto quoted = [&](size_t i) { return SqlDialect::of(settings).name(names[i]); };
  return "SELECT " + sql_list(names.size(), ", ", quoted) + " FROM " + table_name(settings);
}

// An INSERT also updates if it can, because another session may insert the row at the same time.
Sql write_sql(const Settings& settings, const SqlTable& table, const WriteShape& shape) {
  const Clauses clauses{settings, table};
  const SqlDialect& dialect = clauses.dialect;
  Sql sql{"save", "", table.key.types()};
  const std::string key = dialect.names(table.key);
  std::string names = key, updates;
  for (size_t i = 0; i < shape.cells.size(); i++) {
    if (shape.cells[i] == WriteShape::kStays) continue;
    const Column& column = i < table.values.size() ? table.values[i] : *table.expiry;
    const std::string name = dialect.name(column.name);
    updates.append(updates.empty() ? "" : ", ").append(name).append(" = ");
    if (shape.cells[i] == WriteShape::kDefault) {
      updates += column.default_sql;
      continue;
    }
    sql.parameters.push_back(column.type);
    names.append(", ").append(name);
    updates += shape.inserts ? "excluded." + name : "$" + to_text(sql.parameters.size());
  }
  if (updates.empty()) {  // the write has only the key, and must count its row all the same
    const Column& any = table.values.empty() ? table.key.columns.back() : table.values[0];
    updates = dialect.name(any.name) + " = " + clauses.full_name(any);
  }
  if (!shape.inserts) {
    sql.text = "UPDATE " + table_name(settings) + " SET " + updates + clauses.where_key();
    return sql;
  }
  const size_t width = sql.parameters.size();
  std::string rows = "$1";
  for (size_t i = 1; i < shape.rows * width; i++) {
    if (i >= width) sql.parameters.push_back(sql.parameters[i - width]);
    rows += (i % width == 0 ? "), ($" : ", $") + to_text(i + 1);
  }
  sql.text = "INSERT INTO " + table_name(settings) + " (" + names + ")" +
             dialect.traits.before_values + " VALUES (" + rows + ")";
  if (dialect.traits.has_upsert && shape.may_upsert) {
    sql.text += " ON CONFLICT (" + key + ") DO UPDATE SET " + updates + " WHERE " +
                clauses.has_same_bytes();
  }
  return sql;
}

Sql has_cells_sql(const Settings& settings, const SqlTable& table, const WriteShape& shape,
                  const std::map<std::string, std::string>& defaults) {
  const Clauses clauses{settings, table};
  Sql sql{"save", "SELECT 1" + clauses.from() + clauses.where_key(), table.key.types()};
  for (size_t i = 0; i < shape.cells.size(); i++) {
    const Column& column = i < table.values.size() ? table.values[i] : *table.expiry;
    const auto known = defaults.find(column.name);
    if (shape.cells[i] == WriteShape::kDefault && known != defaults.end())
      sql.text += " AND " + clauses.dialect.has_value(column, "(" + known->second + ")");
    if (shape.cells[i] != WriteShape::kGiven) continue;
    sql.text += " AND " + clauses.dialect.has_value(column, sql_parameter(sql.parameters.size()));
    sql.parameters.push_back(column.type);
  }
  return sql;
}

Sql repeated_key_sql(const Settings& settings, const SqlTable& table) {
  const Clauses sql{settings, table};
  const auto is_repeated = [&](const Column& column, Bytes) {
    return "count(" + sql.dialect.name(column.name) + ") > 1";
  };
  return {"check", sql.select_key() + sql.from() + " GROUP BY " + sql.dialect.names(table.key) +
                       " HAVING " + sql.for_key(" AND ", is_repeated) + " LIMIT 1"};
}

Sql some_expiries_sql(const Settings& settings, const SqlTable& table) {
  const Clauses sql{settings, table};
  return {"check", "SELECT " + sql.expiry_in_ms() + sql.from() + " LIMIT 1000"};
}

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

}  // namespace cobnut::store_program
