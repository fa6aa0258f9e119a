#include "store_program/sql/writers_table.h"

#include <algorithm>
#include <array>
#include <utility>

#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

// Each query gives one row: the schema, the account, the table's columns or NULL, whether the
// account may use the table, and whether it takes part in transactions.
constexpr char kPostgresWritersSql[] = R"(
SELECT quote_ident(coalesce(nspname, current_schema(), 'public')), quote_ident(current_user),
  (SELECT string_agg(attname, ' ') FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
  (has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'INSERT')
    AND has_table_privilege(c.oid, 'UPDATE'))::integer, (relkind <> 'f')::integer
FROM to_regclass($1::text) named LEFT JOIN pg_class c ON c.oid = named
  LEFT JOIN pg_namespace n ON n.oid = relnamespace)";
// MySQL hides a table for which the account has no grant.
constexpr char kMysqlWritersSql[] = R"(
SELECT DATABASE(), CURRENT_USER(), GROUP_CONCAT(column_name SEPARATOR ' '),
  MIN(FIND_IN_SET('select', privileges) AND FIND_IN_SET('insert', privileges)
    AND FIND_IN_SET('update', privileges)),
  (SELECT COUNT(*) FROM information_schema.tables
    WHERE table_schema = DATABASE() AND table_name = $1 AND engine = 'InnoDB')
FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = $1)";
constexpr char kSqliteWritersSql[] =
    "SELECT NULL, NULL, group_concat(name, ' '), 1, 1 FROM pragma_table_info($1)";

const char* writers_query(DriverKind kind) {
  if (kind == DriverKind::kPostgres) return kPostgresWritersSql;
  return kind == DriverKind::kMysql ? kMysqlWritersSql : kSqliteWritersSql;
}

// Each statement is one line, and some clients take a backslash for a command.
bool fits_script(Bytes sql) {
  return !sql.empty() && std::ranges::none_of(sql, [](uint8_t c) { return c < ' ' || c == '\\'; });
}

std::string qualified_writers(const WritersPlace& place) {
  return (fits_script(place.schema) ? place.schema + "." : "") + kWritersTable;
}

bool has_writers_columns(const std::string& columns) {
  const std::string names = " " + columns + " ";
  return std::ranges::all_of(std::array{" name ", " session ", " owner ", " attempt "},
                             [&](const char* name) { return names.find(name) != Bytes::npos; });
}

}  // namespace

WritersPlace mysql_writers_place(const Settings& settings, Bytes database, Bytes account) {
  const SqlDialect& dialect = SqlDialect::of(settings);
  const size_t at = account.rfind('@');
  return {database.empty() ? "" : dialect.name(database),
          dialect.name(account.substr(0, at)) + "@" + dialect.name(account.substr(at + 1))};
}

// MySQL's usual collations would take two names that differ in case for one.
std::vector<std::string> writers_setup_sql(const Settings& settings, const WritersPlace& place) {
  const bool is_mysql = settings.kind == DriverKind::kMysql;
  const std::string table = qualified_writers(place), text = is_mysql ? "varbinary(255)" : "text";
  std::vector<std::string> statements = {
      "CREATE TABLE IF NOT EXISTS " + table + " (name " + text + " NOT NULL, session smallint" +
      " NOT NULL, owner " + text + " NOT NULL, attempt " + text +
      " NOT NULL, PRIMARY KEY (name, session))" + (is_mysql ? " ENGINE = InnoDB;" : ";")};
  if (fits_script(place.account))
    statements.push_back("GRANT SELECT, INSERT, UPDATE ON " + table + " TO " + place.account + ";");
  return statements;
}

std::vector<std::string> WritersTable::replacement_sql() const {
  std::vector<std::string> statements = writers_setup_sql(settings_, place_);
  statements.insert(statements.begin(), "DROP TABLE " + qualified_writers(place_) + ";");
  return statements;
}

// PostgreSQL keeps the types that it has inferred for the parameters, also if the table is
// replaced. So they are named.
Sql WritersTable::statement(std::string text, std::vector<Column::Type> parameters) const {
  for (size_t i = 0; i < parameters.size() && settings_.kind == DriverKind::kPostgres; i++) {
    const std::string parameter = sql_parameter(i);
    text.insert(text.find(parameter) + parameter.size(),
                parameters[i] == Column::kInteger ? "::integer" : "::text");
  }
  return {.purpose = kWritersTable, .text = std::move(text), .parameters = std::move(parameters)};
}

