// Asks a database about the table of a map, and about its columns: their keys, their limits and
// their defaults.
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

// Asks a database which cascades and triggers a write to the map's table causes. It reads no body
// of a trigger or a view, and no SQL of the user's own: these may reach any table.
// What it cannot find out keeps its default in `catalog`, also after a failure.
MaybeFailure query_catalog(const Settings& settings, const SqlTable& table, Database& database,
                           TableCatalog& catalog);

}  // namespace cobnut::store_program
