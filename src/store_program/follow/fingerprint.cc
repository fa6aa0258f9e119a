#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/fingerprint.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "store_program/follow/catalog_sql.h"

namespace cobnut::store_program {
namespace {

constexpr int kVersionWithPublishedSchemas = 15'00'00;

// A view reads with the rights of its owner. Groups can decide which rows a policy, a view or the
// user's SQL ($2) shows. The OIDs of PostgreSQL's own types are below 16384.
constexpr char kPropertySubjectsSql[] = R"(,
classes AS (
  SELECT oid, xmin, relname, relnamespace, reltype, relowner, relkind, relpersistence, relreplident,
      relispartition, relhassubclass, relfilenode, reltoastrelid, reloptions,
      oid = ANY(ARRAY(TABLE named)) AS is_named,
      relrowsecurity OR (SELECT count(*) FROM pg_policy WHERE polrelid = c.oid) > 0 AS has_policies
    FROM pg_class c WHERE oid = ANY(ARRAY(TABLE tree UNION ALL TABLE ancestors))),
publication AS (SELECT oid, xmin, xmax, pubviaroot FROM pg_publication WHERE pubname = 'cobnut'),
listed AS (
  SELECT oid, xmax, prrelid FROM pg_publication_rel
    WHERE prpubid = (SELECT oid FROM publication)
      AND prrelid = ANY(ARRAY(SELECT oid FROM classes))),
readers(id) AS (
  SELECT quote_ident(current_user)::regrole::oid
  UNION SELECT relowner FROM classes WHERE relkind = 'v'),
roles(id) AS (
  SELECT id FROM readers
    WHERE $2 OR EXISTS (SELECT FROM classes WHERE has_policies OR relkind = 'v')
  UNION SELECT unnest(ARRAY(SELECT roleid FROM pg_auth_members WHERE member = id)) FROM roles),
types(id) AS (
  SELECT reltype FROM classes WHERE is_named
  UNION SELECT part FROM types, unnest((SELECT ARRAY[typbasetype, typelem]
      || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0)
      || ARRAY(SELECT rngsubtype FROM pg_range WHERE typtype IN ('r', 'm')
        AND id IN (rngtypid, rngmultitypid))
    FROM pg_type WHERE oid = id)) part WHERE part >= 16384),
facts(kind, id, part, meaning, version, harmless) AS ()";

// GRANT and much else renew the row in pg_class, so its xmin counts only where row-level security
// may have been off for a while. A new name or schema also renews the table's type.
constexpr char kTablePropertiesSql[] = R"(
SELECT 'table', oid, 0::oid,
    ROW(CASE WHEN is_named THEN relname END, relnamespace, relpersistence, relreplident,
      relkind = 'r' AND relhassubclass, CASE WHEN has_policies THEN xmin END,
      CASE relkind WHEN 'v' THEN ROW(relowner, reloptions) END,
      CASE WHEN is_named THEN
        ARRAY(SELECT has_table_privilege(id, oid, 'select') FROM readers ORDER BY id) END,
      ARRAY(SELECT indkey::text FROM pg_index WHERE indrelid = oid AND indisvalid
        AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END))::text,
    (SELECT t.xmin::text FROM pg_type t WHERE t.oid = reltype), ROW(relname, relowner)::text
  FROM classes
UNION ALL SELECT 'parent', inhrelid, inhparent, xmin::text, '', '' FROM pg_inherits
  WHERE inhrelid = ANY(ARRAY(SELECT oid FROM classes))
UNION ALL SELECT 'rule', ev_class, oid, xmin::text, '', '' FROM pg_rewrite
  WHERE ev_class = ANY(ARRAY(TABLE named)) AND ev_type = '1')";

