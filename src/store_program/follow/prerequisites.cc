#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/prerequisites.h"

#include <algorithm>
#include <set>

#include "base/random.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/hex.h"
#include "store_program/serving.h"
#include "store_program/sql/postgres_slots.h"

namespace cobnut::store_program {
namespace {

constexpr int kFollowedVersionMin = 14'00'00;

// The publication begins empty, so that the statements of several maps can be run together.
constexpr char kServerNeedsSql[] = R"(
WITH rds AS (SELECT oid FROM pg_roles WHERE rolname = 'rds_replication'), needs(step, line) AS (
  SELECT 1, CASE WHEN EXISTS (TABLE rds)
      THEN '-- Set rds.logical_replication to 1 in the parameter group, and reboot.'
      ELSE 'ALTER SYSTEM SET wal_level = logical; -- needs a restart' END
    WHERE current_setting('wal_level') <> 'logical'
  UNION SELECT 2, format('ALTER SYSTEM SET %s = 10; -- needs a restart', name)
    FROM unnest('{max_replication_slots, max_wal_senders}'::text[]) name
    WHERE current_setting(name) = '0'
  UNION SELECT 3, format(CASE WHEN EXISTS (TABLE rds)
      THEN 'GRANT rds_replication TO %I;' ELSE 'ALTER ROLE %I REPLICATION;' END, rolname)
    FROM pg_roles WHERE rolname = session_user AND NOT rolsuper AND NOT rolreplication
      AND NOT EXISTS (SELECT FROM rds WHERE pg_has_role(rds.oid, 'member'))
  UNION SELECT 4, format('GRANT EXECUTE ON FUNCTION %s TO %I;', oid::regprocedure, current_user)
    FROM pg_proc WHERE proname = 'pg_logical_emit_message' AND proargtypes[2] = 'text'::regtype
      AND NOT has_function_privilege(oid, 'execute')
  UNION SELECT 5, 'CREATE PUBLICATION cobnut;'
    WHERE NOT EXISTS (SELECT FROM pg_publication WHERE pubname = 'cobnut'))
SELECT line FROM needs ORDER BY step, line)";

constexpr char kLacksActionsSql[] =
    "SELECT FROM pg_publication"
    " WHERE pubname = 'cobnut' AND NOT (pubinsert AND pubupdate AND pubdelete AND pubtruncate)";

// $2 has the key columns. PostgreSQL refuses UPDATE and DELETE in a published table without a
// replica identity. A later partition gets one only from its parent's primary key, so a parent
// without one is never published. to_jsonb() reads columns that version 14 lacks.
constexpr char kFollowedTablesSql[] = R"(,
relations AS (
  SELECT c.oid, relnamespace, relkind, relpersistence, relreplident, relispartition,
      format('%I.%I', nspname, relname) AS name,
      CASE WHEN relkind = 'r' AND relhassubclass THEN 'ONLY ' ELSE '' END AS alone,
      (nspname, relname) IN (SELECT schemaname, tablename FROM pg_publication_tables
        WHERE pubname = 'cobnut') AS is_published,
      EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indimmediate)
        AS has_primary_key,
      ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = c.oid AND attname = ANY($2)) AS key
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid = ANY(ARRAY(TABLE tree UNION TABLE ancestors)) AND relpersistence <> 't'),
leaves AS (
  SELECT r.*, identity, relreplident = 'f' OR coalesce(key <@ identity, false) AS has_key,
      NOT (oid || ARRAY(SELECT relid::oid FROM pg_partition_ancestors(oid)))
        && ARRAY(SELECT oid FROM relations WHERE is_published) AS is_unpublished
    FROM relations r LEFT JOIN LATERAL (SELECT (indkey::int2[])[0:indnkeyatts - 1] AS identity
      FROM pg_index WHERE indrelid = r.oid AND indisvalid AND indimmediate
        AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END) i ON true
    WHERE relkind = 'r' AND oid IN (TABLE tree)),
members AS (
  SELECT r.*, to_jsonb(m) AS member FROM relations r JOIN pg_publication_rel m ON prrelid = r.oid
    WHERE prpubid = (SELECT oid FROM pg_publication WHERE pubname = 'cobnut')))";

// Step 0 is an obstacle.
constexpr char kTableNeedsSql[] = R"(,
filtered AS (
  SELECT alone || name AS name FROM members WHERE member->>'prqual' IS NOT NULL
    OR member->>'prattrs' IS NOT NULL AND NOT member->'prattrs' @> to_jsonb(key)),
for_all AS (SELECT FROM pg_publication WHERE pubname = 'cobnut' AND puballtables),
parent AS (SELECT oid FROM relations WHERE oid = (TABLE named) AND has_primary_key),
unpublished AS (
  SELECT alone || name AS name FROM relations WHERE oid IN (
    SELECT coalesce(CASE WHEN relispartition THEN (TABLE parent) END, oid) FROM leaves
      WHERE is_unpublished
    UNION SELECT oid FROM parent WHERE NOT EXISTS (TABLE leaves) AND NOT EXISTS (TABLE members))
    AND NOT EXISTS (TABLE for_all))
