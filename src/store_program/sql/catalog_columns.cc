#include <algorithm>
#include <map>

#include "store_program/sql/catalog.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

// Each row of these queries is a fact, a column and a detail. A NULL column stands for all.
//   linked     a foreign key has it
//   unique     the unique index or the exclusion constraint `detail` has it
//   generated  its value comes from other columns
//   limited    it refuses or rounds more than the usual types do
//   computed   its default is no constant
//   constant   the query `SELECT detail` gives its default

// A constant's tree has only constants and casts. In funcformat, 0 and 3 are calls of functions.
constexpr char kPostgresColumnsSql[] = R"sql(
WITH RECURSIVE own(t) AS (
  SELECT $1::text::regclass::oid
  UNION SELECT unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = t)) FROM own
    WHERE (SELECT relhassubclass FROM pg_class WHERE oid = t)
), indexes AS (
  SELECT * FROM pg_index WHERE indrelid = ANY(ARRAY(TABLE own)) AND (indisunique OR indisexclusion)
), fields AS (
  SELECT attname, attnotnull, atttypid, atttypmod, attgenerated, attidentity, typtype,
    coalesce(adbin, typdefaultbin)::text AS tree,
    coalesce(pg_get_expr(adbin, adrelid), pg_get_expr(typdefaultbin, 0)) AS expression
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
  LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
  WHERE attrelid = $1::text::regclass AND attnum > 0
)
SELECT 'linked', attname::text, NULL FROM pg_constraint
  JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY(conkey)
  WHERE conrelid = ANY(ARRAY(TABLE own)) AND contype = 'f'
UNION SELECT 'unique', attname, indexrelid::text
  FROM indexes CROSS JOIN generate_series(0, indnkeyatts - 1) n
  LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[n]
UNION SELECT 'unique', NULL, indexrelid::text FROM indexes WHERE indpred IS NOT NULL
UNION SELECT 'unique', '', 'exclusion' FROM indexes WHERE indisexclusion
UNION SELECT 'generated', attname, NULL FROM fields WHERE attgenerated <> ''
UNION SELECT 'limited', attname, NULL FROM fields WHERE attnotnull OR typtype IN ('d', 'e')
  OR atttypid IN ('smallint'::regtype, 'real'::regtype, 'float8'::regtype)
  OR (atttypmod >= 0 AND format_type(atttypid, NULL) !~ '^(time|interval)')
UNION SELECT CASE WHEN attidentity <> '' OR attgenerated <> ''
    OR tree ~ '[{](?!CONST |FUNCEXPR |RELABELTYPE |COERCETODOMAIN )|:funcformat [03]'
    THEN 'computed' ELSE 'constant' END,
  attname, '(' || expression || ')::' || format_type(atttypid, atttypmod)
  FROM fields WHERE attidentity <> '' OR tree IS NOT NULL)sql";

// A constant is converted as by the affinity of its column.
constexpr char kSqliteColumnsSql[] = R"sql(
WITH fields AS (
  SELECT name, upper(type) type, "notnull", hidden, pk, dflt_value d FROM pragma_table_xinfo($1)
)
SELECT 'linked', "from", NULL FROM pragma_foreign_key_list($1)
UNION ALL SELECT 'unique', name, 'primary' FROM fields WHERE pk > 0
UNION ALL SELECT 'unique', k.name, i.seq FROM pragma_index_list($1) i, pragma_index_info(i.name) k
  WHERE i."unique"
UNION ALL SELECT 'unique', NULL, seq FROM pragma_index_list($1) WHERE "unique" AND partial
UNION ALL SELECT 'generated', name, NULL FROM fields WHERE hidden > 1
UNION ALL SELECT 'limited', name, NULL FROM fields
  WHERE "notnull" OR type GLOB '*REAL*' OR type GLOB '*FLOA*' OR type GLOB '*DOUB*'
