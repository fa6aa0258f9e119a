#include "store_program/sql/table.h"

#include <algorithm>
#include <ctime>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "store_program/driver.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kColumnKeyBytesMax = 2'600;  // an entry of PostgreSQL's indexes has 2,704 bytes
constexpr int64_t kLastTimestampMs = 253'402'300'799'999;  // the end of the year 9999
constexpr Bytes kZeroUuid = "00000000-0000-0000-0000-000000000000";

bool is_canonical_uuid(Bytes key) {
  std::string shape(key);
  std::ranges::replace_if(
      shape, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); }, '0');
  return shape == kZeroUuid;
}

std::string sql_name(Bytes name) {
  std::string text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + '"';
}

// The line end closes a comment at the end of the user's SQL.
std::string own_load(const Settings& settings) {
  const std::string& sql = settings.load_sql;
  return "(" + sql.substr(0, sql.find_last_not_of("; \t\r\n") + 1) + "\n) AS loaded";
}

std::string expiry_in_ms(const Settings& settings, const Table& table) {
  if (!table.expiry) return "NULL";
  std::string name = sql_name(table.expiry->name);
  if (settings.kind == Kind::kSqlite) {  // any column can hold numbers and text
    return "CASE typeof(" + name + ") WHEN 'text' THEN round((julianday(" + name +
           ") - 2440587.5) * 86400000) ELSE " + name + " END";
  }
  if (table.expiry->type == Column::kInteger) return name;
  return "floor(extract(epoch FROM " + name + ") * 1000)";
}

// The cast drops the padding.
std::string select_key(const Column& key) {
  return "SELECT " + sql_name(key.name) + (key.is_padded ? "::text" : "");
}

// A key must not change the row of another spelling.
std::string has_same_bytes(const Settings& settings, const Column& key) {
  if (settings.kind == Kind::kSqlite) return sql_name(key.name) + " = $1 COLLATE BINARY";
  if (!key.is_loose) return "true";
  return table_name(settings) + "." + sql_name(key.name) + "::text = $1::text";
}

std::string where_key(const Settings& settings, const Column& key) {
  return " WHERE " + sql_name(key.name) + " = $1 AND " + has_same_bytes(settings, key);
}

// The subquery hides the number of keys from PostgreSQL's planner. For the 1,000 keys of a batch,
// it would read a table of 100,000 rows from end to end.
std::string from_keys_of_batch(const Settings& settings, const Column& key) {
  const std::string from = " FROM " + table_name(settings) + " WHERE " + sql_name(key.name);
  if (settings.kind == Kind::kSqlite) return from + " = $1";
  return from + " = ANY((SELECT $1::" + key.type_sql + "[])::" + key.type_sql + "[])";
}

void add_load(const Settings& settings, Table& table) {
  std::string load = select_key(table.key) + ", " + expiry_in_ms(settings, table);
  for (const Column& column : table.values) load += ", " + sql_name(column.name);
  const bool is_own = !settings.load_sql.empty();
  const char* is_asked = settings.kind == Kind::kSqlite ? " = $1" : " = ANY($1)";
  load +=
      " FROM " + (is_own ? own_load(settings)
                         : table_name(settings) + " WHERE " + sql_name(table.key.name) + is_asked);
  table.statements[Table::kLoad] = {"load", load, {table.key.type}, true, is_own};
}

void add_pages(const Settings& settings, Table& table) {
  const std::string key = sql_name(table.key.name);
  std::string from = " FROM " + table_name(settings) + " WHERE " + key + " IS NOT NULL";
  if (settings.kind == Kind::kSqlite) {  // a cursor could not get past keys of another type
    const Column::Type type = table.key.type;
    from += " AND typeof(" + key + ") = ";
    from += type == Column::kInteger ? "'integer'" : type == Column::kBytes ? "'blob'" : "'text'";
  }
  const auto add = [&](Table::Statement first, Table::Statement next, const std::string& page) {
    const std::string order = " ORDER BY " + table_name(settings) + "." + key + " LIMIT $1";
    table.statements[first] = {"scan", page + order, {Column::kInteger}};
    table.statements[next] = {
        "scan", page + " AND " + key + " > $2" + order, {Column::kInteger, table.key.type}};
  };
  add(Table::kFirstKeys, Table::kNextKeys, select_key(table.key) + ", NULL" + from);
  if (!settings.has_hashes()) from += " AND " + sql_name(settings.columns.value) + " IS NOT NULL";
  add(Table::kFirstPage, Table::kNextPage,
      select_key(table.key) + ", " + expiry_in_ms(settings, table) + from);
}

