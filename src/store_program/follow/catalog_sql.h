// What the queries of PostgreSQL's catalog share.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "base/text.h"

namespace cobnut::store_program {

// $1 is an array of names. `named` has their OIDs, `tree` adds all partitions and child tables, and
// `ancestors` has the tables of which they are partitions.
inline std::string with_tree_sql(const std::string& oid_of_name) {
  return "WITH RECURSIVE named(id) AS (SELECT " + oid_of_name +
         " FROM unnest($1::text[]) name),"
         " tree(id) AS (TABLE named UNION"
         "  SELECT unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = id)) FROM tree),"
         " ancestors(id) AS ("
         "  SELECT relid::oid FROM named, pg_partition_ancestors(id) WHERE relid <> id) ";
}
inline const std::string kWithTreeSql = with_tree_sql("to_regclass(name)::oid");

// The OID for an expression that gives a name. Unlike to_regclass(), it also looks into the schemas
// that the role may not use yet.
inline std::string relation_sql(const std::string& name) {
  return "(SELECT c.oid FROM parse_ident(" + name + R"() part,
      pg_class c JOIN pg_namespace n ON n.oid = relnamespace,
      array_position(regexp_split_to_array(replace(current_setting('search_path'), '"$user"',
        quote_ident(current_user)), ' *, *'), quote_ident(nspname)) place
    WHERE relname = part[cardinality(part)]::name AND CASE cardinality(part)
      WHEN 1 THEN pg_table_is_visible(c.oid) OR place > 0 ELSE nspname = part[1]::name END
    ORDER BY pg_table_is_visible(c.oid) DESC, place LIMIT 1))";
}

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

// {1,2}, for a parameter.
inline std::string number_array(const std::set<uint32_t>& numbers) {
  return "{" + join(numbers, ",", [](uint32_t number) { return std::to_string(number); }) + "}";
}

}  // namespace cobnut::store_program
