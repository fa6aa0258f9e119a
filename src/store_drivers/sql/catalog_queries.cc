#include "store_drivers/sql/catalog_queries.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace cobnut::store_drivers {
namespace {

constexpr size_t kListedTablesMax = 10'000;  // a longer list becomes kAnyTable

// How a change of one table spreads to other tables. Pure.
class TableGraph {
 public:
  using Names = std::set<std::string>;

  // A property is one of these. A trigger or a rule has kAnyTable as its child.
  //   cascade  a delete in `table` deletes rows of `child`
  //   set      a delete updates them
  //   update   an update updates them
  //   part     `child` is a partition of `table`, or inherits from it
  void add(const std::string& property, const std::string& table, const std::string& child) {
    children_[{property, table}].push_back(child);
  }

  Names with_parts(const std::string& table) const { return closure({table}, {"part"}); }
  // It has `table` itself only if the delete of one row can change another one there.
  Names reached_by_delete(const std::string& table) const;

 private:
  Names children(const Names& tables, const char* property) const;
  Names closure(Names tables, std::initializer_list<const char*> properties) const;

  std::map<std::pair<std::string, std::string>, std::vector<std::string>> children_;
};

TableGraph::Names TableGraph::reached_by_delete(const std::string& table) const {
  const Names deleted = closure({table}, {"cascade", "part"});
  Names reached = closure(children(deleted, "cascade"), {"part"});
  reached.merge(closure(children(deleted, "set"), {"update", "part"}));
  return reached;
}

TableGraph::Names TableGraph::children(const Names& tables, const char* property) const {
  Names all;
  for (const std::string& table : tables) {
    const auto found = children_.find({property, table});
    if (found != children_.end()) all.insert(found->second.begin(), found->second.end());
  }
  return all;
}

TableGraph::Names TableGraph::closure(Names tables,
                                      std::initializer_list<const char*> properties) const {
  for (Names last = tables; !last.empty();) {
    Names next;
    for (const char* property : properties) {
      for (const std::string& child : children(last, property)) {
        if (tables.insert(child).second) next.insert(child);
      }
    }
    last = std::move(next);
  }
  return tables;
}

// Each row of the queries for properties is a property, a table and a child. Beside those of
// TableGraph:
//   self    this is the map's table, and it is no view
//   check   a constraint or a trigger sees the writes to this table

constexpr char kPostgresMayIdentifySql[] =
    "SELECT 1 WHERE has_function_privilege('pg_control_system()', 'EXECUTE')";
constexpr char kPostgresIdentitySql[] =
    "SELECT system_identifier || ' ' || current_database() FROM pg_control_system()";
// Tables go by their names, which outlast a swap. In tgtype, 4 is INSERT, 8 DELETE and 16 UPDATE.
// It walks along indexes from the map's table, so other tables cost nothing. Only the triggers of
// foreign keys have an index by the referenced table. Without relhassubclass, each partition might
// scan pg_inherits.
constexpr char kPostgresPropertiesSql[] = R"sql(
WITH RECURSIVE own(t) AS (
  SELECT $1::text::regclass::oid
  UNION SELECT unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = t)) FROM own
    WHERE (SELECT relhassubclass FROM pg_class WHERE oid = t)
), near(t) AS (
  SELECT $1::text::regclass::oid
  UNION SELECT unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = t
      AND (SELECT relhassubclass FROM pg_class WHERE oid = t)
    UNION ALL SELECT tgconstrrelid FROM pg_trigger
      WHERE tgrelid = t AND tgfoid::regproc::text ~ 'RI_FKey_(cascade|set)')) FROM near
), triggers AS (
  SELECT tgrelid, tgtype, tgisinternal, tgconstrrelid, tgfoid::regproc::text AS routine
    FROM pg_trigger WHERE tgrelid = ANY(ARRAY(TABLE near))
), code(t, events) AS (
  SELECT tgrelid, tgtype::integer FROM triggers WHERE NOT tgisinternal
  UNION ALL SELECT ev_class, CASE ev_type WHEN '4' THEN 8 WHEN '2' THEN 16 ELSE 4 END
    FROM pg_rewrite WHERE ev_class = ANY(ARRAY(TABLE near)) AND ev_type <> '1'
), facts(fact, t, child) AS (
  SELECT 'self', oid, 0::oid FROM pg_class WHERE oid = $1::text::regclass AND relkind IN ('r', 'p')
  UNION ALL SELECT 'part', inhparent, inhrelid FROM pg_inherits
    WHERE inhparent = ANY(ARRAY(TABLE near))
  UNION ALL SELECT CASE WHEN tgtype & 16 > 0 THEN 'update' WHEN routine ~ 'cascade' THEN 'cascade'
      ELSE 'set' END, tgrelid, tgconstrrelid FROM triggers WHERE routine ~ 'RI_FKey_(cascade|set)'
  UNION ALL SELECT 'cascade', t, 0 FROM code WHERE events & 8 > 0
  UNION ALL SELECT 'update', t, 0 FROM code WHERE events & 16 > 0
  UNION ALL SELECT 'check', t, 0 FROM unnest(ARRAY(TABLE own)) t
    WHERE t IN (SELECT t FROM code WHERE events & 20 > 0)
    OR (SELECT relrowsecurity FROM pg_class WHERE oid = t)
    OR (SELECT count(*) > 0 FROM pg_constraint WHERE conrelid = t AND contype IN ('c', 'f', 'x'))
    OR (SELECT count(*) > 1 FROM pg_index WHERE indrelid = t AND indisunique)
    OR (SELECT bool_or((SELECT typtype = 'd' FROM pg_type WHERE oid = atttypid))
          FROM pg_attribute WHERE attrelid = t AND attnum > 0)
)
SELECT fact, (pg_identify_object('pg_class'::regclass, t, 0)).identity,
  (pg_identify_object('pg_class'::regclass, nullif(child, 0), 0)).identity FROM facts)sql";

