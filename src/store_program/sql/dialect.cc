#include "store_program/sql/dialect.h"

#include <algorithm>

#include "base/calendar.h"
#include "base/numbers.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kLastTimestampMs = 253'402'300'799'999;  // the end of the year 9999

class PostgresDialect final : public SqlDialect {
 public:
  PostgresDialect()
      : SqlDialect({.is_remote = true,
                    .has_upsert = true,
                    .has_strict_types = true,
                    .lock_rows = " FOR NO KEY UPDATE",
                    .before_values = " OVERRIDING SYSTEM VALUE",
                    .may_group_sql = kIsPlainSql,
                    .defaults_sql = kDefaultsSql}) {}

  // The cast drops the padding.
  std::string key_part(const Column& column) const override {
    return name(column.name) + (column.is_padded ? "::text" : "");
  }

  std::string unix_ms(const Column& expiry) const override {
    if (expiry.type == Column::kInteger) return name(expiry.name);
    return "floor(extract(epoch FROM " + name(expiry.name) + ") * 1000)";
  }

  // Each parameter is an array. The subqueries hide the number of keys from the planner. For the
  // 1,000 keys of a batch, it would read a table of 100,000 rows from end to end.
  std::string is_among(const KeyColumns& key, size_t /*keys*/, Use use) const override {
    const auto array = [&](size_t i) {
      const std::string cast = "::" + key.columns[i].type_sql + "[]";
      if (key.columns[i].is_enum()) return labels_of(key.columns[i], sql_parameter(i));
      return "(SELECT " + sql_parameter(i) + cast + ")" + cast;
    };
    const std::string arrays = sql_list(key.size(), ", ", array);
    std::string is_listed = "(" + names(key) + ") IN (SELECT * FROM unnest(" + arrays + "))";
    // PostgreSQL pushes no join into a view that groups, but it does push a list for each column.
    // IS TRUE makes the join a filter. Otherwise an index might get all lists again for each key.
    if (use == Use::kLoadOfGroups) {
      const auto is_any = [&](size_t i) {
        return name(key.columns[i].name) + " = ANY(" + array(i) + ")";
      };
      return sql_list(key.size(), " AND ", is_any) + " AND (" + is_listed + ") IS TRUE";
    }
    if (key.size() > 1) return is_listed;
    return names(key) + " = ANY(" +
           (use == Use::kLoad && !key.columns[0].is_enum() ? "$1" : arrays) + ")";
  }

  std::string has_same_bytes(const std::string& column,
                             const std::string& parameter) const override {
    return column + "::text = " + parameter + "::text";
  }

  // Some types, such as json, have no equality.
  std::string has_value(const Column& column, const std::string& parameter) const override {
    return name(column.name) + "::text COLLATE \"C\" IS NOT DISTINCT FROM " + parameter +
           "::" + column.sized_type_sql + "::text";
  }

  std::string time_text(const Column& expiry, int64_t unix_ms) const override {
    return SqlDialect::time_text(expiry, unix_ms) + (expiry.type == Column::kTimestamp ? "Z" : "");
  }

 private:
  // A cast would fail for a text that is no label. Here it becomes NULL, so its key is absent.
  static std::string labels_of(const Column& column, const std::string& texts) {
    return "ARRAY(SELECT label FROM unnest(" + texts +
           "::text[]) WITH ORDINALITY given(part, place)"
           " LEFT JOIN unnest(enum_range(NULL::" +
           column.type_sql + ")) label ON label::text = part ORDER BY place)";
  }

  // A trigger, a rule or a policy may skip one row of a group.
  static constexpr char kIsPlainSql[] =
      "SELECT 1 FROM pg_class c WHERE oid = $1::regclass AND relkind = 'r' AND NOT relhasrules"
      " AND NOT relrowsecurity"
      " AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal)";
  // A domain may bring a default. A view may have those of its table, which are unknown.
  static constexpr char kDefaultsSql[] =
      "SELECT attname, coalesce(pg_get_expr(adbin, adrelid), pg_get_expr(typdefaultbin, 0), 'NULL')"
      " FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_class c ON c.oid = attrelid"
      " LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum WHERE attrelid = $1::regclass"
      " AND attnum > 0 AND attidentity = '' AND (atthasdef OR relkind <> 'v')";
};

// Any column can hold values of any type.
class SqliteDialect final : public SqlDialect {
 public:
  SqliteDialect() : SqlDialect({.has_upsert = true}) {}

  std::string unix_ms(const Column& expiry) const override {
    const std::string time = name(expiry.name);
    return "CASE typeof(" + time + ") WHEN 'text' THEN round((julianday(" + time +
           ") - 2440587.5) * 86400000) ELSE " + time + " END";
  }

  std::string is_ordered(const Column& column) const override {
    if (column.form.kind == KeyForm::kDecimal)
      return "typeof(" + name(column.name) + ") IN ('integer', 'real')";
    const char* type = column.type == Column::kInteger ? "'integer'"
                       : column.type == Column::kBytes ? "'blob'"
                                                       : "'text'";
    return SqlDialect::is_ordered(column) + " AND typeof(" + name(column.name) + ") = " + type;
  }

  std::string has_same_bytes(const std::string& column,
                             const std::string& parameter) const override {
    return column + " = " + parameter + " COLLATE BINARY";
  }

  std::string has_value(const Column& column, const std::string& parameter) const override {
    return name(column.name) + " IS " + parameter + " COLLATE BINARY";
  }
};