// A rewrite gives a table a new file. Those of ALTER TABLE also give it a new TOAST table, unlike
// VACUUM FULL. The stream shows neither TRUNCATE of a partition that is published as its root, nor
// SET UNLOGGED. PostgreSQL refuses the latter for a table that the publication lists.
constexpr char kFilePropertiesSql[] = R"(
UNION ALL SELECT 'file', oid, 0, CASE
    WHEN relispartition AND (SELECT pubviaroot FROM publication) THEN relfilenode
    WHEN oid NOT IN (SELECT prrelid FROM listed) THEN file END::text, relfilenode::text,
    file::text
  FROM classes, coalesce(nullif(reltoastrelid, 0), relfilenode) file)";

// Composite types have columns too. Partitions and child tables cannot alter what they inherit.
constexpr char kColumnPropertiesSql[] = R"(
UNION ALL SELECT 'column', attrelid, attnum,
    ROW(attname, atttypid, attcollation, has_column_privilege(attrelid, attnum, 'select'),
      CASE WHEN attgenerated <> '' THEN expression END)::text, a.xmin::text,
    ROW(atttypmod, attnotnull, attstattarget, attstorage, attcompression, attidentity, attoptions,
      attacl, atthasmissing, expression)::text
  FROM pg_attribute a, LATERAL (SELECT CASE WHEN atthasdef THEN
    (SELECT oid FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum) END) d(expression)
  WHERE attnum > 0
    AND attrelid = ANY(ARRAY(SELECT typrelid FROM pg_type WHERE oid = ANY(ARRAY(TABLE types))))
UNION ALL SELECT 'label', enumtypid, oid, xmin::text, '', '' FROM pg_enum
  WHERE enumtypid = ANY(ARRAY(TABLE types)))";

constexpr char kRightPropertiesSql[] = R"(
UNION ALL SELECT 'policy', polrelid, oid, xmin::text, '', '' FROM pg_policy
  WHERE polrelid = ANY(ARRAY(TABLE named))
UNION ALL SELECT 'role', id, 0,
    ROW((SELECT ROW(rolname, rolsuper, rolinherit, rolbypassrls) FROM pg_roles WHERE oid = id),
      ARRAY(SELECT xmin::text FROM pg_auth_members WHERE member = id ORDER BY 1))::text, '', ''
  FROM roles)";

// The functions that views and policies call, and those that these call. The catalog does not know
// the calls in a quoted body, so any name in it counts. The languages 12 and 13 have no such body.
constexpr char kFunctionPropertiesSql[] = R"(
UNION ALL SELECT 'function', oid, 0, xmin::text, '', '' FROM pg_proc WHERE oid = ANY(ARRAY(
  WITH RECURSIVE used(class, id) AS (
    SELECT 'pg_rewrite'::regclass::oid, oid FROM pg_rewrite
      WHERE ev_class = ANY(ARRAY(TABLE named)) AND ev_type = '1'
    UNION SELECT 'pg_policy'::regclass::oid, oid FROM pg_policy
      WHERE polrelid = ANY(ARRAY(TABLE named))
    UNION SELECT callee.* FROM used, LATERAL (
      SELECT refclassid, refobjid FROM pg_depend WHERE classid = class AND objid = id
        AND refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass)
      UNION ALL SELECT class, f.oid FROM pg_proc caller, pg_proc f
        WHERE class = 'pg_proc'::regclass AND caller.oid = id AND caller.prolang > 13
          AND f.oid >= 16384 AND strpos(lower(caller.prosrc), lower(f.proname)) > 0) callee)
  SELECT id FROM used WHERE class = 'pg_proc'::regclass)))";

// A change of the publication does not lock writers out, and silences the stream before it is
// visible. Its xmax shows that early.
constexpr char kPublicationPropertiesSql[] = R"(
UNION ALL SELECT 'publication', oid, 0, ROW(xmin, xmax)::text, '', '' FROM publication
UNION ALL SELECT 'listed table', oid, 0, xmax::text, '', '' FROM listed)";
constexpr char kPublishedSchemaPropertiesSql[] = R"(
UNION ALL SELECT 'listed schema', oid, 0, xmax::text, '', '' FROM pg_publication_namespace
  WHERE pnpubid = (SELECT oid FROM publication)
    AND pnnspid = ANY(ARRAY(SELECT relnamespace FROM classes)))";