void add_saves(const Settings& settings, Table& table) {
  auto& statements = table.statements;
  if (!settings.save_sql.empty()) {
    Sql& save = statements[Table::kSave];
    save = {"save", settings.save_sql, {table.key.type}, false, true};
    for (const Column& column : table.values) save.parameters.push_back(column.type);
    if (table.expiry) save.parameters.push_back(table.expiry->type);
    return;
  }
  const std::vector cells(table.values.size() + table.expiry.has_value(), Shape::kGiven);
  statements[Table::kSave] = write_sql(settings, table, {true, cells});

  const std::string from = from_keys_of_batch(settings, table.key);
  const std::string find = select_key(table.key) + ", " + expiry_in_ms(settings, table) + from;
  std::string filled = select_key(table.key);
  for (const Column& column : table.values) {
    filled += ", CAST(" + sql_name(column.name) + " IS NOT NULL AS integer)";
  }
  statements[Table::kFind] = {"save", find, {table.key.type}, true};
  statements[Table::kLock] = {"save", find + " FOR NO KEY UPDATE", {table.key.type}, true};
  statements[Table::kFilled] = {"save", filled + from, {table.key.type}, true};
  statements[Table::kPlain] = {
      "save",
      "SELECT 1 FROM pg_class c WHERE oid = $1::regclass AND relkind = 'r' AND NOT relhasrules"
      " AND NOT relrowsecurity"
      " AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal)",
      {Column::kText}};
}

void add_delete(const Settings& settings, Table& table) {
  const bool is_own = !settings.delete_sql.empty();
  const std::string text =
      is_own ? settings.delete_sql
             : "DELETE FROM " + table_name(settings) + where_key(settings, table.key);
  table.statements[Table::kDelete] = {"delete", text, {table.key.type}, false, is_own};
}

}  // namespace

bool is_sql_text(Bytes bytes) { return bytes.find('\0') == Bytes::npos && is_utf8(bytes); }

bool Column::takes(Bytes value) const {
  return type == kBytes || type == kUntyped || is_sql_text(value);
}

bool Column::fits(Bytes key) const {
  if (key.size() > kColumnKeyBytesMax) return false;
  if (type == kBytes) return true;
  if (type == kUuid) return is_canonical_uuid(key);
  if (type == kInteger) {
    const std::optional<int64_t> number = parse_int(key);
    return number && *number <= limit && *number >= -limit - 1;
  }
  if (is_padded && key.ends_with(' ')) return false;
  const auto begins_character = [](char c) { return (c & 0xc0) != 0x80; };
  return is_sql_text(key) && std::ranges::count_if(key, begins_character) <= limit;
}

bool Column::fits_keys_after(Bytes prefix) const {
  const Bytes rest =
      type == kUuid ? kZeroUuid.substr(std::min(prefix.size(), kZeroUuid.size())) : "1";
  return fits(prefix) || fits(std::string(prefix).append(rest));
}

std::string Column::fitting_keys() const {
  if (type == kUuid) return "UUIDs in lower case, with hyphens";
  if (type == kInteger) return "integers up to " + to_text(limit) + ", without leading zeros";
  std::string bytes = "at most " + to_text(kColumnKeyBytesMax) + " bytes";
  if (type == kBytes) return bytes;
  return "UTF-8 text of " + bytes +
         (limit == INT64_MAX ? "" : " and " + to_text(limit) + " characters") +
         ", without zero bytes" + (is_padded ? " or a space at its end" : "");
}

std::string Column::time_text(int64_t unix_ms, Kind kind) const {
  if (type != kTimestamp && type != kText) return to_text(unix_ms);
  unix_ms = std::clamp<int64_t>(unix_ms, 0, kLastTimestampMs);
  const time_t seconds = unix_ms / 1000;
  tm parts{};
  char text[32];
  strftime(text, sizeof(text), "%F %T.", gmtime_r(&seconds, &parts));
  return text + to_text(1000 + unix_ms % 1000).substr(1) + (kind == Kind::kPostgres ? "Z" : "");
}