// SQLite has only the text of a trigger or a check. A word in another place errs on the safe side.
constexpr char kSqlitePropertiesSql[] = R"(
WITH tables AS (
  SELECT lower(name) t, sql FROM sqlite_master WHERE type = 'table' AND rootpage > 0
), code AS (
  SELECT lower(tbl_name) t, sql FROM sqlite_master WHERE type = 'trigger'
), links AS (
  SELECT lower(f."table") parent, t, on_delete, on_update FROM tables, pragma_foreign_key_list(t) f
)
SELECT 'self', t, NULL FROM tables WHERE t = lower($1)
UNION ALL SELECT 'cascade', parent, t FROM links WHERE on_delete = 'CASCADE'
UNION ALL SELECT 'set', parent, t FROM links WHERE on_delete LIKE 'SET%'
UNION ALL SELECT 'update', parent, t FROM links WHERE on_update NOT IN ('NO ACTION', 'RESTRICT')
UNION ALL SELECT 'cascade', t, NULL FROM code WHERE sql LIKE '%delete%'
UNION ALL SELECT 'update', t, NULL FROM code WHERE sql LIKE '%update%'
UNION ALL SELECT 'check', t, NULL FROM tables WHERE t = lower($1) AND (sql LIKE '%check%'
  OR t IN (SELECT t FROM code UNION SELECT t FROM links)
  OR EXISTS (SELECT 1 FROM pragma_index_list($1) WHERE "unique" AND origin <> 'pk')))";

