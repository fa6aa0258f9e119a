#include "store_program/sql/table_reads.h"

#include <set>

#include "store_program/sql/catalog.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kKeyTextBytesMax = 200;
// An index is descended once for each combination. So many cost about as much as a row's transfer.
constexpr double kCombinationsOfKeyMax = 32;

// -> whether the view or one that it reads groups rows, and whether all of them read one table.
constexpr char kGroupingSql[] = R"sql(
WITH RECURSIVE sources(id) AS (
  SELECT $1::text::regclass::oid
  UNION SELECT refobjid FROM sources JOIN pg_class c ON c.oid = id AND relkind = 'v'
    JOIN pg_rewrite r ON ev_class = id AND ev_type = '1'
    JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid
      AND refclassid = 'pg_class'::regclass)
SELECT bool_or(ev_action::text ~ ':hasWindowFuncs true|:(group|distinct)Clause [(]'),
    count(*) FILTER (WHERE relkind <> 'v') = 1 AND NOT bool_or(ev_action::text ~ '[{]JOINEXPR')
  FROM sources JOIN pg_class c ON c.oid = id
  LEFT JOIN pg_rewrite ON ev_class = id AND ev_type = '1' AND relkind = 'v')sql";

constexpr char kNotNullColumnsSql[] =
    "SELECT attname FROM pg_attribute WHERE attrelid = $1::text::regclass AND attnotnull";

bool may_lie_in_row(const Failure& failure) {
  return failure.cause == Failure::kRefused || failure.cause == Failure::kFailed;
}

// Drops the failure of a query that the map can do without, unless the caller must act on it.
MaybeFailure if_decisive(const MaybeFailure& failure, Database& database) {
  if (!failure) return {};
  const bool is_decisive =
      failure->cause == Failure::kUnavailable || database.is_outdated() || !database.is_open();
  return is_decisive ? failure : MaybeFailure();
}

// A mirror would take a refusal for the fault of a key, and leave good rows out.
Failure of_whole_table(const Failure& failure) {
  return {Failure::kFailed, "one row makes the whole view fail: " + failure.text};
}

double combinations_in(const SqlCall& call) {
  const size_t width = call.sql->parameters.size();
  double combinations = 1;
  for (size_t column = 0; column < width; column++) {
    std::set<Bytes> parts;
    for (size_t i = column; i < call.parameters.size(); i += width)
      parts.insert(*call.parameters[i]);
    combinations *= static_cast<double>(parts.size());
  }
  return combinations;
}

}  // namespace

// ---- Loads

MaybeFailure TableReads::load(Rows& rows) {
  std::vector<const std::string*> keys;
  for (auto& [key, row] : rows) {
    row.reset();
    if (table_.key.fits(key)) keys.push_back(&key);
  }
  return load_part(keys, rows);
}

MaybeFailure TableReads::load_nothing() {
  const MaybeFailure failure = read_no_key();
  if (is_bad_row_of_mirror(failure)) return {};
  return failure && !database_.is_outdated() ? as_store_wide(*failure) : failure;
}

MaybeFailure TableReads::read_no_key() {
  SqlCall call{&table_.statements[SqlTable::kLoad], Parameters(table_.key.size())};
  return database_.read(call);
}

bool TableReads::is_bad_row_of_mirror(const MaybeFailure& failure) const {
  return settings_.mirrors && failure &&
         (failure->cause == Failure::kRefused ||
          (failure->cause == Failure::kFailed && failure->may_be_content));
}

// Halves a query that fails, until it has the keys of the bad rows.
MaybeFailure TableReads::load_part(std::span<const std::string* const> keys, Rows& rows) {
  SqlCall call{&table_.statements[SqlTable::kLoad]};
  ParameterTexts parts;
  for (const std::string* key : keys) table_.key.bind(*key, call.parameters, parts);
  if (table_.loads_combinations &&
      combinations_in(call) > kCombinationsOfKeyMax * static_cast<double>(keys.size()))
    return load_halves(keys, rows);
  MaybeFailure failure = database_.read(call);
  if (!failure) {
    table_.key.join(call.rows);
    for (Cells& cells : call.rows) add_row(cells, rows);
    return {};
  }
  if (!may_lie_in_row(*failure)) return failure;
  if (keys.size() > 1) return load_halves(keys, rows);
  if (is_bad_row_of_mirror(failure)) {
    // A view with a window function or a LIMIT computes the bad row for any key.
    if (const MaybeFailure general = read_no_key())
      return may_lie_in_row(*general) ? of_whole_table(*general) : general;
    failure->cause = Failure::kRefused;
  } else if (rows.size() == 1) {
    return failure;
  }
  if (!keys.empty()) rows[*keys[0]] = Row{.failure = std::exchange(failure, std::nullopt)};
  return failure;
}

