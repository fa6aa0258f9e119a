#include "store_program/sql/value_types.h"

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/text.h"

namespace cobnut::store_program {
namespace {

constexpr std::pair<Bytes, ColumnType::Kind> kKindsOfOutputs[] = {
    {"textout", ColumnType::kText},
    {"varcharout", ColumnType::kText},
    {"bpcharout", ColumnType::kText},
    {"nameout", ColumnType::kText},
    {"citextout", ColumnType::kText},
    {"int2out", ColumnType::kNumber},
    {"int4out", ColumnType::kNumber},
    {"int8out", ColumnType::kNumber},
    {"oidout", ColumnType::kNumber},
    {"float4out", ColumnType::kNumber},
    {"float8out", ColumnType::kNumber},
    {"numeric_out", ColumnType::kNumber},
    {"boolout", ColumnType::kBoolean},
    {"date_out", ColumnType::kTimestamp},
    {"timestamp_out", ColumnType::kTimestamp},
    {"timestamptz_out", ColumnType::kTimestamp},
    {"interval_out", ColumnType::kInterval},
    {"time_out", ColumnType::kInterval},
    {"timetz_out", ColumnType::kInterval},
    {"cash_out", ColumnType::kMoney},
    {"point_out", ColumnType::kPoint},
    {"vector_out", ColumnType::kVector},
    {"halfvec_out", ColumnType::kHalfVector},
    {"enum_out", ColumnType::kEnum},
    {"uuid_out", ColumnType::kUuid},
    {"tsvectorout", ColumnType::kOther},
    {"range_out", ColumnType::kOther},
    {"multirange_out", ColumnType::kOther},
    {"record_out", ColumnType::kOther},
    {"inet_out", ColumnType::kOther},
    {"cidr_out", ColumnType::kOther},
    {"macaddr_out", ColumnType::kOther},
    {"sparsevec_out", ColumnType::kOther},
};

TypedColumn typed_column(const Column& column, size_t key_pieces) {
  constexpr Bytes kKindNames[ColumnType::kKinds] = {
      "text",   "number",  "boolean", "timestamp", "time",    "money",  "point",
      "vector", "halfvec", "enum",    "uuid",      "unknown", "unknown"};
  return {column.name, column.value_type, static_cast<uint32_t>(key_pieces),
          column.sized_type_sql.empty() ? std::string(kKindNames[column.value_type.kind])
                                        : column.sized_type_sql};
}

// Empty: no field is proposed.
std::string proposed_field_type(const TypedColumn& column) {
  const auto [kind, is_array, size] = column.type;
  if (kind == ColumnType::kText) return is_array || column.key_pieces > 0 ? "TAG" : "TEXT";
  if (kind == ColumnType::kBoolean || kind == ColumnType::kEnum || kind == ColumnType::kUuid)
    return "TAG";
  if (kind <= ColumnType::kMoney) return "NUMERIC";
  if (kind == ColumnType::kPoint) return "GEO";
  if ((kind != ColumnType::kVector && kind != ColumnType::kHalfVector) || is_array || size == 0)
    return {};
  return formatted("VECTOR HNSW 6 TYPE {} DIM {} DISTANCE_METRIC COSINE",
                   kind == ColumnType::kVector ? "FLOAT32" : "FLOAT16", size);
}

}  // namespace

// The function of an extension may have its schema in front.
ColumnType::Kind kind_of_postgres_output(Bytes function) {
  function.remove_prefix(function.rfind('.') + 1);
  const auto* const found =
      std::ranges::find(kKindsOfOutputs, function, &std::pair<Bytes, ColumnType::Kind>::first);
  return found == std::end(kKindsOfOutputs) ? ColumnType::kOpaque : found->second;
}

// Any column of SQLite can hold any value, so no kind is chosen that would rule out a field.
ColumnType::Kind kind_of_sqlite_declaration(Bytes declared) {
  const std::string type = to_upper(declared);
  const auto has = [&](Bytes part) { return type.find(part) != Bytes::npos; };
  if (has("CHAR") || has("CLOB") || has("TEXT")) return ColumnType::kText;
  if (has("BOOL")) return ColumnType::kBoolean;
  if (type == "TIME" || type == "INTERVAL") return ColumnType::kInterval;
  if (has("TIME") || has("DATE")) return ColumnType::kTimestamp;
  const bool is_number = (has("INT") && !has("POINT")) || has("REAL") || has("FLOA") ||
                         has("DOUB") || has("NUM") || has("DEC");
  return is_number ? ColumnType::kNumber : ColumnType::kOpaque;
}

TypedColumns typed_columns_of(const SqlTable& table) {
  TypedColumns columns;
  for (const Column& column : table.key.columns)
    columns.push_back(typed_column(column, 1 + column.form.colons()));
  for (const Column& column : table.values) columns.push_back(typed_column(column, 0));
  return columns;
}

// A query would have to escape spaces and punctuation, so such a column gets a plain name.
std::string proposed_schema(const TypedColumns& columns) {
  constexpr size_t kFieldsMax = 1024;
  std::set<std::string> names;
  for (const TypedColumn& column : columns) names.insert(column.name);
  std::string schema;
  size_t fields = 0;
  for (const TypedColumn& column : columns) {
    const std::string type = proposed_field_type(column);
    if (type.empty() || ++fields > kFieldsMax) continue;
    std::string name = column.name;
    std::ranges::replace_if(
        name, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0; }, '_');
    while (name != column.name && !names.insert(name).second) name += '_';
    schema += (schema.empty() ? "" : " ") + quoted_for_cli(column.name) +
              (name == column.name ? "" : " AS " + quoted_for_cli(name)) + " " + type;
  }
  return schema;
}

}  // namespace cobnut::store_program