constexpr char kMysqlIdentitySql[] = "SELECT CONCAT(@@hostname, ' ', @@port), DATABASE()";
// MySQL hides the triggers and tables for which the user has no grant. $1 is the schema.
constexpr char kMysqlSeesAllSql[] = R"(
SELECT 1 FROM (
  SELECT grantee, privilege_type FROM information_schema.user_privileges
  UNION ALL SELECT grantee, privilege_type FROM information_schema.schema_privileges
    WHERE $1 LIKE table_schema
) p WHERE privilege_type = 'TRIGGER'
  AND grantee = CONCAT('''', REPLACE(CURRENT_USER(), '@', '''@'''), ''''))";
// A look at all schemas would open every table of the server. So this one name stands for the
// tables of other schemas. Every delete reaches it.
constexpr char kOtherSchemas[] = "elsewhere";
// $2 is the table. The collations of these views differ, so they cannot share a UNION.
constexpr char kMysqlSelfSql[] = R"(
SELECT 'self', LOWER(CONCAT(table_schema, '.', table_name)), NULL FROM information_schema.tables
WHERE table_schema = $1 AND table_name = $2 AND table_type <> 'VIEW')";
constexpr char kMysqlChecksSql[] = R"(
SELECT 'check', LOWER(CONCAT(MIN(table_schema), '.', MIN(table_name))), NULL
FROM information_schema.table_constraints WHERE table_schema = $1 AND table_name = $2
HAVING COUNT(*) > 1)";
// MariaDB opens each table of the schema for these two.
constexpr char kMysqlTriggersSql[] = R"(
SELECT fact, LOWER(CONCAT(event_object_schema, '.', event_object_table)), NULL
FROM information_schema.triggers,
  (SELECT 'cascade' fact UNION SELECT 'update' UNION SELECT 'check') f
WHERE event_object_schema = $1 AND CASE fact WHEN 'cascade' THEN event_manipulation = 'DELETE'
  WHEN 'update' THEN event_manipulation = 'UPDATE' ELSE event_manipulation <> 'DELETE' END)";
constexpr char kMysqlForeignKeysSql[] = R"(
SELECT fact, IF(unique_constraint_schema = constraint_schema,
    LOWER(CONCAT(constraint_schema, '.', referenced_table_name)), 'elsewhere'),
  LOWER(CONCAT(constraint_schema, '.', table_name))
FROM information_schema.referential_constraints,
  (SELECT 'cascade' fact UNION SELECT 'set' UNION SELECT 'update') f
WHERE constraint_schema = $1 AND CASE fact WHEN 'cascade' THEN delete_rule = 'CASCADE'
  WHEN 'set' THEN delete_rule LIKE 'SET%' ELSE update_rule NOT IN ('NO ACTION', 'RESTRICT') END)";
constexpr char kMysqlIsLargeSql[] =
    "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = $1 HAVING COUNT(*) > 200";

// The properties of large schemas, which one map reads for all. Any thread.
class LargeSchemas {
 public:
  using Properties = std::shared_ptr<const std::vector<Cells>>;

  // nullptr: the caller reads them. Meanwhile the others keep the old ones, for a limited time.
  Properties find(const std::string& schema) {
    const MutexLock lock(mutex_);
    const int64_t now_ms = monotonic_clock_ms();
    std::erase_if(readings_, [&](const auto& each) { return now_ms >= each.second.ends_ms; });
    const auto found = readings_.find(schema);
    if (found == readings_.end()) return nullptr;
    if (now_ms < found->second.due_ms) return found->second.properties;
    found->second.due_ms = INT64_MAX;
    return nullptr;
  }

  void keep(const std::string& schema, Properties properties, int64_t took_ms) {
    const MutexLock lock(mutex_);
    const int64_t due_ms = monotonic_clock_ms() + std::min(kPauseFactor * took_ms, kPauseMsMax);
    readings_[schema] = {std::move(properties), due_ms, due_ms + 2 * took_ms};
  }

 private:
  static constexpr int64_t kPauseFactor = 30, kPauseMsMax = 9'000;
  struct Reading {
    Properties properties;
    int64_t due_ms, ends_ms;
  };

  Mutex mutex_;
  std::map<std::string, Reading> readings_ GUARDED_BY(mutex_);
};

std::vector<std::string> list_of_tables(const TableGraph::Names& names) {
  if (names.contains(kAnyTable) || names.size() > kListedTablesMax) return {kAnyTable};
  return {names.begin(), names.end()};
}

class CatalogQueries {
 public:
  CatalogQueries(const Settings& settings, Database& database, TableCatalog& catalog)
      : settings_(settings), database_(database), catalog_(catalog) {}

  MaybeFailure run() {
    if (settings_.kind == DriverKind::kPostgres) ask_postgres();
    if (settings_.kind == DriverKind::kSqlite) ask_sqlite();
    if (settings_.kind == DriverKind::kMysql) ask_mysql();
    if (!failure_ && !self_.empty()) conclude();
    return failure_;
  }

