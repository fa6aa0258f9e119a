// What the queries of PostgreSQL's catalog share.
#pragma once

#include <span>
#include <string>

namespace cobnut::store_program {

// $1 is an array of names. `named` has their OIDs, `tree` adds all partitions and heirs, and
// `ancestors` has the tables of which they are partitions.
constexpr char kWithTreeSql[] =
    "WITH RECURSIVE named(id) AS (SELECT to_regclass(name)::oid FROM unnest($1::text[]) name),"
    " tree(id) AS (TABLE named UNION"
    "  SELECT unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = id)) FROM tree),"
    " ancestors(id) AS (SELECT relid::oid FROM named, pg_partition_ancestors(id) WHERE relid <> "
    "id) ";

// "schema"."table"
inline std::string qualified_name(std::span<const std::string> names) {
  std::string text;
  for (const std::string& name : names) {
    text += text.empty() ? "\"" : ".\"";
    for (const char c : name) text.append(c == '"' ? 2 : 1, c);
    text += '"';
  }
  return text;
}

// {"a","b"}, for a parameter.
inline std::string text_array(std::span<const std::string> texts) {
  std::string array = "{";
  for (const std::string& text : texts) {
    array += array.size() == 1 ? "\"" : ",\"";
    for (const char c : text) array.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
    array += '"';
  }
  return array + "}";
}

}  // namespace cobnut::store_program
