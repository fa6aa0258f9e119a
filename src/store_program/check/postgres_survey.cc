// PostgreSQL's limits, risky settings, and the grants that a map lacks.
#ifdef COBNUT_HAS_POSTGRES

#include <algorithm>

#include "store_program/check/check.h"
#include "store_program/check/own_sql.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/follow/prerequisites.h"

namespace cobnut::store_program {
namespace {

constexpr char kServerAndPlaceSql[] = R"(
SELECT extract(epoch FROM pg_postmaster_start_time()),
  format('the database %I of PostgreSQL at %s:%s', current_database(),
    coalesce(host(inet_server_addr()), 'localhost'), current_setting('port')),
  current_setting('synchronous_commit'),
  quote_ident(coalesce(current_schema(), 'public')), quote_ident(current_user))";

// Any role may see these columns. The consumer of an idle slot will come back for a sender.
constexpr char kPostgresLimitsSql[] = R"(
WITH sessions AS (
  SELECT datname, usename, coalesce(application_name LIKE 'cobnut%', false) AS is_ours,
      pid IN (SELECT pid FROM pg_stat_replication) AS sends
    FROM pg_stat_activity WHERE usename IS NOT NULL AND pid <> pg_backend_pid()),
clients AS (SELECT * FROM sessions WHERE datname IS NOT NULL AND NOT sends),
limits(resource, name, most, users) AS (
  SELECT 'connections', 'max_connections', current_setting('max_connections')::int
      - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0),
    ARRAY(SELECT is_ours FROM clients)
  UNION ALL SELECT 'connections', format('the CONNECTION LIMIT of the role %I', rolname),
      rolconnlimit, ARRAY(SELECT is_ours FROM clients WHERE usename = rolname)
    FROM pg_roles WHERE rolname = session_user AND NOT rolsuper
  UNION ALL SELECT 'connections', format('the CONNECTION LIMIT of the database %I', datname),
      datconnlimit, ARRAY(SELECT is_ours FROM clients WHERE datname = d.datname)
    FROM pg_database d WHERE datname = current_database()
  UNION ALL SELECT 'senders', 'max_wal_senders', current_setting('max_wal_senders')::int,
    ARRAY(SELECT is_ours FROM sessions WHERE sends
      UNION ALL SELECT false FROM pg_replication_slots WHERE NOT active)
  UNION ALL SELECT 'slots', 'max_replication_slots', current_setting('max_replication_slots')::int,
    ARRAY(SELECT temporary AND slot_name LIKE 'cobnut%' FROM pg_replication_slots))
SELECT concat_ws(' ', resource, most, cardinality(array_remove(users, true)),
    cardinality(array_remove(users, false)), name) FROM limits WHERE most > 0)";

// It follows the OID of a table. $2 has the rights, $3 the key, and $4 the other columns; an empty
// $3 stands for the primary key, and an empty $4 for all. With $5 the user's SQL chooses columns.
// Reading has a statement of its own, so that the statements of two maps are equal or disjoint.
constexpr char kMissingGrantsSql[] = R"(),
target AS (
  SELECT c.oid, relnamespace, format('%I.%I', nspname, relname) AS name
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = (TABLE named)),
columns AS (
  SELECT attnum, attgenerated <> '' OR attidentity = 'a' AS is_generated,
      $4::text[] = '{}' OR attname = ANY($4) AS is_value,
      attname = ANY($3::text[]) OR $3 = '{}' AND EXISTS (SELECT FROM pg_constraint
        WHERE conrelid = attrelid AND contype = 'p' AND attnum = ANY(conkey)) AS is_key
    FROM pg_attribute WHERE attrelid = (TABLE named) AND attnum > 0 AND NOT attisdropped),
