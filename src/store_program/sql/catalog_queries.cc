#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/mutex.h"
#include "store_program/sql/catalog.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kListedTablesMax = 10'000;  // a longer list becomes kAnyTable
constexpr size_t kRelatedTablesMax = 1'000;  // the same

// How a change of one table spreads to other tables. Pure.
class TableGraph {
 public:
  using Names = std::set<std::string>;

  // A property is one of these. A trigger or a rule has kAnyTable as its child.
  //   cascade  a delete in `table` deletes rows of `child`
  //   set      a delete updates them
  //   update   an update updates them
  //   part     `child` is a partition of `table`, or inherits from it
  //   join     a foreign key joins the two, in any direction
  void add(const std::string& property, const std::string& table, const std::string& child) {
    if (property == "join") children_[{property, child}].push_back(table);
    children_[{property, table}].push_back(child);
  }

  Names with_parts(const std::string& table) const { return closure({table}, {"part"}); }
  // It is empty if there is no foreign key.
  Names joined_to(const std::string& table) const {
    return closure(children({table}, "join"), {"join"});
  }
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
//   code    it has a trigger or a rule
//   target  a foreign key refers to its column `child`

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
  UNION ALL SELECT 'code', t, 0 FROM code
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

// Both tables of a foreign key have a trigger that names the other one. The limit ends the walk.
constexpr char kPostgresRelatedSql[] = R"sql(
WITH RECURSIVE walk(t) AS (
  SELECT $1::text::regclass::oid
  UNION SELECT unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = t
      AND (SELECT relhassubclass FROM pg_class WHERE oid = t)
    UNION ALL SELECT inhparent FROM pg_inherits WHERE inhrelid = t
    UNION ALL SELECT tgconstrrelid FROM pg_trigger
      WHERE tgrelid = t AND tgisinternal AND tgconstrrelid <> 0)) FROM walk
), found AS (SELECT t FROM walk LIMIT $2::integer)
SELECT 'join', (pg_identify_object('pg_class'::regclass, $1::text::regclass, 0)).identity,
  (pg_identify_object('pg_class'::regclass, t, 0)).identity FROM found
WHERE (SELECT count(*) FROM found) = $2::integer OR EXISTS (SELECT FROM pg_trigger
  WHERE tgrelid = ANY(ARRAY(TABLE found)) AND tgisinternal AND tgconstrrelid <> 0))sql";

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
UNION ALL SELECT 'join', parent, t FROM links
UNION ALL SELECT 'code', t, NULL FROM code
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
// MariaDB opens each table of the schema for these three.
constexpr char kMysqlTriggersSql[] = R"(
SELECT fact, LOWER(CONCAT(event_object_schema, '.', event_object_table)), NULL
FROM information_schema.triggers,
  (SELECT 'cascade' fact UNION SELECT 'update' UNION SELECT 'check' UNION SELECT 'code') f
WHERE event_object_schema = $1 AND CASE fact WHEN 'cascade' THEN event_manipulation = 'DELETE'
  WHEN 'update' THEN event_manipulation = 'UPDATE'
  WHEN 'check' THEN event_manipulation <> 'DELETE' ELSE TRUE END)";
constexpr char kMysqlForeignKeysSql[] = R"(
SELECT fact, IF(unique_constraint_schema = constraint_schema,
    LOWER(CONCAT(constraint_schema, '.', referenced_table_name)), 'elsewhere'),
  LOWER(CONCAT(constraint_schema, '.', table_name))
FROM information_schema.referential_constraints,
  (SELECT 'cascade' fact UNION SELECT 'set' UNION SELECT 'update' UNION SELECT 'join') f
WHERE constraint_schema = $1 AND CASE fact WHEN 'cascade' THEN delete_rule = 'CASCADE'
  WHEN 'set' THEN delete_rule LIKE 'SET%' WHEN 'join' THEN TRUE
  ELSE update_rule NOT IN ('NO ACTION', 'RESTRICT') END)";
constexpr char kMysqlTargetsSql[] = R"(
SELECT DISTINCT 'target', LOWER(CONCAT(referenced_table_schema, '.', referenced_table_name)),
  referenced_column_name
FROM information_schema.key_column_usage
WHERE table_schema = $1 AND referenced_table_name IS NOT NULL)";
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

std::vector<std::string> list_of_tables(const TableGraph::Names& names,
                                        size_t most = kListedTablesMax) {
  if (names.contains(kAnyTable) || names.size() > most) return {kAnyTable};
  return {names.begin(), names.end()};
}

class CatalogQueries {
 public:
  CatalogQueries(const Settings& settings, const SqlTable& table, Database& database,
                 TableCatalog& catalog)
      : settings_(settings), table_(table), reader_{database}, catalog_(catalog) {}

