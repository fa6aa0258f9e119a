#include "store_program/sql/table.h"

#include <algorithm>
#include <ctime>

#include "base/numbers.h"
#include "base/text.h"
#include "store_program/driver.h"

namespace cobnut::store_program {
namespace {

// An entry of PostgreSQL's indexes has at most 2,704 bytes. The error for a longer one would count
// as "away", so that key would stop all writes.
constexpr size_t kColumnKeyBytesMax = 2'600;
constexpr int64_t kLastTimestampMs = 253'402'300'799'999;  // the end of the year 9999

bool is_canonical_uuid(Bytes key) {
  std::string shape(key);
  std::ranges::replace_if(
      shape, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); }, '0');
  return shape == "00000000-0000-0000-0000-000000000000";
}

std::string sql_name(Bytes name) {
  std::string text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + '"';
}

std::string table_name(const Settings& settings) {
  const std::string name = sql_name(settings.table.back());
  return settings.table.size() == 1 ? name : sql_name(settings.table[0]) + "." + name;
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

void add_reads(const Settings& settings, Table& table) {
  const bool is_sqlite = settings.kind == Kind::kSqlite;
  const std::string key = sql_name(table.key.name);
  const std::string select = "SELECT " + key + ", " + expiry_in_ms(settings, table);
  std::string load = select;
  for (const Column& column : table.values) load += ", " + sql_name(column.name);
  load += " FROM " + (settings.load_sql.empty() ? table_name(settings) + " WHERE " + key +
                                                      (is_sqlite ? " = $1" : " = ANY($1)")
                                                : own_load(settings));
  table.statements[Table::kLoad] = {"load", load, {table.key.type}};
  if (settings.table.empty()) return;

  std::string page = select + " FROM " + table_name(settings) + " WHERE " + key + " IS NOT NULL";
  if (!settings.has_hashes()) page += " AND " + sql_name(settings.value_column) + " IS NOT NULL";
  if (is_sqlite) {  // a cursor could not get past keys of another type
    const Column::Type type = table.key.type;
    page += " AND typeof(" + key + ") = ";
    page += type == Column::kInteger ? "'integer'" : type == Column::kBytes ? "'blob'" : "'text'";
  }
  const std::string order = " ORDER BY " + table_name(settings) + "." + key + " LIMIT $1";
  table.statements[Table::kFirstPage] = {"scan", page + order, {Column::kInteger}};
  table.statements[Table::kNextPage] = {
      "scan", page + " AND " + key + " > $2" + order, {Column::kInteger, table.key.type}};
}

void add_writes(const Settings& settings, Table& table) {
  Table::Sql& save = table.statements[Table::kSave];
  Table::Sql& remove = table.statements[Table::kDelete];
  save = {"save", settings.save_sql, {table.key.type}};
  remove = {"delete", settings.delete_sql, {table.key.type}};
  const std::string key = sql_name(table.key.name);
  std::string names = key, parameters = "$1", updates;
  std::vector<Column> written = table.values;
  if (table.expiry) written.push_back(*table.expiry);
  for (const Column& column : written) {
    save.parameters.push_back(column.type);
    const std::string name = sql_name(column.name);
    names.append(", ").append(name);
    parameters.append(", $").append(to_text(save.parameters.size()));
    updates.append(updates.empty() ? "" : ", ").append(name).append(" = excluded.").append(name);
  }
  if (settings.table.empty()) return;

  // With COLLATE NOCASE, a key must not change the row of another spelling.
  const std::string same_bytes =
      settings.kind == Kind::kSqlite ? key + " = $1 COLLATE BINARY" : "true";
  const std::string where = " WHERE " + key + " = $1 AND " + same_bytes;
  const std::string name = table_name(settings);
  if (save.text.empty()) {
    save.text = "INSERT INTO " + name + " (" + names + ") VALUES (" + parameters +
                ") ON CONFLICT (" + key + ") DO UPDATE SET " + updates + " WHERE " + same_bytes;
  }
  if (remove.text.empty()) remove.text = "DELETE FROM " + name + where;
  if (table.expiry) {
    table.statements[Table::kExpire] = {
        "expire",
        "UPDATE " + name + " SET " + sql_name(table.expiry->name) + " = $2" + where,
        {table.key.type, table.expiry->type}};
  }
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
  const auto begins_character = [](char c) { return (c & 0xc0) != 0x80; };
  return is_sql_text(key) && std::ranges::count_if(key, begins_character) <= limit;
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
    if (column.name == settings.key_column) {
      table.key = column;
    } else if (column.name == settings.expiry_column) {
      table.expiry = column;
    } else if (settings.has_hashes() ? !column.is_generated || settings.is_read_only
                                     : column.name == settings.value_column) {
      table.values.push_back(column);
    }
  }
  for (const std::string& name :
       {settings.key_column, settings.value_column, settings.expiry_column}) {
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
  add_reads(settings, table);
  if (!settings.is_read_only) add_writes(settings, table);
  return table;
}

}  // namespace cobnut::store_program