lacking AS (
  SELECT name, privilege FROM target, unnest($2::text[]) privilege WHERE CASE
    WHEN privilege = 'DELETE' THEN NOT has_table_privilege(oid, privilege)
    WHEN NOT has_any_column_privilege(oid, privilege) THEN true
    ELSE NOT $5::boolean AND EXISTS (SELECT FROM columns
      WHERE CASE WHEN is_key THEN privilege <> 'UPDATE'
          ELSE is_value AND (privilege = 'SELECT' OR NOT is_generated) END
        AND NOT has_column_privilege(oid, attnum, privilege)) END)
SELECT 1, format('GRANT USAGE ON SCHEMA %s TO %I;', relnamespace::regnamespace, current_user)
  FROM target WHERE NOT has_schema_privilege(relnamespace, 'usage')
UNION SELECT CASE WHEN privilege = 'SELECT' THEN 2 ELSE 3 END,
    format('GRANT %s ON %s TO %I;', string_agg(privilege, ', ' ORDER BY privilege), name,
      current_user) FROM lacking GROUP BY 1, name
UNION SELECT 4, format('GRANT USAGE ON SEQUENCE %s.%I TO %I;', relnamespace::regnamespace, relname,
    current_user)
  FROM columns JOIN pg_attrdef d ON adrelid = (TABLE named) AND adnum = attnum
    JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
    JOIN pg_class s ON refclassid = 'pg_class'::regclass AND s.oid = refobjid
  WHERE 'INSERT' = ANY($2) AND ($5 OR NOT is_key)
    AND CASE WHEN relkind = 'S' THEN NOT has_sequence_privilege(s.oid, 'usage, update') END
ORDER BY 1, 2)";

// $1 is the process that the connection has named, and a pooler invents that number. An idle
// session may be free in its pool.
constexpr char kPoolUsersSql[] = R"(
SELECT concat_ws(' ', count(*) FILTER (WHERE application_name NOT LIKE 'cobnut%'),
    count(*) FILTER (WHERE application_name LIKE 'cobnut%')),
  format('%I@%I', session_user, current_database())
FROM pg_stat_activity WHERE usename = session_user AND datname = current_database()
  AND state <> 'idle' AND backend_type = 'client backend' AND pid <> pg_backend_pid()
HAVING pg_backend_pid()::text <> $1)";
constexpr char kUsualPoolSize[] = "20";

class SurveyConnection : public PostgresConnection {
 public:
  using PostgresConnection::PostgresConnection;
  std::string named_pid() const { return to_text(PQbackendPID(get())); }
  std::string named_database() const { return PQdb(get()); }

  // Asks PgBouncer's console, which is open to its stats_users. Empty: it does not tell.
  static std::string pool_size(Settings settings, Bytes database) {
    std::string& address = settings.address;
    const bool is_uri = address.starts_with("postgres://") || address.starts_with("postgresql://");
    address += !is_uri ? " " : address.find('?') == Bytes::npos ? "?" : "&";
    address += "dbname=pgbouncer";
    SurveyConnection console(settings);
    if (console.connect("") || !PQsendQuery(console.get(), "SHOW DATABASES") ||
        console.await_reply(monotonic_clock_ms() + settings.timeout_ms))
      return {};
    const Reply reply(PQgetResult(console.get()), PQclear);
    const int size = PQfnumber(reply.get(), "pool_size");
    for (int row = 0; size >= 0 && row < PQntuples(reply.get()); row++) {
      if (PQgetvalue(reply.get(), row, 0) == database) return PQgetvalue(reply.get(), row, size);
    }
    return {};
  }
};

class PostgresSurvey {
 public:
  PostgresSurvey(const Settings& settings, Findings& found)
      : settings_(settings), found_(found), connection_(settings) {}

  MaybeFailure run(bool map_works) {
    MaybeFailure failure = connection_.open();
    if (!failure) failure = look_at_server();
    if (!failure) failure = look_at_pooler();
    if (!failure && settings_.loads && !settings_.table.empty()) failure = look_at_table();
    if (!failure && !map_works) failure = look_at_own_sql();
    if (failure) return failure;
    connection_.send_commit();
    return finish();
  }