constexpr char kFindCitusSql[] = "SELECT to_regclass('pg_catalog.pg_dist_partition')";
constexpr char kCitusPropertiesSql[] = R"(
UNION ALL SELECT 'distributed', logicalrelid::oid, 0, logicalrelid::text, '', ''
  FROM pg_catalog.pg_dist_partition WHERE logicalrelid = ANY(ARRAY(TABLE tree)))";
constexpr char kNoCitusPropertiesSql[] = R"(
UNION ALL SELECT 'citus', 0, 0, to_regclass('pg_catalog.pg_dist_partition')::text, '', '')";

constexpr char kHashOfPropertiesSql[] =
    "SELECT sum(hashtextextended(concat_ws(':', kind, id, part, meaning, version, harmless), 0))";

// Planning or compiling a look would take far longer than running it.
constexpr char kPlanOnceSql[] =
    "SELECT set_config('plan_cache_mode', 'force_generic_plan', true),"
    " set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true)";

// The catalog knows the columns that a view reads, unless it takes a whole row (`varattno 0`) or
// calls a function. A policy may do so too. The row type of a table may also be in use elsewhere.
constexpr char kReadColumnsSql[] = R"(,
rules AS (SELECT oid, ev_action FROM pg_rewrite WHERE ev_class IN (TABLE named) AND ev_type = '1'),
uses AS (
  SELECT refclassid, refobjid, refobjsubid FROM pg_depend
    WHERE classid = 'pg_rewrite'::regclass AND objid = ANY(ARRAY(SELECT oid FROM rules)))
SELECT c.oid, attnum, attname,
    ('pg_class'::regclass::oid, c.oid, attnum::int) IN (TABLE uses)
  FROM pg_class c JOIN pg_type t ON t.oid = reltype JOIN pg_attribute ON attrelid = c.oid
  WHERE c.oid = ANY(ARRAY(TABLE named)) AND relkind IN ('r', 'p') AND attnum > 0
    AND NOT EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_type'::regclass
      AND refobjid IN (t.oid, typarray) AND deptype = 'n')
    AND NOT EXISTS (SELECT FROM pg_policy WHERE polrelid IN (TABLE named))
    AND NOT EXISTS (SELECT FROM rules WHERE ev_action::text LIKE '%:varattno 0 %')
    AND NOT EXISTS (SELECT FROM uses
      WHERE refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass)))";

bool is_of_publication(Bytes kind) { return kind == "publication" || kind.starts_with("listed "); }

}  // namespace

MaybeFailure Fingerprint::take(std::span<const std::string> names, bool has_own_sql,
                               int64_t deadline_ms) {
  const size_t citus = connection_.send_once(kFindCitusSql);
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  const bool has_schemas = connection_.server_version() >= kVersionWithPublishedSchemas;
  with_properties_sql_ =
      std::string(kWithTreeSql) + kPropertySubjectsSql + kTablePropertiesSql + kFilePropertiesSql +
      kColumnPropertiesSql + kRightPropertiesSql + kFunctionPropertiesSql +
      kPublicationPropertiesSql + (has_schemas ? kPublishedSchemaPropertiesSql : "") +
      (connection_.cell(citus) ? kCitusPropertiesSql : kNoCitusPropertiesSql) + ") ";
  parameters_ = {text_array(names), has_own_sql ? "t" : "f"};
  return read_properties(deadline_ms);
}

MaybeFailure Fingerprint::find_read_columns(const UsedColumns& used, int64_t deadline_ms) {
  const size_t reply = connection_.send_once(kWithTreeSql + kReadColumnsSql, {parameters_[0]});
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  for (int row = 0; row < connection_.rows(reply); row++) {
    const auto cell = [&](int column) { return connection_.text(reply, row, column); };
    const uint32_t oid = parse_uint(cell(0)).value_or(0);
    if (used.contains({oid, ""})) continue;
    std::set<std::string>& numbers = read_columns_[oid];
    if (cell(3) == "t" || used.contains({oid, cell(2)})) numbers.insert(cell(1));
  }
  // If a column was renamed meanwhile, these numbers do not belong to the properties.
  prepare_checks(connection_);
  const size_t check = send_check();
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  if (has_changed(check)) read_columns_.clear();
  return {};
}

