#include "config/map_definition.h"

#include <vector>

#include "store_protocol/sql_names.h"

namespace cobnut {

// A store on a socket is never told the names, so any text with a star will do for it.
bool StoreSource::has_hashes() const {
  Result<ColumnNames> names =
      is_sql() && loads() ? parse_loaded_columns(columns) : parse_column_names(columns);
  if (names && !names->has_only_key) return names->value.empty();
  return columns.find('*') != Bytes::npos;
}

bool StoreSource::has_expiry() const { return !is_sql() || split_items(columns).size() > 2; }

}  // namespace cobnut
