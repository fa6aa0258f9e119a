#include "store_program/mirror/mirror_queries.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/utsname.h>

#include <cerrno>
#include <cstring>

#include "base/format.h"

namespace cobnut::store_program {
namespace {

// A statement fails if it names a forbidden function, even in a branch that does not run.
constexpr char kClockRightsSql[] =
    "SELECT has_function_privilege('pg_control_system()', 'EXECUTE'),"
    " has_function_privilege('pg_current_wal_lsn()', 'EXECUTE')"
    " AND has_function_privilege('pg_walfile_name(pg_lsn)', 'EXECUTE')";
constexpr char kSystemIdentifierSql[] = "(SELECT system_identifier FROM pg_control_system())";
// The control file learns of a new timeline only at the next checkpoint.
constexpr char kTimelineSql[] =
    "CASE WHEN pg_is_in_recovery() THEN 'standby'"
    " ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END";

// MariaDB has no server_uuid, and skips comments with the numbers of MySQL 5.7 and later.
constexpr char kMysqlClockSql[] =
    "SELECT CONCAT_WS(' ', @@hostname, @@port, @@server_id, /*!50700 @@server_uuid, */ DATABASE()),"
    " TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000";

// A database that is restored from a dump under its old name has a new OID.
std::string postgres_clock_sql(CatalogReader& reader) {
  std::string sql = "SELECT concat_ws(' '";
  for (const Cells& may : reader.rows_of(kClockRightsSql)) {
    if (may[0] == "t") sql.append(", ").append(kSystemIdentifierSql);
    if (may[1] == "t") sql.append(", ").append(kTimelineSql);
  }
  return sql +
         ", oid), floor(date_part('epoch', clock_timestamp()) * 1000)::bigint"
         " FROM pg_database WHERE datname = current_database()";
}

// A new file may get the inode of a removed one, so the time of its birth counts too.
MaybeFailure read_file_clock(const std::string& path, DatabaseClock& clock) {
  struct stat file {};
  utsname host{};
  if (stat(path.c_str(), &file) != 0 || uname(&host) != 0)
    return unavailable("cannot identify the SQLite file " + path + ": " + strerror(errno));
  clock = {formatted("{} {} {}", host.nodename, file.st_dev, file.st_ino), wall_clock_ms()};
#ifdef STATX_BTIME
  struct statx more {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &more) == 0 && (more.stx_mask & STATX_BTIME)) {
    clock.identity += formatted(" {}.{}", more.stx_btime.tv_sec, more.stx_btime.tv_nsec);
  }
#endif
  return {};
}

}  // namespace

MaybeFailure query_clock(const Settings& settings, Database& database, DatabaseClock& clock) {
  if (settings.kind == DriverKind::kSqlite) return read_file_clock(settings.address, clock);
  CatalogReader reader{.database = database, .needs_table = false};
  const std::vector<Cells> rows = reader.rows_of(
      settings.kind == DriverKind::kMysql ? kMysqlClockSql : postgres_clock_sql(reader));
  if (reader.failure) return as_store_wide(*reader.failure);
  const auto unix_ms = rows.empty() ? std::nullopt : parse_int(rows[0][1].value_or(""));
  if (!unix_ms) return misconfigured("the database does not tell its time");
  clock = {rows[0][0].value_or(""), *unix_ms};
  return {};
}

MaybeFailure query_method(const Settings& settings, const SqlTable& table, Database& database,
                          MirrorMethod& method) {
  if (settings.kind == DriverKind::kMysql) {
    method = {MirrorMethod::kPoll, "MySQL and MariaDB report no changes"};
    return {};
  }
  CatalogReader reader{.database = database, .needs_table = false};
  method = settings.kind == DriverKind::kSqlite ? method_of_sqlite(settings, reader)
                                                : method_of_postgres(settings, table, reader);
  if (!reader.failure) return {};
  if (!lies_in_statement(*reader.failure) || database.is_outdated() || !database.is_open())
    return reader.failure;
  method = {MirrorMethod::kCompare, "the catalog cannot be read: " + reader.failure->text};
  return {};
}

}  // namespace cobnut::store_program
