// What --check reports about a mirror. It estimates the table's size and the time of a pass by
// loading some rows. The database's own figures would not do: statistics may be missing, and a
// value on disk is binary or compressed.
#include <algorithm>
#include <cmath>

#include "base/format.h"
#include "base/table_size.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/mirror/mirror_queries.h"
#include "store_program/serving.h"
#include "store_program/sql/dialect.h"
#include "store_program/sql/table_reads.h"

namespace cobnut::store_program {
namespace {

constexpr double kSampledTableBytes = 16 << 20;  // 2,048 pages give a standard error of about 2 %
constexpr size_t kSampledRowsMax = 500, kSampledRowsPerLoad = 25;
// The server asks for so many keys at once, but for fewer if their rows are large.
constexpr size_t kTimedPageKeys = 1'000;
constexpr double kTimedLoadBytes = 4 << 20;
constexpr int64_t kSampleUs = 1'000'000;  // no load of either sample begins later

// It has no row for a view or a foreign table, which TABLESAMPLE refuses.
constexpr char kSampledBytesSql[] =
    "SELECT sum(pg_relation_size(id)) FROM tree JOIN pg_class c ON c.oid = id"
    " HAVING bool_and(relkind IN ('r', 'p', 'm'))";

constexpr char kLacksPolicySql[] = R"sql(
SELECT c.oid::regclass::text, quote_ident(current_user) FROM pg_class c
WHERE c.oid = $1::text::regclass AND row_security_active(c.oid) AND NOT EXISTS (
  SELECT FROM pg_policy, unnest(polroles) role WHERE polrelid = c.oid AND polpermissive
    AND polcmd IN ('r', '*')
    AND CASE role WHEN 0 THEN true ELSE pg_has_role(role, 'usage') END))sql";

// Some rows of one kind that the mirror will lack.
struct MissingRows {
  double count = 0;
  std::string example;

  void add(double rows, const std::string& key) {
    if (count == 0) example = key;
    count += rows;
  }
};

// What a sample has found.
struct SampledRows {
  double rows = 0, bytes = 0;
  MissingRows keyless, empty, failing;

  // Each of the keys stands for `weight` rows.
  MaybeFailure load(TableReads& reads, const Settings& settings, std::span<const std::string> keys,
                    double weight) {
    Rows loaded;
    for (const std::string& key : keys) loaded[key];
    if (auto failure = reads.load(loaded)) return failure;
    for (const auto& [key, row] : loaded) {
      // With an expiry column, an absent row may have expired.
      const bool is_empty =
          row ? settings.has_hashes() && row->fields.empty() : settings.columns.expiry.empty();
      if (row && row->failure) {
        failing.add(weight, printable(key, 100) + " (" + row->failure->text + ")");
      } else if (is_empty) {
        empty.add(weight, printable(key, 100));
      } else if (row) {
        size_t size = key.size() + 1 + (settings.has_hashes() ? 0 : row->value.size() + 1);
        for (const auto& [name, value] : row->fields) size += value.size() + 1;
        rows += weight;
        bytes += weight * static_cast<double>(size + (row->expires_ms ? sizeof(int64_t) : 0));
      }
    }
    return {};
  }
};

struct TableSample {
  const Settings& settings;
  const SqlTable& table;
  Database& database;
  TableReads reads{settings, table, database};

  double all_rows = 0;  // also those that the mirror will lack
  SampledRows random = {}, first = {};

  // Loads random rows. They tell the size of the table.
  MaybeFailure take_random() {
    std::vector<std::string> keys;
    double weight = 0;
    if (auto failure = choose_keys(keys, weight)) return failure;
    const int64_t end_us = monotonic_clock_us() + kSampleUs;
    size_t done = 0;
    while (done < keys.size() && monotonic_clock_us() < end_us) {
      const auto some =
          std::span(keys).subspan(done, std::min(kSampledRowsPerLoad, keys.size() - done));
      database.start_clock();
      if (auto failure = random.load(reads, settings, some, weight)) return failure;
      done += some.size();
    }
    for (double* figure : {&random.rows, &random.bytes, &random.empty.count, &random.failing.count})
      *figure *= done == 0 ? 1 : static_cast<double>(keys.size()) / static_cast<double>(done);
    return {};
  }