SELECT 0, format('%s is %s, so PostgreSQL cannot publish its changes', name, CASE relkind
    WHEN 'v' THEN 'a view' WHEN 'm' THEN 'a materialized view' WHEN 'f' THEN 'a foreign table'
    WHEN 'r' THEN 'unlogged' ELSE 'no table' END)
  FROM relations WHERE relkind NOT IN ('r', 'p') OR relkind = 'r' AND relpersistence = 'u'
UNION SELECT 0, format('the publication cobnut is FOR ALL TABLES, but leaves out %s', name)
  FROM leaves, for_all WHERE is_unpublished AND relpersistence <> 'u'
UNION SELECT 0, format('%s has no replica identity%s; it needs such a primary key, not DEFERRABLE, '
    'or see "Replica identity" in docs/databases/follow-postgres.md', name,
    ' that includes ' || nullif(array_to_string($2, ', '), '')) FROM leaves WHERE NOT has_key
UNION SELECT 0, format('the replica identity of %s has an unpublished generated column, '
    'so a publication breaks its UPDATEs', name) FROM leaves JOIN pg_attribute ON attrelid = oid
  WHERE current_setting('server_version_num')::int >= 180000 AND attgenerated <> ''
    AND (relreplident = 'f' OR is_unpublished AND attnum = ANY(identity))
    AND attgenerated::text IS DISTINCT FROM
      (SELECT to_jsonb(p)->>'pubgencols' FROM pg_publication p WHERE pubname = 'cobnut')
UNION SELECT 1, format('ALTER PUBLICATION cobnut DROP TABLE %s;', name) FROM filtered
UNION SELECT 2, format('ALTER PUBLICATION cobnut ADD TABLE %s;', name)
  FROM (TABLE filtered UNION TABLE unpublished) added
UNION SELECT 3, format('GRANT USAGE ON SCHEMA %s TO %I;', relnamespace::regnamespace, current_user)
  FROM relations WHERE oid = (TABLE named) AND NOT has_schema_privilege(relnamespace, 'usage'))";

constexpr char kTableRisksSql[] = R"(
SELECT name, CASE WHEN oid IN (SELECT oid FROM members)
    THEN 'is published and has no primary key, so PostgreSQL will refuse UPDATE and DELETE in a '
      'new partition until that has a replica identity'
    ELSE 'has no primary key, so each new partition needs a replica identity and a place in the '
      'publication' END
  FROM relations WHERE relkind = 'p' AND NOT has_primary_key AND oid = (TABLE named)
UNION SELECT name, 'has REPLICA IDENTITY FULL, so a new generated column would break its UPDATEs'
  FROM relations WHERE oid = (TABLE named) AND 'f' IN (SELECT relreplident FROM leaves)
    AND current_setting('server_version_num')::int >= 180000)";

using TextPairs = std::set<std::pair<std::string, std::string>>;

MaybeFailure ask_about_tables(PostgresConnection& connection, int64_t deadline_ms,
                              std::span<const TableAndKey> tables, const char* query,
                              TextPairs& rows) {
  const std::string sql = with_tree_sql(relation_sql("name")) + kFollowedTablesSql + query;
  for (const auto& [table, key] : tables) {
    const std::string name = qualified_name(table);
    const size_t reply = connection.send(sql, {text_array({&name, 1}), text_array(key)});
    if (auto failure = connection.finish(deadline_ms)) return failure;
    for (int row = 0; row < connection.rows(reply); row++)
      rows.emplace(connection.text(reply, row, 0), connection.text(reply, row, 1));
  }
  return {};
}

// A quoted name with control characters becomes U&"a\000Ab".
std::string with_escapes(Bytes quoted) {
  const auto is_control = [](char c) { return static_cast<uint8_t>(c) < ' ' || c == '\x7f'; };
  if (std::ranges::none_of(quoted, is_control)) return std::string(quoted);
  std::string name = "U&";
  for (const char c : quoted) {
    name += is_control(c) || c == '\\' ? "\\00" + to_hex({&c, 1}) : std::string(1, c);
  }
  return name;
}

// A plan for given keys would lack the scans that these keys do not need.
constexpr char kWholePlanSql[] =
    "SELECT set_config('plan_cache_mode', 'force_generic_plan', true),"
    " set_config('enable_partition_pruning', 'off', true), set_config('jit', 'off', true)";

// plan -> the OID, the name and the number of scans of each table
constexpr char kScansOfPlanSql[] = R"sql(
SELECT c.oid, coalesce(pg_partition_root(c.oid), c.oid::regclass), count(*)
  FROM jsonb_path_query($1::jsonb, 'strict $.** ? (exists(@."Relation Name"))') scan,
    pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relname = scan->>'Relation Name' AND nspname = scan->>'Schema' GROUP BY c.oid)sql";