MaybeFailure WritersTable::inspect(WritersFlaw& flaw) {
  const std::string name = kWritersTable;
  const Sql sql{.text = writers_query(settings_.kind), .parameters = {Column::kText}};
  SqlCall call{&sql, {&name}};
  if (auto failure = database_.read(call)) return failure;
  if (call.rows.empty()) return unavailable("the catalog has given no answer");
  const Cells& row = call.rows[0];
  place_ = {row[0].value_or(""), row[1].value_or("")};
  if (settings_.kind == DriverKind::kMysql)
    place_ = mysql_writers_place(settings_, place_.schema, place_.account);
  flaw = {};
  if (!row[2]) {
    flaw = {"is missing", writers_setup_sql(settings_, place_)};
  } else if (row[3] != "1") {
    flaw = {"lacks a grant", writers_setup_sql(settings_, place_)};
  } else if (!has_writers_columns(*row[2])) {
    flaw = {"has other columns", replacement_sql()};
  } else if (row[4] != "1") {
    flaw = {"takes no part in transactions", replacement_sql()};
  }
  return {};
}

// The first change() reports what is wrong with the map itself, so a later failure is the table's.
MaybeFailure WritersTable::adopt(Adoption& adoption) {
  MaybeFailure failure = inspect(adoption.flaw);
  if (failure || !adoption.flaw.cause.empty()) return failure;
  failure = database_.enter();
  if (!failure) failure = database_.change({});
  if (failure) return failure;
  for (size_t session = 0; session < kWriterSessions && !failure; session++)
    failure = adopt_row(adoption, session);
  if (!failure) return database_.commit();
  if (!lies_in_statement(*failure)) return failure;
  adoption.flaw = {"refuses its rows (" + failure->text + ")", replacement_sql()};
  return database_.roll_back();
}

// The UPDATE waits for a batch that has marked the row, and no later one can mark it. So the id
// that is read afterwards is final.
MaybeFailure WritersTable::adopt_row(Adoption& adoption, size_t session) {
  using enum Column::Type;
  const std::string of_row = " WHERE name = $1 AND session = $2";
  const Sql update =
      statement("UPDATE cobnut_writers SET owner = $3" + of_row, {kText, kInteger, kText});
  const std::string attempt = settings_.kind == DriverKind::kPostgres ? "attempt::text" : "attempt";
  const Sql select =
      statement("SELECT " + attempt + " FROM cobnut_writers" + of_row, {kText, kInteger});
  const Sql insert = statement(
      "INSERT INTO cobnut_writers (name, session, owner, attempt) VALUES ($1, $2, $3, $4)",
      {kText, kInteger, kText, kText});
  const std::string number = to_text(session);
  SqlCall calls[] = {{&update, {&adoption.name, &number, &adoption.owner}},
                     {&select, {&adoption.name, &number}}};
  if (auto failure = database_.change(calls)) return failure;
  std::string& id = adoption.ids[session];
  if (!calls[1].rows.empty()) {
    if (!calls[0].has_changed) return refused("a trigger or a policy skips their update");
    id = calls[1].rows[0][0].value_or("");
    return {};
  }
  id = adoption.id_of_new_rows;
  SqlCall call{&insert, {&adoption.name, &number, &adoption.owner, &id}};
  return database_.change({&call, 1});
}

MaybeFailure WritersTable::mark(std::span<const AttemptMark> marks) {
  using enum Column::Type;
  const Sql sql = statement(
      "UPDATE cobnut_writers SET attempt = $5"
      " WHERE name = $1 AND session = $2 AND owner = $3 AND attempt = $4",
      {kText, kInteger, kText, kText, kText});
  std::vector<SqlCall> calls;
  calls.reserve(marks.size());
  for (const AttemptMark& each : marks)
    calls.push_back({&sql, {&each.name, &each.session, &each.owner, &each.predecessor, &each.id}});
  return database_.change_one_row_each(calls);
}

}  // namespace cobnut::store_program
