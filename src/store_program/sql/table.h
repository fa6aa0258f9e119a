// The user's table as a store sees it: which columns it uses, and the SQL for each action. Names
// are quoted, and data are parameters.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "store_program/settings.h"
#include "store_program/sql/key_columns.h"

namespace cobnut::store_program {

struct Sql {
  const char* purpose = "";
  std::string text;  // empty if the settings do not allow the statement
  std::vector<Column::Type> parameters;
  bool takes_keys = false;  // its parameters are one key, and a call may bring any number of keys
  bool is_own = false;      // the user has written it
  std::map<size_t, std::string> texts_by_keys;  // see SqlDialect::Traits::key_lists
  bool needs_table = true;  // false: a read waits for no lock of the table, and skips Q1, Q2 and Q5
  bool avoids_sorting = false;  // PostgreSQL must take the order from an index if it can
};

// What a write does to a row. It has a cell for each of the table's values, and then the expiry.
struct WriteShape {
  enum Cell : uint8_t { kStays, kGiven, kDefault };
  bool inserts = false;
  std::vector<Cell> cells;
  size_t rows = 1;  // only an INSERT can have more
  bool may_upsert = true;

  auto operator<=>(const WriteShape&) const = default;
};

struct SqlTable {
  // The comments give parameters -> result columns. A key with several columns takes one parameter
  // or result column for each.
  enum Statement : uint8_t {
    kLoad,       // keys -> key, expiry in Unix ms, values...
    kFirstPage,  // count -> key, expiry in Unix ms
    kNextPage,   // count, key -> the same
    kFirstKeys,  // count -> key, NULL. It reads no other column
    kNextKeys,   // count, key -> the same
    kUnordered,  // -> key, count. It counts the rows that no page has, and gives one of them
    kSave,       // key, values..., expiry if there is such a column
    kUpdate,     // the same, if kSave can only insert. It is only checked
    kDelete,     // key
    kFind,       // keys -> key, expiry in Unix ms
    kLock,       // the same, and it locks the rows
    kCompare,    // as kLoad. In PostgreSQL it locks the rows, unless it is the user's own
    kFilled,     // keys -> key, and for each value 1 or, if it is NULL, 0
    kMayGroup,   // see SqlDialect::Traits::may_group_sql
    kStatements,
  };

  KeyColumns key;
  std::vector<Column> values;  // if there are none, a hash shows the columns of its key
  std::optional<Column> expiry;
  std::array<Sql, kStatements> statements;
  bool loads_combinations = false;  // kLoad looks up each combination of the parts of its keys
};

// A query whose result has the columns that the settings choose from.
std::string all_columns_sql(const Settings& settings);
Status check_named_columns(const Settings& settings, const std::vector<Column>& columns);
Result<SqlTable> lay_out_table(const Settings& settings, const std::vector<Column>& columns);
// Gives the key of a map whose `columns` name none. Any thread.
// `primary` has the columns of the table's primary key, as a session sees them now. The first such
// answer holds for the life of the process, and another one is an error. Otherwise a load, a
// waiting write and the stream of changes could take one key for different rows.
Result<std::vector<std::string>> settle_key(const Settings& settings,
                                            const std::vector<std::string>& primary);

// The rest needs the setting `table`.
// Adapts the loads and pages to a view of PostgreSQL that groups its rows.
void adapt_to_grouping(const Settings& settings, bool has_one_source, SqlTable& table);
std::string table_name(const Settings& settings);
std::string named_columns_sql(const Settings& settings);  // needs no grant for other columns
// Its parameters are the key and the given cells, for each row.
Sql write_sql(const Settings& settings, const SqlTable& table, const WriteShape& shape);
// It has the same parameters, and gives a row if the key's row has the given cells. A cell that
// gets its default is compared if `defaults` has an expression for its column.
Sql has_cells_sql(const Settings& settings, const SqlTable& table, const WriteShape& shape,
                  const std::map<std::string, std::string>& defaults);
Sql repeated_key_sql(const Settings& settings, const SqlTable& table);   // -> a key of several rows
Sql some_expiries_sql(const Settings& settings, const SqlTable& table);  // -> expiry in Unix ms

// Reads an expiry that a statement has returned. It may have a fraction, or be infinite.
std::optional<int64_t> expiry_of(const std::optional<std::string>& cell);
bool has_passed(std::optional<int64_t> expires_ms);

}  // namespace cobnut::store_program