UNION ALL SELECT CASE WHEN pk = 0 AND hidden = 0 AND (upper(d) IN ('NULL', 'TRUE', 'FALSE')
    OR d NOT GLOB '*[^0-9.+-]*' OR d = quote(replace(substr(d, 2, length(d) - 2), '''''', '''')))
    THEN 'constant' ELSE 'computed' END,
  name, '(SELECT ' || CASE
    WHEN type NOT GLOB '*INT*' AND (type GLOB '*CHAR*' OR type GLOB '*CLOB*' OR type GLOB '*TEXT*')
      THEN 'CAST(d AS TEXT)'
    WHEN type NOT GLOB '*INT*' AND (type GLOB '*BLOB*' OR type IN ('', 'ANY')) THEN 'd'
    WHEN type NOT GLOB '*INT*' AND (type GLOB '*REAL*' OR type GLOB '*FLOA*' OR type GLOB '*DOUB*')
      THEN 'CASE WHEN CAST(d AS NUMERIC) = d THEN CAST(d AS REAL) ELSE d END'
    ELSE 'CASE WHEN CAST(d AS INTEGER) = d THEN CAST(d AS INTEGER)' ||
      ' WHEN CAST(d AS NUMERIC) = d THEN CAST(d AS NUMERIC) ELSE d END'
  END || ' FROM (SELECT ' || d || ' AS d))'
  FROM fields WHERE d IS NOT NULL OR pk > 0 OR hidden > 1)sql";

// $1 is the schema, and $2 the table.
constexpr char kMysqlLinkedSql[] = R"(
SELECT 'linked', column_name, NULL FROM information_schema.key_column_usage
WHERE table_schema = $1 AND table_name = $2 AND referenced_table_name IS NOT NULL)";
constexpr char kMysqlUniqueSql[] = R"(
SELECT 'unique', column_name, index_name FROM information_schema.statistics
WHERE table_schema = $1 AND table_name = $2 AND non_unique = 0)";
constexpr char kMysqlFieldsSql[] = R"(
SELECT column_name, LOWER(data_type), LOWER(column_type), is_nullable, column_default, LOWER(extra),
  VERSION()
FROM information_schema.columns WHERE table_schema = $1 AND table_name = $2)";

bool is_one_of(Bytes word, std::initializer_list<Bytes> words) {
  return std::ranges::count(words, word) > 0;
}

// The catalog shows the text of a default, which MariaDB quotes. It has a question mark for a
// character that it lacks, and may round a float. nullopt: a load may spell it otherwise.
std::optional<std::string> mysql_constant(Bytes type, std::string text, bool is_mariadb) {
  if (type.ends_with("int") || is_one_of(type, {"decimal", "float", "double"})) {
    const bool is_plain = text.find_first_not_of("-.0123456789") == Bytes::npos &&
                          (!text.starts_with('0') || text == "0" || text.starts_with("0."));
    const bool is_exact =
        !is_one_of(type, {"float", "double"}) ||
        (text.size() < 6 && format_double(parse_double(text).value_or(0)) == text);
    return is_plain && is_exact ? std::optional(text) : std::nullopt;
  }
  if (!type.ends_with("char") && !type.ends_with("text") &&
      !is_one_of(type, {"enum", "set", "date"}))
    return std::nullopt;
  if (is_mariadb) {
    if (text.size() < 2 || !text.starts_with('\'') || !text.ends_with('\'')) return std::nullopt;
    text = text.substr(1, text.size() - 2);
  }
  return text.find_first_of("'\\?") == Bytes::npos ? std::optional(text) : std::nullopt;
}

class ColumnQueries {
 public:
  ColumnQueries(const Settings& settings, const SqlTable& table, CatalogReader& reader)
      : settings_(settings), table_(table), reader_(reader) {}

  TableColumns run(const TableSurroundings& surroundings) {
    if (settings_.kind == DriverKind::kMysql) {
      const std::vector<std::string> names = {surroundings.schema, settings_.table.back()};
      for (const std::string& column : surroundings.referenced) add({"linked", column, {}});
      for (const char* query : {kMysqlLinkedSql, kMysqlUniqueSql}) {
        for (const Cells& row : reader_.rows_of(query, names)) add(row);
      }
      for (const Cells& row : reader_.rows_of(kMysqlFieldsSql, names)) add_mysql_field(row);
    } else {
      const bool is_postgres = settings_.kind == DriverKind::kPostgres;
      for (const Cells& row :
           reader_.rows_of(is_postgres ? kPostgresColumnsSql : kSqliteColumnsSql,
                           {is_postgres ? table_name(settings_) : settings_.table.back()}))
        add(row);
    }
    if (reader_.failure) return unknown_columns(table_);
    if (settings_.load_sql.empty()) evaluate_constants();
    return conclude();
  }

 private:
  struct Field {
    bool is_linked = false, is_generated = false, is_limited = false, is_computed = false;
    std::string expression;
    std::optional<std::string> constant;
  };

  std::string folded(const std::string& name) const {
    return settings_.kind == DriverKind::kPostgres ? name : to_lower(name);
  }
  Field& field_of(const std::string& name) { return fields_[folded(name)]; }

  void add(const Cells& row) {
    const std::string fact = row[0].value_or("");
    links_all_ |= !row[1];
    Field& field = field_of(row[1].value_or(""));
    if (fact == "unique") indexes_[row[2].value_or("")].insert(folded(row[1].value_or("")));
    field.is_linked |= fact == "linked" || fact == "unique";
    field.is_generated |= fact == "generated";
    field.is_limited |= fact == "limited";
    field.is_computed |= fact == "computed" || fact == "constant";  // until it is evaluated
    if (fact == "constant") field.expression = row[2].value_or("");
  }

  void add_mysql_field(const Cells& row) {
    const auto has = [&](size_t cell, Bytes part) {
      return row[cell].value_or("").find(part) != Bytes::npos;
    };
    const std::string type = row[1].value_or("");
    const bool is_mariadb = has(6, "MariaDB"), is_required = row[3] == "NO";
    Field& field = field_of(row[0].value_or(""));
    field.is_generated = has(5, " generated");
    field.is_limited = is_required || has(2, "unsigned") || type.starts_with("tiny") ||
                       type.ends_with("char") || type.ends_with("binary") ||
                       is_one_of(type, {"smallint", "mediumint", "decimal", "float", "double",
                                        "enum", "set", "bit", "year"});
    const bool has_default = row[4] && !(is_mariadb && row[4] == "NULL");
    if (has_default && !has(5, "default_generated"))
      field.constant = mysql_constant(type, *row[4], is_mariadb);
    field.is_computed = (has_default && !field.constant) || field.is_generated ||
                        has(5, "auto_increment") || (!has_default && is_required && type == "enum");
  }

  // A constant that its column refuses fails the query, and all stay computed.
  void evaluate_constants() {
    std::vector<Field*> asked;
    for (const Column& column : table_.values) {
      if (Field& field = field_of(column.name); !field.expression.empty()) asked.push_back(&field);
    }
    if (asked.empty()) return;
    const auto expression = [&](size_t i) { return asked[i]->expression; };
    for (const Cells& row : reader_.rows_of("SELECT " + sql_list(asked.size(), ", ", expression))) {
      for (size_t i = 0; i < asked.size(); i++) {
        asked[i]->is_computed = false;
        asked[i]->constant = row[i];
      }
    }
  }

  // No two rows conflict in an index that has all columns of the key.
  TableColumns conclude() {
    TableColumns result = unknown_columns(table_);
    for (const auto& [name, field] : fields_) links_all_ |= field.is_linked && field.is_generated;
    result.has_further_key = std::ranges::any_of(indexes_, [&](const auto& index) {
      return std::ranges::any_of(table_.key.columns, [&](const Column& column) {
        return !index.second.contains(folded(column.name));
      });
    });
    result.has_limits = table_.expiry && field_of(table_.expiry->name).is_limited;
    for (CatalogColumn& column : result.columns) {
      const Field& field = field_of(column.name);
      result.has_limits |= field.is_limited;
      column.is_linked = field.is_linked || links_all_;
      if (!settings_.load_sql.empty() || field.is_computed) continue;
      column.default_kind =
          field.constant ? CatalogColumn::Default::kConstant : CatalogColumn::Default::kNull;
      column.constant = field.constant.value_or("");
    }
    return result;
  }

  const Settings& settings_;
  const SqlTable& table_;
  CatalogReader& reader_;
  std::map<std::string, Field> fields_;                   // by their folded names
  std::map<std::string, std::set<std::string>> indexes_;  // the columns of each
  bool links_all_ = false;
};

}  // namespace

std::vector<Cells> CatalogReader::rows_of(const std::string& query,
                                          const std::vector<std::string>& texts) {
  const Sql sql{.text = query,
                .parameters = std::vector(texts.size(), Column::kText),
                .needs_table = needs_table};
  SqlCall call{&sql};
  for (const std::string& text : texts) call.parameters.push_back(&text);
  if (!failure) failure = database.read(call);
  return failure ? std::vector<Cells>() : std::move(call.rows);
}

TableColumns unknown_columns(const SqlTable& table) {
  TableColumns result;
  for (const Column& column : table.values) {
    const bool is_decimal = column.form.kind == KeyForm::kDecimal;
    const bool has_scale = is_decimal && column.form.scale != SIZE_MAX;
    result.columns.push_back({.name = column.name,
                              .is_linked = true,
                              .default_kind = CatalogColumn::Default::kComputed,
                              .is_decimal = is_decimal,
                              .scale = has_scale ? static_cast<int>(column.form.scale) : -1});
  }
  return result;
}

TableColumns query_columns(const Settings& settings, const SqlTable& table,
                           const TableSurroundings& surroundings, CatalogReader& reader) {
  return ColumnQueries(settings, table, reader).run(surroundings);
}

}  // namespace cobnut::store_program
