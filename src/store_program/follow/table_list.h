// The setting follow-tables: `users.id, lines.(tenant, order_id), plans.id -> users.plan`. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::store_program {

constexpr size_t kTableListItemsMax = 4'096;

struct TableAndKey {
  std::vector<std::string> table;  // its name, optionally preceded by its schema
  std::vector<std::string> key;    // the columns; none: a change covers all keys
  uint32_t oid = 0;                // is set when the catalog has found the table
};

struct TableListItem {
  std::string text;
  std::vector<TableAndKey> readings;  // `a.b` is ambiguous, and the catalog decides
  std::optional<TableAndKey> target;  // follows the arrow of a path, which has only one reading
};

Result<std::vector<TableListItem>> parse_table_list(Bytes text);

// Spells a table with its columns as parse_table_list() reads it.
std::string as_list_text(const TableAndKey& table);

// The items of a map, as the catalog has resolved them.
struct TableList {
  std::vector<TableAndKey> tables;
  std::map<size_t, TableAndKey> targets;  // where each path leads, by its index in `tables`

  bool spells_key(size_t index) const {
    return !tables[index].key.empty() && !targets.contains(index);
  }
};

}  // namespace cobnut::store_program