std::string all_columns_sql(const Settings& settings) {
  return "SELECT * FROM " + (settings.table.empty() ? own_load(settings) : table_name(settings));
}

Result<Table> lay_out_table(const Settings& settings, const std::vector<Column>& columns) {
  Table table;
  std::string all_names;
  for (const Column& column : columns) {
    all_names.append(all_names.empty() ? "" : ", ").append(column.name);
    if (column.name == settings.columns.key[0]) {
      table.key = column;
    } else if (column.name == settings.columns.expiry) {
      table.expiry = column;
    } else if (settings.has_hashes() ? !column.is_generated || settings.is_read_only
                                     : column.name == settings.columns.value) {
      table.values.push_back(column);
    }
  }
  for (const std::string& name :
       {settings.columns.key[0], settings.columns.value, settings.columns.expiry}) {
    if (!name.empty() && std::ranges::count(columns, name, &Column::name) == 0) {
      return Error{"there is no column " + in_quotes(name) + " among " + all_names};
    }
  }
  if (table.values.empty()) return Error{"no column is left for the fields of a hash"};
  if (table.key.type == Column::kTimestamp || table.key.type == Column::kOther) {
    return Error{"the key column " + in_quotes(table.key.name) +
                 " must hold integers, UUIDs, bytes, or text that is compared exactly"};
  }
  if (settings.kind == Kind::kPostgres && table.expiry &&
      table.expiry->type != Column::kTimestamp &&
      (table.expiry->type != Column::kInteger || table.expiry->limit < INT64_MAX)) {
    return Error{"the expiry column " + in_quotes(table.expiry->name) +
                 " must be a timestamp, or a bigint for Unix milliseconds"};
  }
  add_load(settings, table);
  if (!settings.table.empty()) add_pages(settings, table);
  if (settings.is_read_only) return table;
  add_saves(settings, table);
  add_delete(settings, table);
  return table;
}

std::string table_name(const Settings& settings) {
  const std::string name = sql_name(settings.table.back());
  return settings.table.size() == 1 ? name : sql_name(settings.table[0]) + "." + name;
}

// An INSERT also updates, because another session may insert the row at the same time.
Sql write_sql(const Settings& settings, const Table& table, const Shape& shape) {
  Sql sql{"save", "", {table.key.type}};
  const std::string key = sql_name(table.key.name);
  std::string names = key, updates;
  for (size_t i = 0; i < shape.cells.size(); i++) {
    if (shape.cells[i] == Shape::kStays) continue;
    const Column& column = i < table.values.size() ? table.values[i] : *table.expiry;
    const std::string name = sql_name(column.name);
    updates.append(updates.empty() ? "" : ", ").append(name).append(" = ");
    if (shape.cells[i] == Shape::kDefault) {
      updates += column.default_sql;
      continue;
    }
    sql.parameters.push_back(column.type);
    names.append(", ").append(name);
    updates += shape.inserts ? "excluded." + name : "$" + to_text(sql.parameters.size());
  }
  if (!shape.inserts) {
    sql.text =
        "UPDATE " + table_name(settings) + " SET " + updates + where_key(settings, table.key);
    return sql;
  }
  const size_t width = sql.parameters.size();
  std::string rows = "$1";
  for (size_t i = 1; i < shape.rows * width; i++) {
    if (i >= width) sql.parameters.push_back(sql.parameters[i - width]);
    rows += (i % width == 0 ? "), ($" : ", $") + to_text(i + 1);
  }
  const char* overriding = settings.kind == Kind::kSqlite ? "" : " OVERRIDING SYSTEM VALUE";
  sql.text = "INSERT INTO " + table_name(settings) + " (" + names + ")" + overriding + " VALUES (" +
             rows + ") ON CONFLICT (" + key + ") DO UPDATE SET " + updates + " WHERE " +
             has_same_bytes(settings, table.key);
  return sql;
}

Sql repeated_key_sql(const Settings& settings, const Table& table) {
  const std::string key = sql_name(table.key.name);
  return {"check", select_key(table.key) + " FROM " + table_name(settings) + " GROUP BY " + key +
                       " HAVING count(" + key + ") > 1 LIMIT 1"};
}

Sql some_expiries_sql(const Settings& settings, const Table& table) {
  return {"check", "SELECT " + expiry_in_ms(settings, table) + " FROM " + table_name(settings) +
                       " LIMIT 1000"};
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