MaybeFailure TableReads::load_halves(std::span<const std::string* const> keys, Rows& rows) {
  if (auto failure = load_part(keys.first(keys.size() / 2), rows)) return failure;
  return load_part(keys.subspan(keys.size() / 2), rows);
}

void TableReads::add_row(Cells& cells, Rows& rows) const {
  const auto asked = cells[0] ? rows.find(*cells[0]) : rows.end();
  Row row{.expires_ms = expiry_of(cells[1])};
  if (asked == rows.end() || has_passed(row.expires_ms)) return;
  if (settings_.has_hashes()) {
    if (table_.values.empty() && table_.key.fits(asked->first))
      row.fields = table_.key.fields_of(asked->first);
    for (size_t i = 0; i < table_.values.size(); i++) {
      if (cells[2 + i]) row.fields[table_.values[i].name] = std::move(*cells[2 + i]);
    }
  } else if (cells[2]) {
    row.value = std::move(*cells[2]);
  } else {
    return;
  }
  asked->second = std::move(row);
}

// ---- Pages

MaybeFailure TableReads::scan(const std::optional<std::string>& after, size_t count, Page& page) {
  page = {.wants_left_out = page.wants_left_out};  // a changed table makes the driver call again
  const auto position = after ? table_.key.parse_position(*after) : std::vector<std::string>();
  if (!position) return refused("invalid cursor");
  const std::string limit = to_text(count);
  SqlCall call{};
  const auto read = [&](SqlTable::Statement first, SqlTable::Statement next) {
    call = {&table_.statements[after ? next : first], {&limit}};
    for (const std::string& part : *position) call.parameters.push_back(&part);
    return database_.read(call);
  };
  MaybeFailure failure = read(SqlTable::kFirstPage, SqlTable::kNextPage);
  // One row that cannot be read must not hide the other keys of its page.
  if (failure && may_lie_in_row(*failure))
    failure = read(SqlTable::kFirstKeys, SqlTable::kNextKeys);
  if (failure) return is_bad_row_of_mirror(failure) ? of_whole_table(*failure) : failure;
  if (call.rows.size() == count) page.last = table_.key.position_of(call.rows.back());
  Cells joined;
  for (const Cells& cells : call.rows) {
    joined = cells;
    table_.key.join({&joined, 1});
    if (has_passed(expiry_of(joined[1]))) continue;
    if (joined[0] && table_.key.fits(*joined[0])) {
      page.keys.push_back(*joined[0]);
    } else if (page.left_out++ == 0) {
      page.first_left_out = key_columns_text(table_.key, cells);
    }
  }
  return page.wants_left_out && !page.last ? count_unordered(page) : MaybeFailure();
}

// No cursor can get past a NULL, so the last page counts all such rows. PostgreSQL may read the
// whole table to find none, even if the columns take no NULL.
MaybeFailure TableReads::count_unordered(Page& page) {
  CatalogReader reader{.database = database_, .needs_table = false};
  if (settings_.kind == DriverKind::kPostgres) {
    const auto is_of_key = [&](const Cells& row) { return table_.key.has(row[0].value_or("")); };
    const std::vector<Cells> names = reader.rows_of(kNotNullColumnsSql, {table_name(settings_)});
    if (std::ranges::count_if(names, is_of_key) == std::ssize(table_.key.columns)) return {};
  }
  if (auto failure = if_decisive(reader.failure, database_)) return failure;
  SqlCall call{&table_.statements[SqlTable::kUnordered]};
  if (auto failure = database_.read(call)) return if_decisive(failure, database_);
  if (call.rows.empty()) return {};
  if (page.left_out == 0) page.first_left_out = key_columns_text(table_.key, call.rows[0]);
  page.left_out += parse_uint(call.rows[0].back().value_or("")).value_or(1);
  return {};
}

std::string key_columns_text(const KeyColumns& key, const Cells& row) {
  const auto part = [&](size_t i) {
    return row[i] ? printable(*row[i], kKeyTextBytesMax) : "NULL";
  };
  std::string text = sql_list(key.size(), ", ", part).substr(0, kKeyTextBytesMax);
  text.resize(utf8_size(text));
  return text;
}

MaybeFailure adapt_to_view(const Settings& settings, Database& database, SqlTable& table) {
  if (settings.kind != DriverKind::kPostgres || settings.table.empty() ||
      !settings.load_sql.empty() || (table.key.size() == 1 && !settings.mirrors))
    return {};
  CatalogReader reader{.database = database, .needs_table = false};
  for (const Cells& row : reader.rows_of(kGroupingSql, {table_name(settings)})) {
    if (row[0] == "t") adapt_to_grouping(settings, row[1] == "t", table);
  }
  return if_decisive(reader.failure, database);
}

}  // namespace cobnut::store_program
