// The setting follow-tables: `users.id, app.plans, lines.(tenant, order_id)`. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::store_program {

struct TableAndKey {
  std::vector<std::string> table;  // its name, optionally preceded by its schema
  std::vector<std::string> key;    // the columns; none: a change covers all keys
};

struct TableListItem {
  std::string text;
  std::vector<TableAndKey> readings;  // `a.b` is ambiguous, and the catalog decides
};

Result<std::vector<TableListItem>> parse_table_list(Bytes text);

}  // namespace cobnut::store_program