 private:
  MaybeFailure look_at_own_sql() {
    RightsByTable own;
    for (const std::string& sql : {settings_.load_sql, settings_.save_sql, settings_.delete_sql})
      add_rights_of_statement(sql, own);
    for (const auto& [table, rights] : own) {
      if (auto failure = add_grants(table, {rights.begin(), rights.end()}, true)) return failure;
    }
    return {};
  }

  MaybeFailure look_at_server() {
    connection_.send_begin("BEGIN");  // behind a pooler, that restores the search_path
    const size_t server = connection_.send_once(kServerAndPlaceSql);
    if (auto failure = finish()) return failure;
    found_.server = connection_.text(server);
    found_.place = connection_.text(server, 0, 1);
    found_.writers_place = {connection_.text(server, 0, 3), connection_.text(server, 0, 4)};
    if (!settings_.is_read_only && connection_.text(server, 0, 2) == "off") {
      found_.warnings.emplace_back(
          "synchronous_commit is off, so a crash of the database loses writes that it has "
          "confirmed; turn it on for the map's role");
    }
    const size_t limits = connection_.send_once(kPostgresLimitsSql);
    if (auto failure = finish()) return failure;
    for (int row = 0; row < connection_.rows(limits); row++)
      found_.limits.push_back(connection_.text(limits, row));
    return {};
  }

  MaybeFailure look_at_pooler() {
    const size_t users = connection_.send_once(kPoolUsersSql, {connection_.named_pid()});
    if (auto failure = finish()) return failure;
    if (connection_.rows(users) == 0) return {};
    const std::string size = SurveyConnection::pool_size(settings_, connection_.named_database());
    if (size == "0") return {};  // no limit
    found_.limits.push_back(
        "connections " + (size.empty() ? kUsualPoolSize : size) + " " + connection_.text(users) +
        " the pooler's pool_size for " + connection_.text(users, 0, 1) +
        (size.empty() ? " is visible only to its stats_users. PgBouncer's default" : ""));
    return {};
  }

  MaybeFailure look_at_table() {
    const std::string table = qualified_name(settings_.table);
    const bool saves = !settings_.is_read_only && settings_.save_sql.empty();
    std::vector<std::string> rights;
    if (saves) rights.insert(rights.end(), {"INSERT", "UPDATE"});
    if (!settings_.is_read_only && settings_.delete_sql.empty()) rights.emplace_back("DELETE");
    if (settings_.load_sql.empty() || !rights.empty()) rights.emplace_back("SELECT");
    return add_grants(table, rights, false);
  }

  MaybeFailure add_grants(const std::string& table, const std::vector<std::string>& rights,
                          bool is_own) {
    const ColumnNames& columns = settings_.columns;
    std::vector<std::string> values = columns.fields;
    if (!settings_.has_all_columns()) values.insert(values.end(), {columns.value, columns.expiry});
    const size_t missing =
        connection_.send_once("WITH named AS (SELECT " + relation_sql("$1") + kMissingGrantsSql,
                              {table, text_array(rights), text_array(columns.key),
                               text_array(values), is_own ? "t" : "f"});
    if (auto failure = finish()) return failure;
    for (int row = 0; row < connection_.rows(missing); row++) {
      const std::string grant = statement_as_line(connection_.text(missing, row, 1));
      if (std::ranges::count(found_.grants, grant) == 0) found_.grants.push_back(grant);
    }
    return {};
  }

  MaybeFailure finish() { return connection_.finish(monotonic_clock_ms() + settings_.timeout_ms); }

  const Settings& settings_;
  Findings& found_;
  SurveyConnection connection_;
};

}  // namespace

MaybeFailure survey_postgres(const Settings& settings, const MaybeFailure& map_failure,
                             Findings& found) {
  return PostgresSurvey(settings, found).run(!map_failure);
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
