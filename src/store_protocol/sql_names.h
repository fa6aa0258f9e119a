// The names of tables and columns as an operator writes them in the fields of a map. A name with a
// separator, a star or a leading parenthesis stands in double quotes. There, two quotes mean one.
// The server and cobnut-store both read these fields. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {

// Splits `a, "b,c"` into its names. A star without quotes becomes an empty name. nullopt: the text
// is malformed.
std::optional<std::vector<std::string>> split_names(Bytes text, char separator);

// Splits at each comma outside of quotes and parentheses, and trims the parts. A parenthesis opens
// a list only where a name could begin.
std::vector<Bytes> split_items(Bytes text);

// Reads `a` or `(a, b)`. nullopt: the text is malformed, or has a star.
std::optional<std::vector<std::string>> parse_name_list(Bytes item);

// The field `columns`: KEY, VALUE and perhaps EXPIRY. KEY is a name or a list. VALUE is a name, a
// list or a star. A map that loads nothing needs only KEY.
struct ColumnNames {
  std::vector<std::string> key;
  bool has_only_key = false;
  std::string value;                // the value column; empty if rows are hashes
  std::vector<std::string> fields;  // the columns of a hash; empty means all other columns
  std::string expiry;               // the expiry column; may be empty
};
constexpr size_t kKeyColumnsMax = 16;  // as in an index of MySQL
constexpr Bytes kColumnNamesAllowed =
    "columns must be 'VALUE', 'KEY, VALUE' or 'KEY, VALUE, EXPIRY';"
    " VALUE may be *, and KEY and VALUE may be lists, such as (tenant, id)";
Result<ColumnNames> parse_column_names(Bytes text);
// The same for a table that is loaded. There a single item is VALUE, and no item is a star. `key`
// is then empty, which stands for the primary key.
Result<ColumnNames> parse_loaded_columns(Bytes text);

}  // namespace cobnut