MaybeFailure explain_load(PostgresConnection& connection, int64_t deadline_ms,
                          const std::string& sql, std::string& plan) {
  connection.send_begin("BEGIN");
  const size_t parsed = connection.send_description(sql);
  if (auto failure = connection.finish(deadline_ms)) return failure;
  const std::string name = "cobnut_" + random_hex(8);
  std::string call = name;
  const int parameters = PQnparams(connection.reply(parsed));
  for (int i = 0; i < parameters; i++) call += i == 0 ? "(NULL" : ", NULL";
  if (parameters > 0) call += ")";
  connection.send_once(kWholePlanSql);
  connection.send_once("PREPARE " + name + " AS " + sql);
  const size_t explained = connection.send_once("EXPLAIN (VERBOSE, FORMAT JSON) EXECUTE " + call);
  connection.send_once("DEALLOCATE " + name);
  connection.send_commit();
  if (auto failure = connection.finish(deadline_ms)) return failure;
  plan = connection.text(explained);
  return {};
}

}  // namespace

std::string statement_as_line(Bytes statement) {
  std::string line, quoted;
  bool is_quoted = false;
  for (const char c : statement) {
    if (c == '"') is_quoted = !is_quoted;
    if (is_quoted || c == '"') {
      quoted += c;
    } else {
      line += with_escapes(std::exchange(quoted, "")) + c;
    }
  }
  return line;
}

MaybeFailure check_server(PostgresConnection& connection, int64_t deadline_ms,
                          std::vector<std::string>& missing_sql) {
  if (connection.server_version() < kFollowedVersionMin) {
    return misconfigured("follow needs PostgreSQL 14 or later");
  }
  const size_t is_standby = connection.send_once("SELECT pg_is_in_recovery()");
  const size_t needs = connection.send_once(kServerNeedsSql);
  const size_t lacks_actions = connection.send_once(kLacksActionsSql);
  if (auto failure = connection.finish(deadline_ms)) return failure;
  if (connection.text(is_standby) == "t") return follows_standby();
  for (int row = 0; row < connection.rows(needs); row++) {
    missing_sql.push_back(statement_as_line(connection.text(needs, row)));
  }
  if (connection.rows(lacks_actions) == 0) return {};
  return misconfigured(
      "the publication cobnut must publish insert, update, delete and truncate; before you alter "
      "it, each of its tables needs a replica identity");
}

MaybeFailure warn_of_tables(PostgresConnection& connection, int64_t deadline_ms,
                            std::span<const TableAndKey> tables) {
  TextPairs risks;
  MaybeFailure failure = ask_about_tables(connection, deadline_ms, tables, kTableRisksSql, risks);
  for (const auto& [table, risk] : risks)
    warn_operator(std::string(table).append(" ").append(risk));
  return failure;
}

MaybeFailure check_tables(PostgresConnection& connection, int64_t deadline_ms,
                          std::span<const TableAndKey> tables,
                          std::vector<std::string>& missing_sql) {
  TextPairs steps;
  if (auto failure = ask_about_tables(connection, deadline_ms, tables, kTableNeedsSql, steps))
    return failure;
  for (const auto& [step, text] : steps) {
    if (step == "0") return misconfigured(text);
    missing_sql.push_back(statement_as_line(text));
  }
  return {};
}

MaybeFailure warn_of_self_joins(PostgresConnection& connection, int64_t deadline_ms,
                                const Settings& settings, const FollowedRelations& relations) {
  // A mirror with such a join is compared again and again, so it does not stay stale.
  if (!settings.loads || settings.mirrors || settings.follow_tables.empty()) return {};
  const std::string sql =
      settings.load_sql.empty() ? "TABLE " + qualified_name(settings.table) : settings.load_sql;
  std::string plan;
  if (auto failure = explain_load(connection, deadline_ms, sql, plan)) return failure;
  const size_t scans = connection.send_once(kScansOfPlanSql, {plan});
  if (auto failure = connection.finish(deadline_ms)) return failure;
  std::set<std::string> names;
  for (int row = 0; row < connection.rows(scans); row++) {
    const auto relation = relations.find(parse_uint(connection.text(scans, row)).value_or(0));
    if (relation == relations.end()) continue;
    const std::vector<PublishedKey>& keys = relation->second.keys;
    if (std::ranges::any_of(keys, [](const PublishedKey& key) { return key.empty(); })) continue;
    if (parse_uint(connection.text(scans, row, 2)) > keys.size())
      names.insert(connection.text(scans, row, 1));
  }
  for (const std::string& name : names) {
    warn_operator("loads read " + name +
                  " more often than follow-tables names it, so a self-join may stay stale;"
                  " name a column for each read, or the table without one");
  }
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