// ON DUPLICATE KEY UPDATE is no upsert: it overwrites any row that shares a unique column.
// Conditions are spelled out, because a comparison of rows, as (a, b) > (1, 2), may miss the index.
class MysqlDialect final : public SqlDialect {
 public:
  MysqlDialect()
      : SqlDialect({.quote = '`',
                    .is_remote = true,
                    .has_strict_types = true,
                    .locks_rows_first = true,
                    .lock_rows = " FOR UPDATE SKIP LOCKED",
                    .key_lists = {10, 100}}) {}

  // UNIX_TIMESTAMP() reads a TIMESTAMP without a time zone, so it is exact in the repeated hour.
  std::string value(const Column& column) const override {
    std::string cell = name(column.name);
    if (column.is_vector) return "CAST(" + cell + " AS BINARY)";
    if (column.type != Column::kInstant) return cell;
    return "COALESCE(CAST(TIMESTAMP '1970-01-01 00:00:00' + INTERVAL " + unix_seconds(column) +
           " SECOND AS CHAR), CAST(" + cell + " AS CHAR))";
  }

  // An ENUM is sorted by its numbers, but compared with a text by its labels.
  std::string sort_key(const Column& column, std::string full_name) const override {
    return column.is_enum() ? "CONCAT(" + full_name + ")" : full_name;
  }

  // A DATETIME is in UTC, and may lie beyond the range of UNIX_TIMESTAMP().
  std::string unix_ms(const Column& expiry) const override {
    if (expiry.type == Column::kInteger) return name(expiry.name);
    if (expiry.type == Column::kInstant) return "FLOOR(" + unix_seconds(expiry) + " * 1000)";
    return "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', " + name(expiry.name) + ") DIV 1000";
  }

  std::string is_among(const KeyColumns& key, size_t keys, Use use) const override {
    // MySQL does not find a TIME in a list of text parameters.
    if (key.size() > 1 || keys == 1 || key.columns[0].form.kind == KeyForm::kTime)
      return SqlDialect::is_among(key, keys, use);
    return names(key) + " IN (" + sql_list(keys, ", ", sql_parameter) + ")";
  }

  std::string is_after(const KeyColumns& key) const override {
    const auto differs_first_at = [&](size_t last) {
      return sql_list(last + 1, " AND ", [&](size_t i) {
        return name(key.columns[i].name) + (i == last ? " > " : " = ") + sql_parameter(1 + i);
      });
    };
    return "(" + sql_list(key.size(), " OR ", differs_first_at) + ")";
  }

  std::string has_same_bytes(const std::string& column,
                             const std::string& parameter) const override {
    return bytes_of_text(column) + " = CAST(" + parameter + " AS BINARY)";
  }

  std::string has_value(const Column& column, const std::string& parameter) const override {
    if (!column.is_loose) return name(column.name) + " <=> " + parameter;
    return bytes_of_text(name(column.name)) + " <=> CAST(" + parameter + " AS BINARY)";
  }

  // TIMESTAMP lacks the first second of 1970, and a column without fractions may round up.
  std::string time_text(const Column& expiry, int64_t unix_ms) const override {
    if (expiry.type == Column::kInteger) return to_text(std::max<int64_t>(unix_ms, 0));
    return SqlDialect::time_text(expiry,
                                 std::clamp<int64_t>(unix_ms, 1000, kLastTimestampMs - 999));
  }

 private:
  // The zero time gives NULL.
  std::string unix_seconds(const Column& column) const {
    return "NULLIF(UNIX_TIMESTAMP(" + name(column.name) + "), 0)";
  }

  static std::string bytes_of_text(const std::string& cell) {
    return "CAST(CONVERT(" + cell + " USING utf8mb4) AS BINARY)";
  }
};

}  // namespace

std::string sql_parameter(size_t index) { return "$" + to_text(index + 1); }

const SqlDialect& SqlDialect::of(const Settings& settings) {
  static const PostgresDialect postgres;
  static const SqliteDialect sqlite;
  static const MysqlDialect mysql;
  if (settings.kind == DriverKind::kPostgres) return postgres;
  if (settings.kind == DriverKind::kSqlite) return sqlite;
  return mysql;
}

std::string SqlDialect::name(Bytes name) const {
  std::string text(1, traits.quote);
  for (const char c : name) text.append(c == traits.quote ? 2 : 1, c);
  return text + traits.quote;
}

std::string SqlDialect::names(const KeyColumns& key) const {
  return sql_list(key.size(), ", ", [&](size_t i) { return name(key.columns[i].name); });
}

std::string SqlDialect::is_among(const KeyColumns& key, size_t keys, Use) const {
  return sql_list(keys, " OR ", [&](size_t nth) {
    return sql_list(key.size(), " AND ", [&](size_t i) {
      return name(key.columns[i].name) + " = " + sql_parameter(nth * key.size() + i);
    });
  });
}

std::string SqlDialect::is_after(const KeyColumns& key) const {
  const auto part = [](size_t i) { return sql_parameter(1 + i); };
  return "(" + names(key) + ") > (" + sql_list(key.size(), ", ", part) + ")";
}

std::string SqlDialect::is_ordered(const Column& column) const {
  return name(column.name) + " IS NOT NULL";
}

std::string SqlDialect::time_text(const Column& expiry, int64_t unix_ms) const {
  if (!expiry.is_time() && expiry.type != Column::kText) return to_text(unix_ms);
  unix_ms = std::clamp<int64_t>(unix_ms, 0, kLastTimestampMs);
  return format_utc(unix_ms / 1000, "%F %T.") + to_text(1000 + unix_ms % 1000).substr(1);
}

}  // namespace cobnut::store_program
