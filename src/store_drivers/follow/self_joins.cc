#ifdef COBNUT_HAS_POSTGRES

#include "store_drivers/follow/self_joins.h"

#include <algorithm>
#include <set>

#include "base/random.h"
#include "store_drivers/follow/catalog_sql.h"
#include "store_drivers/serving.h"

namespace cobnut::store_drivers {
namespace {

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

MaybeFailure warn_of_self_joins(PostgresConnection& connection, int64_t deadline_ms,
                                const Settings& settings, const FollowedRelations& relations) {
  if (!settings.loads || settings.follow_tables.empty()) return {};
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

}  // namespace cobnut::store_drivers

#endif  // COBNUT_HAS_POSTGRES