 private:
  void ask_postgres() {
    if (!rows_of(kPostgresMayIdentifySql).empty()) {
      for (const Cells& row : rows_of(kPostgresIdentitySql))
        catalog_.database = row[0].value_or("");
    }
    if (!settings_.table.empty())
      add_properties(rows_of(kPostgresPropertiesSql, {table_name(settings_)}));
  }

  void ask_sqlite() {
    struct stat file {};
    if (stat(settings_.address.c_str(), &file) == 0)
      catalog_.database = std::to_string(file.st_dev) + " " + std::to_string(file.st_ino);
    if (!settings_.table.empty())
      add_properties(rows_of(kSqlitePropertiesSql, {settings_.table.back()}));
  }

  void ask_mysql() {
    const std::vector<Cells> server = rows_of(kMysqlIdentitySql);
    if (server.empty()) return;
    catalog_.database = server[0][0].value_or("");
    const std::vector<std::string>& names = settings_.table;
    const std::string schema = names.size() > 1 ? names.front() : server[0][1].value_or("");
    if (names.empty() || rows_of(kMysqlSeesAllSql, {schema}).empty()) return;
    add_properties(rows_of(kMysqlSelfSql, {schema, names.back()}));
    if (self_.empty()) return;
    add_properties(rows_of(kMysqlChecksSql, {schema, names.back()}));
    add_properties(*properties_of_mysql_schema(schema));
  }

  LargeSchemas::Properties properties_of_mysql_schema(const std::string& schema) {
    static LargeSchemas large;  // a process serves one address
    if (LargeSchemas::Properties known = large.find(schema)) return known;
    const int64_t began_ms = monotonic_clock_ms();
    auto properties = std::make_shared<std::vector<Cells>>(rows_of(kMysqlTriggersSql, {schema}));
    for (Cells& row : rows_of(kMysqlForeignKeysSql, {schema}))
      properties->push_back(std::move(row));
    if (!rows_of(kMysqlIsLargeSql, {schema}).empty())
      large.keep(schema, properties, monotonic_clock_ms() - began_ms);
    return properties;
  }

  void conclude() {
    TableGraph::Names tables = graph_.with_parts(self_), reached = graph_.reached_by_delete(self_);
    if (settings_.kind == DriverKind::kMysql) {
      reached.insert(kOtherSchemas);
      if (graph_.reached_by_delete(kOtherSchemas).contains(self_)) tables.insert(kOtherSchemas);
    }
    if (settings_.delete_sql.empty()) catalog_.reached = list_of_tables(reached);
    if (!settings_.save_sql.empty()) return;
    catalog_.tables = list_of_tables(tables);
    catalog_.has_checks = std::ranges::any_of(
        tables, [this](const std::string& table) { return checked_.contains(table); });
  }

  // After the first failure it asks nothing more.
  std::vector<Cells> rows_of(const char* query, const std::vector<std::string>& texts = {}) {
    const Sql sql{.text = query, .parameters = std::vector(texts.size(), Column::kText)};
    SqlCall call{&sql};
    for (const std::string& text : texts) call.parameters.push_back(&text);
    if (!failure_) failure_ = database_.read(call);
    return failure_ ? std::vector<Cells>() : std::move(call.rows);
  }

  void add_properties(const std::vector<Cells>& rows) {
    for (const Cells& row : rows) {
      const std::string property = row[0].value_or(""), table = row[1].value_or("");
      if (property == "self") {
        self_ = table;
      } else if (property == "check") {
        checked_.insert(table);
      } else {
        graph_.add(property, table, row[2].value_or(kAnyTable));
      }
    }
  }

  const Settings& settings_;
  Database& database_;
  TableCatalog& catalog_;
  MaybeFailure failure_;
  std::string self_;
  TableGraph::Names checked_;
  TableGraph graph_;
};

}  // namespace

MaybeFailure query_catalog(const Settings& settings, Database& database, TableCatalog& catalog) {
  return CatalogQueries(settings, database, catalog).run();
}

}  // namespace cobnut::store_drivers