  MaybeFailure run() {
    catalog_.columns = unknown_columns(table_).columns;
    if (settings_.kind == DriverKind::kPostgres) ask_postgres();
    if (settings_.kind == DriverKind::kSqlite) ask_sqlite();
    if (settings_.kind == DriverKind::kMysql) ask_mysql();
    if (!reader_.failure && !self_.empty()) conclude();
    return reader_.failure;
  }

 private:
  void ask_postgres() {
    if (!reader_.rows_of(kPostgresMayIdentifySql).empty()) {
      for (const Cells& row : reader_.rows_of(kPostgresIdentitySql))
        catalog_.database = row[0].value_or("");
    }
    if (settings_.table.empty()) return;
    const std::string name = table_name(settings_);
    add_properties(reader_.rows_of(kPostgresPropertiesSql, {name}));
    add_properties(reader_.rows_of(kPostgresRelatedSql, {name, to_text(kRelatedTablesMax + 1)}));
  }

  void ask_sqlite() {
    struct stat file {};
    if (stat(settings_.address.c_str(), &file) == 0)
      catalog_.database = formatted("{} {}", file.st_dev, file.st_ino);
    if (!settings_.table.empty())
      add_properties(reader_.rows_of(kSqlitePropertiesSql, {settings_.table.back()}));
  }

  void ask_mysql() {
    const std::vector<Cells> server = reader_.rows_of(kMysqlIdentitySql);
    if (server.empty()) return;
    catalog_.database = server[0][0].value_or("");
    const std::vector<std::string>& names = settings_.table;
    const std::string& schema = surroundings_.schema =
        names.size() > 1 ? names.front() : server[0][1].value_or("");
    if (names.empty() || reader_.rows_of(kMysqlSeesAllSql, {schema}).empty()) return;
    add_properties(reader_.rows_of(kMysqlSelfSql, {schema, names.back()}));
    if (self_.empty()) return;
    add_properties(reader_.rows_of(kMysqlChecksSql, {schema, names.back()}));
    add_properties(*properties_of_mysql_schema(schema));
  }

  LargeSchemas::Properties properties_of_mysql_schema(const std::string& schema) {
    static LargeSchemas large;  // a process serves one address
    if (LargeSchemas::Properties known = large.find(schema)) return known;
    const int64_t began_ms = monotonic_clock_ms();
    auto properties =
        std::make_shared<std::vector<Cells>>(reader_.rows_of(kMysqlTriggersSql, {schema}));
    for (const char* query : {kMysqlForeignKeysSql, kMysqlTargetsSql}) {
      for (Cells& row : reader_.rows_of(query, {schema})) properties->push_back(std::move(row));
    }
    if (!reader_.rows_of(kMysqlIsLargeSql, {schema}).empty())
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
    const auto has = [&](const char* property) {
      return std::ranges::any_of(tables, [&](const std::string& table) {
        return marks_.contains({property, table});
      });
    };
    TableColumns columns = query_columns(settings_, table_, surroundings_, reader_);
    catalog_.has_checks = has("check") || columns.has_limits;
    catalog_.has_code = has("code") || !settings_.delete_sql.empty();
    catalog_.columns = std::move(columns.columns);
    TableGraph::Names related = graph_.joined_to(self_);
    if (columns.has_further_key) related.merge(graph_.with_parts(self_));
    if (settings_.kind == DriverKind::kMysql && related.contains(kOtherSchemas))
      related = {kAnyTable};
    catalog_.related = list_of_tables(related, kRelatedTablesMax);
  }

  void add_properties(const std::vector<Cells>& rows) {
    for (const Cells& row : rows) {
      const std::string property = row[0].value_or(""), table = row[1].value_or("");
      if (property == "self") {
        self_ = table;
      } else if (property == "check" || property == "code") {
        marks_.emplace(property, table);
      } else if (property == "target") {
        if (table == self_) surroundings_.referenced.insert(row[2].value_or(""));
      } else {
        graph_.add(property, table, row[2].value_or(kAnyTable));
      }
    }
  }

  const Settings& settings_;
  const SqlTable& table_;
  CatalogReader reader_;
  TableCatalog& catalog_;
  std::string self_;
  std::set<std::pair<std::string, std::string>> marks_;  // a property, and its table
  TableSurroundings surroundings_;
  TableGraph graph_;
};

}  // namespace

MaybeFailure query_catalog(const Settings& settings, const SqlTable& table, Database& database,
                           TableCatalog& catalog) {
  return CatalogQueries(settings, table, database, catalog).run();
}

}  // namespace cobnut::store_program
