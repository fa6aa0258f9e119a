// Asks a database about the columns of a map: their keys, their limits and their defaults.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "store_program/sql/database.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {

// Runs queries of a catalog. After the first failure it asks nothing more.
struct CatalogReader {
  Database& database;
  MaybeFailure failure;
  bool needs_table = true;  // see Sql::needs_table

  std::vector<Cells> rows_of(const std::string& query, const std::vector<std::string>& texts = {});
};

// What the catalog of the whole schema says about the table.
struct TableSurroundings {
  std::string schema;                // only MySQL's
  std::set<std::string> referenced;  // columns that foreign keys refer to; only MySQL's
};

struct TableColumns {
  std::vector<CatalogColumn> columns;
  bool has_further_key = true;  // two rows can conflict
  bool has_limits = true;       // a column refuses more than the usual types do
};

TableColumns unknown_columns(const SqlTable& table);
// REQUIRES: the setting `table` names no view.
TableColumns query_columns(const Settings& settings, const SqlTable& table,
                           const TableSurroundings& surroundings, CatalogReader& reader);

}  // namespace cobnut::store_program