bool Fingerprint::is_unread_column(const Subject& subject) const {
  const auto read = read_columns_.find(subject.oid);
  return subject.kind == "column" && read != read_columns_.end() &&
         !read->second.contains(subject.part);
}

std::string Fingerprint::publication() const {
  std::string text;
  for (const auto& [subject, property] : properties_) {
    if (is_of_publication(subject.kind)) text += formatted("{}:{} ", subject.oid, property.meaning);
  }
  return text;
}

// The meaning is the xmax of the catalog's row, or ends with it.
bool Fingerprint::is_publication_in_doubt() const {
  return std::ranges::any_of(properties_, [](const auto& each) {
    const std::string& meaning = each.second.meaning;
    return is_of_publication(each.first.kind) && meaning != "0" && !meaning.ends_with(",0)");
  });
}

MaybeFailure Fingerprint::check_distribution() const {
  for (const auto& [subject, property] : properties_) {
    if (subject.kind != "distributed") continue;
    return misconfigured(
        "Citus keeps the rows of " + property.meaning +
        " in shards, whose changes cannot be followed; give the map a ttl instead");
  }
  return {};
}

void Fingerprint::prepare_checks(PostgresConnection& connection) { connection.send(kPlanOnceSql); }

size_t Fingerprint::send_check() {
  return connection_.send(with_properties_sql_ + kHashOfPropertiesSql + " FROM facts", parameters_);
}

MaybeFailure Fingerprint::renew(int64_t deadline_ms, std::set<uint32_t>& new_tables) {
  const Properties old = std::exchange(properties_, {});
  if (auto failure = read_properties(deadline_ms)) return failure;
  if (!keeps(old)) return altered_table();
  for (const auto& [subject, property] : properties_) {
    if (old.contains(subject) || subject.kind == "label" || is_unread_column(subject)) continue;
    const bool is_of_table =
        subject.kind == "table" || subject.kind == "file" || subject.kind == "parent";
    if (!is_of_table || old.contains({"table", subject.oid, "0"})) return altered_table();
    new_tables.insert(subject.oid);
  }
  return {};
}

MaybeFailure Fingerprint::read_properties(int64_t deadline_ms) {
  prepare_checks(connection_);
  const size_t reply = connection_.send(
      with_properties_sql_ + kHashOfPropertiesSql + " OVER (), * FROM facts", parameters_);
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  for (int row = 0; row < connection_.rows(reply); row++) {
    const auto cell = [&](int column) { return connection_.text(reply, row, column); };
    const uint32_t oid = parse_uint(cell(2)).value_or(0);
    properties_[{cell(1), oid, cell(3)}] = {cell(4), cell(5), cell(6)};
    hash_ = cell(0);
  }
  return {};
}

// ALTER COLUMN TYPE may change each value and keep the type. It renews the column and the file, so
// no new version passes beside a new file.
bool Fingerprint::keeps(const Properties& old) const {
  bool has_new_version = false, has_new_file = false;
  for (const auto& [subject, before] : old) {
    if (is_unread_column(subject)) continue;
    const auto now = properties_.find(subject);
    if (now == properties_.end()) return false;
    const bool is_file = subject.kind == "file";
    const bool is_renewed = now->second.version != before.version;
    const bool is_explained = now->second.harmless != before.harmless;
    if (is_file && !is_renewed) continue;  // a new column may bring a TOAST table without a rewrite
    if (now->second.meaning != before.meaning) return false;
    if (!is_file && is_renewed && !is_explained) return false;
    has_new_version |= !is_file && is_renewed;
    has_new_file |= is_file && is_explained;
  }
  return !has_new_version || !has_new_file;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
