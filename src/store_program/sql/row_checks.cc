#include "store_program/sql/row_checks.h"

#include <algorithm>
#include <map>

#include "base/format.h"
#include "store_program/mirror/mirror_queries.h"
#include "store_program/serving.h"

namespace cobnut::store_program {
namespace {

// As Unix milliseconds, all of these would be times before 1974.
constexpr int64_t kSecondsMin = 1'000'000'000, kSecondsMax = 100'000'000'000;
constexpr int64_t kJulianDaysMin = 2'440'000, kJulianDaysMax = 5'400'000;

// By DriverKind. A table gives at least one row, and the first column of each index over all rows.
constexpr const char* kLeadingColumnsSql[] = {
    "SELECT attname FROM pg_class c"
    " LEFT JOIN pg_index ON indrelid = c.oid AND indisvalid AND indpred IS NULL"
    " LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum = indkey[0]"
    " WHERE c.oid = $1::regclass AND relkind IN ('r', 'p', 'm')",

    "SELECT NULL FROM sqlite_master WHERE type = 'table' AND name = $1 COLLATE NOCASE"
    " UNION ALL SELECT name FROM pragma_table_xinfo($1) WHERE pk = 1"
    " UNION ALL SELECT k.name FROM pragma_index_list($1) i, pragma_index_info(i.name) k"
    " WHERE k.seqno = 0 AND NOT i.partial",

    "SELECT column_name FROM information_schema.statistics"
    " WHERE table_name = $1 AND table_schema = coalesce($2, database()) AND seq_in_index = 1"
    " UNION ALL SELECT NULL FROM information_schema.tables"
    " WHERE table_name = $1 AND table_schema = coalesce($2, database()) AND table_type <> 'VIEW'"};

// Warns if no index serves the loads of the map.
// It is silent about a view, and if its query fails. REQUIRES: the setting `table`.
void warn_of_unindexed_key(const Settings& settings, const KeyColumns& key, Database& database) {
  const std::vector<std::string>& names = settings.table;
  const std::string name =
      settings.kind == DriverKind::kPostgres ? table_name(settings) : names.back();
  Parameters parameters = {&name};
  if (settings.kind == DriverKind::kMysql)
    parameters.push_back(names.size() > 1 ? &names.front() : nullptr);
  const Sql sql{"check", kLeadingColumnsSql[static_cast<size_t>(settings.kind)],
                std::vector(parameters.size(), Column::kText)};
  SqlCall call{&sql, parameters};
  const auto serves = [&](const Cells& row) { return key.has(row[0].value_or("")); };
  if (database.read(call) || call.rows.empty() || std::ranges::any_of(call.rows, serves)) return;
  warn_operator("no index of the table begins with the key " + key.name() +
                ", so each load may read the whole table");
}

MaybeFailure check_keys_and_expiries(const Settings& settings, const SqlTable& table,
                                     Database& database) {
  const KeyColumns& key = table.key;
  if (!key.fits_keys_after(settings.key_prefix)) {
    return misconfigured("the key " + key.name() + " takes " + key.fitting_keys() +
                         ", but all keys begin with " + in_quotes(settings.key_prefix) +
                         "; set strip-prefix");
  }
  if (!settings.load_sql.empty()) return {};
  const auto rows_of = [&](const Sql& sql) {
    SqlCall call{&sql};
    return database.read(call) ? std::vector<Cells>() : std::move(call.rows);
  };
  for (const Cells& row : rows_of(some_expiries_sql(settings, table))) {
    const int64_t time = expiry_of(row[0]).value_or(0);
    const bool is_seconds = time >= kSecondsMin && time < kSecondsMax;
    if (!is_seconds && (time < kJulianDaysMin || time >= kJulianDaysMax)) continue;
    return misconfigured(formatted(
        "the expiry column {} has {}, which looks like {} and not like Unix milliseconds; convert "
        "it in load and save of your own, or leave it out of columns",
        in_quotes(settings.columns.expiry), time, is_seconds ? "Unix seconds" : "Julian days"));
  }
  std::vector<Cells> indexes;
  if (database.list_unique_indexes(indexes) || is_unique_by(key, indexes)) return {};
  warn_of_unindexed_key(settings, key, database);
  std::vector<Cells> repeated = rows_of(repeated_key_sql(settings, table));
  key.join(repeated);
  if (repeated.empty()) return {};
  return misconfigured("the key " + key.name() + " is not unique: several rows have " +
                       (repeated[0][0] ? in_quotes(*repeated[0][0]) : "the same values"));
}

}  // namespace

bool is_unique_by(const KeyColumns& key, std::span<const Cells> indexes) {
  std::map<std::optional<std::string>, bool> has_other_column;
  for (const Cells& row : indexes) has_other_column[row[0]] |= !key.has(row[1].value_or(""));
  return std::ranges::any_of(has_other_column, [](const auto& index) { return !index.second; });
}

MaybeFailure check_rows(const Settings& settings, const SqlTable& table, Database& database) {
  MaybeFailure failure = check_keys_and_expiries(settings, table, database);
  if (!failure && settings.mirrors && database.is_open()) report_mirror(settings, table, database);
  return failure;
}

}  // namespace cobnut::store_program
