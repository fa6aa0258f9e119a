// MySQL's limits, risky settings, and the grants that a map lacks.
#ifdef COBNUT_HAS_MYSQL

#include <mysqld_error.h>

#include <algorithm>

#include "base/format.h"
#include "store_program/check/check.h"
#include "store_program/check/own_sql.h"
#include "store_program/sql/mysql/connection.h"

namespace cobnut::store_program {
namespace {

// All sessions of the map's user count as Cobnut's.
constexpr char kMysqlServerSql[] =
    "SELECT concat(@@hostname, ':', @@port), current_user(), @@innodb_flush_log_at_trx_commit,"
    " @@max_connections, @@max_user_connections, (SELECT count(*) - 1"
    " FROM information_schema.processlist p WHERE p.user = substring_index(user(), '@', 1))";

bool lacks_mysql_grant(const Failure& failure) {
  constexpr int kDenials[] = {ER_DBACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR,
                              ER_COLUMNACCESS_DENIED_ERROR};
  return std::ranges::any_of(kDenials, [&](int number) {
    return failure.text.find(formatted("(error {})", number)) != Bytes::npos;
  });
}

// MySQL hides a table from a user without grants. So these are all that the map's table needs.
void add_mysql_grants(const Settings& settings, Findings& found) {
  const auto& [schema, account] = found.writers_place;
  const std::string rest = " ON " + (settings.table.size() == 1 ? schema + "." : "") +
                           table_name(settings) + " TO " + account + ";";
  // A name has no escapes, and some clients take a backslash in it for a command.
  if (std::ranges::any_of(rest, [](uint8_t c) { return c < ' ' || c == '\\'; })) return;
  found.grants.push_back("GRANT SELECT" + rest);
  if (settings.is_read_only) return;
  found.grants.push_back("GRANT INSERT, UPDATE" + rest);
  const std::string own = to_upper(settings.save_sql + settings.delete_sql);
  if (settings.delete_sql.empty() || own.find("DELETE FROM") != Bytes::npos ||
      own.find("REPLACE INTO") != Bytes::npos)
    found.grants.push_back("GRANT DELETE" + rest);
}

void warn_of_zoned_functions(const Settings& settings, Findings& found) {
  const std::pair<const char*, Bytes> statements[] = {
      {"load", settings.load_sql}, {"save", settings.save_sql}, {"delete", settings.delete_sql}};
  for (const auto& [field, sql] : statements) {
    const std::string function = zoned_function_in(sql);
    if (function.empty()) continue;
    found.warnings.push_back(
        field + (" uses " + function) +
        ", but runs in UTC; if the table has local times, set sql-time-zone = \"database\"");
  }
}

}  // namespace

MaybeFailure survey_mysql(const Settings& settings, const MaybeFailure& map_failure,
                          Findings& found) {
  if (settings.own_sql_has_utc) warn_of_zoned_functions(settings, found);
  const bool is_denied = map_failure && lacks_mysql_grant(*map_failure);
  if (map_failure && !is_denied) return map_failure;
  Result<MysqlAddress> address = parse_mysql_address(settings.address);
  if (!address) return misconfigured(address.error());
  // A user without any grant cannot log in to the map's database.
  Settings outside = settings;
  std::string& url = outside.address;
  const size_t path = url.find('/', url.find('@')) + 1;
  if (is_denied) url.replace(path, url.find('?', path) - path, "information_schema");
  MysqlConnection connection(outside);
  if (auto failure = connection.open()) return failure;
  connection.set_deadline(monotonic_clock_ms() + settings.timeout_ms);
  if (auto failure = connection.query("SHOW GLOBAL STATUS LIKE 'Threads_connected'"))
    return failure;
  const uint64_t connected = parse_uint(connection.cell(1)).value_or(0);
  if (auto failure = connection.query(kMysqlServerSql)) return failure;

  found.server = connection.cell(0);
  found.place = "MySQL or MariaDB at " + found.server;
  const std::string account = connection.cell(1);
  found.writers_place = mysql_writers_place(settings, address->database, account);
  if (is_denied && !settings.table.empty()) add_mysql_grants(settings, found);
  if (!settings.is_read_only && connection.cell(2) == "0") {
    found.warnings.emplace_back(
        "innodb_flush_log_at_trx_commit is 0,"
        " so a crash of the database loses writes that it has confirmed");
  }
  const uint64_t ours = parse_uint(connection.cell(5)).value_or(0);
  const auto add_limit = [&](const std::string& most, uint64_t others, const std::string& name) {
    if (most == "0") return;
    found.limits.push_back(formatted("connections {} {} {} {}", most, others, ours, name));
  };
  add_limit(connection.cell(3), beyond(connected, ours + 1), "max_connections");
  add_limit(connection.cell(4), 0, "max_user_connections of " + account);
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
