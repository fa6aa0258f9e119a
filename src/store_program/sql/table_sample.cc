#include "store_program/sql/table_sample.h"

#include <algorithm>
#include <cmath>

#include "base/table_size.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/serving.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

constexpr double kSampledTableBytes = 16 << 20;  // 2,048 pages give a standard error of about 2 %
constexpr size_t kSampledRowsMax = 500, kSampledRowsPerLoad = 25;

struct TableSample {
  const Settings& settings;
  const SqlTable& table;
  Database& database;

  double share = 1;   // the share of the table's pages that is read
  double weight = 0;  // for how many rows a sampled one stands
  std::vector<std::string> keys = {};
  double rows = 0, bytes = 0;  // the estimates for the whole table

  MaybeFailure take() {
    MaybeFailure failure = choose_share();
    if (!failure) failure = choose_keys();
    for (size_t i = 0; i < keys.size() && !failure; i += kSampledRowsPerLoad)
      failure = measure(std::span(keys).subspan(i, std::min(kSampledRowsPerLoad, keys.size() - i)));
    return failure;
  }

  // SQLite cannot sample pages, so it reads all keys.
  MaybeFailure choose_share() {
    if (settings.kind != DriverKind::kPostgres) return {};
    const Sql sql{
        "check", kWithTreeSql + "SELECT sum(pg_relation_size(id)) FROM tree", {Column::kText}};
    const std::string names = text_array(std::vector{table_name(settings)});
    SqlCall call{&sql, {&names}};
    if (auto failure = database.read(call)) return failure;
    share = kSampledTableBytes / std::max(number_in(call.rows[0][0]), kSampledTableBytes);
    return {};
  }

  // PostgreSQL refuses to sample a view, which is better than computing all of it.
  MaybeFailure choose_keys() {
    std::string from = " FROM " + table_name(settings);
    if (settings.kind == DriverKind::kPostgres)
      from += " TABLESAMPLE SYSTEM (" + format_double(100 * share) + ") REPEATABLE (0)";
    const std::string key = sql_list(table.key.size(), ", ", [&](size_t i) {
      return SqlDialect::of(settings).key_part(table.key.columns[i]);
    });
    const Sql sql{"check", "SELECT " + key + ", (SELECT count(*)" + from + ")" + from +
                               " ORDER BY random() LIMIT " + to_text(kSampledRowsMax)};
    SqlCall call{&sql};
    if (auto failure = database.read(call)) return failure;
    if (call.rows.empty()) return {};
    weight = number_in(call.rows[0].back()) / share / static_cast<double>(call.rows.size());
    table.key.join(call.rows);
    for (const Cells& row : call.rows) {
      if (row[0] && table.key.fits(*row[0]) && row[0]->starts_with(settings.key_prefix))
        keys.push_back(*row[0]);
    }
    return {};
  }

  MaybeFailure measure(std::span<const std::string> some_keys) {
    SqlCall call{&table.statements[SqlTable::kLoad]};
    ParameterTexts parts;
    for (const std::string& key : some_keys) table.key.bind(key, call.parameters, parts);
    if (auto failure = database.read(call)) return failure;
    table.key.join(call.rows);
    for (const Cells& row : call.rows) {
      if (has_passed(expiry_of(row[1])) || (!settings.has_hashes() && !row[2])) continue;
      rows += weight;
      for (const auto& cell : row)
        bytes += cell ? weight * static_cast<double>(cell->size() + 1) : 0;
    }
    return {};
  }

  static double number_in(const std::optional<std::string>& cell) {
    return parse_double(cell.value_or("")).value_or(0);
  }
};

}  // namespace

void report_table_size(const Settings& settings, const SqlTable& table, Database& database) {
  database.start_clock();
  TableSample sample{settings, table, database};
  if (const MaybeFailure failure = sample.take())
    return warn_operator("the memory of the mirror is not estimated: " + failure->text);
  tell_operator(std::string(report_tag::kTableSize) + to_text(std::llround(sample.rows)) + " " +
                to_text(std::llround(sample.bytes)));
}

}  // namespace cobnut::store_program