  // Only the tables of PostgreSQL can be sampled by pages. Otherwise the query reads all keys.
  MaybeFailure choose_keys(std::vector<std::string>& keys, double& weight) {
    CatalogReader reader{database};
    std::string from = " FROM " + table_name(settings);
    double share = 1;
    if (settings.kind == DriverKind::kPostgres) {
      const std::string names = text_array(std::vector{table_name(settings)});
      for (const Cells& size : reader.rows_of(kWithTreeSql + kSampledBytesSql, {names})) {
        share = kSampledTableBytes / std::max(number_in(size[0]), kSampledTableBytes);
        from += " TABLESAMPLE SYSTEM (" + format_double(100 * share) + ") REPEATABLE (0)";
      }
    }
    const std::string key = sql_list(table.key.size(), ", ", [&](size_t i) {
      return SqlDialect::of(settings).key_part(table.key.columns[i]);
    });
    const std::vector<Cells> rows = reader.rows_of(
        formatted("SELECT {}, (SELECT count(*){}){} ORDER BY {} LIMIT {}", key, from, from,
                  settings.kind == DriverKind::kMysql ? "rand()" : "random()", kSampledRowsMax));
    if (rows.empty()) return reader.failure;
    all_rows = number_in(rows[0].back()) / share;
    weight = all_rows / static_cast<double>(rows.size());
    for (const Cells& row : rows) {
      Cells joined = row;
      table.key.join({&joined, 1});
      if (!joined[0] || !table.key.fits(*joined[0])) {
        random.keyless.add(weight, key_columns_text(table.key, row));
      } else if (joined[0]->starts_with(settings.key_prefix)) {
        keys.push_back(*joined[0]);
      }
    }
    return {};
  }

  // Begins a pass as the server would, and estimates from that how long all of it takes.
  MaybeFailure time_pass(int64_t& pass_ms) {
    const int64_t began_us = monotonic_clock_us();
    const auto spent_us = [&] { return monotonic_clock_us() - began_us; };
    double scan_us = 0, scanned = 0, offered = 0, loaded = 0;
    const size_t load_keys =
        1 + static_cast<size_t>(kTimedLoadBytes * random.rows / std::max(random.bytes, 1.0));
    Page page{.wants_left_out = true};
    do {
      const int64_t before_us = spent_us();
      database.start_clock();
      if (auto failure = reads.scan(std::optional(page.last), kTimedPageKeys, page)) return failure;
      scan_us += static_cast<double>(spent_us() - before_us);
      scanned += kTimedPageKeys;
      if (page.left_out > 0)
        first.keyless.add(static_cast<double>(page.left_out), page.first_left_out);
      std::erase_if(page.keys, [&](Bytes key) { return !key.starts_with(settings.key_prefix); });
      offered += static_cast<double>(page.keys.size());
      for (std::span rest(page.keys); !rest.empty() && (loaded == 0 || spent_us() < kSampleUs);) {
        const auto some = rest.first(std::min(load_keys, rest.size()));
        database.start_clock();
        if (auto failure = first.load(reads, settings, some, 1)) return failure;
        loaded += static_cast<double>(some.size());
        rest = rest.subspan(some.size());
      }
    } while (page.last && spent_us() < kSampleUs);
    const double load_us = static_cast<double>(spent_us()) - scan_us;
    const double scale = page.last ? std::max(all_rows / scanned, 1.0) : 1;
    const double keys = page.last ? std::max(offered, random.rows) : offered;
    pass_ms = std::llround((scan_us * scale + load_us * keys / std::max(loaded, 1.0)) / 1000);
    return {};
  }

  // The random rows may miss a rare kind, and the first ones may miss a frequent one.
  void warn_of(MissingRows SampledRows::*kind, const std::string& predicate) const {
    const MissingRows& most =
        (first.*kind).count >= (random.*kind).count ? first.*kind : random.*kind;
    if (most.count == 0) return;
    warn_operator(formatted("the mirror will lack about {} rows that {}, such as {}",
                            std::llround(most.count), predicate, most.example));
  }

  static double number_in(const std::optional<std::string>& cell) {
    return parse_double(cell.value_or("")).value_or(0);
  }
};

void warn_of_missing_policy(const Settings& settings, Database& database) {
  if (settings.kind != DriverKind::kPostgres) return;
  for (const Cells& row :
       CatalogReader{database}.rows_of(kLacksPolicySql, {table_name(settings)})) {
    const std::string name = row[0].value_or(""), role = row[1].value_or("");
    warn_operator(std::string(name)
                      .append(" has row-level security, and no policy lets the role ")
                      .append(role)
                      .append(" select from it, so the mirror will be empty"));
  }
}

}  // namespace

void report_mirror(const Settings& settings, const SqlTable& table, Database& database) {
  database.start_clock();
  if (MirrorMethod method; !query_method(settings, table, database, method))
    tell_operator(std::string(report_tag::kMirrorMethod) + method.name() + " " + method.reason);
  if (database.is_open()) warn_of_missing_policy(settings, database);
  if (!database.is_open()) return;
  database.start_clock();
  TableSample sample{settings, table, database};
  if (const MaybeFailure failure = sample.take_random())
    return warn_operator("the size of the mirror is not estimated: " + failure->text);
  tell_operator(formatted("{}{} {}", report_tag::kTableSize, std::llround(sample.random.rows),
                          std::llround(sample.random.bytes)));
  int64_t pass_ms = 0;
  if (const MaybeFailure failure = sample.time_pass(pass_ms)) {
    warn_operator("the time of a pass over the table is not estimated: " + failure->text);
  } else {
    tell_operator(std::string(report_tag::kMirrorPass) + to_text(pass_ms));
  }
  sample.warn_of(&SampledRows::keyless, "have no usable key");
  sample.warn_of(&SampledRows::empty, "have only NULLs");
  sample.warn_of(&SampledRows::failing, "cannot be read");
}

}  // namespace cobnut::store_program
