// The user's table as a store sees it: which columns it uses, which keys fit, and the SQL for each
// action. PostgreSQL and SQLite get nearly the same SQL. Names are quoted, and data are parameters.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "store_program/settings.h"

namespace cobnut::store_program {

struct Column {
  enum Type : uint8_t { kInteger, kText, kBytes, kUuid, kTimestamp, kUntyped, kOther };
  std::string name;
  Type type = kOther;
  int64_t limit = INT64_MAX;  // the largest integer, or the most characters
  bool is_padded = false;     // with spaces, as PostgreSQL's char(n)
  bool is_loose = false;      // it may take different bytes for equal, as citext and NOCASE do
  bool is_generated = false;
  bool is_unique = false;  // by an index on this column alone
  std::string type_sql;    // PostgreSQL's name of the type
  std::string default_sql = "DEFAULT";

  // Whether the bytes may be sent. The database can still refuse them.
  bool takes(Bytes value) const;
  // Whether the column would give the same bytes back.
  bool fits(Bytes key) const;
  bool fits_keys_after(Bytes prefix) const;  // whether any key that begins so does
  std::string fitting_keys() const;          // in words, for errors
  // The parameter that stands for this Unix time in an expiry column.
  std::string time_text(int64_t unix_ms, Kind kind) const;
};

struct Sql {
  const char* purpose = "";
  std::string text;  // empty if the settings do not allow the statement
  std::vector<Column::Type> parameters;
  bool takes_keys = false;  // its one parameter stands for any number of keys
  bool is_own = false;      // the user has written it
};

// What a write does to a row. It has a cell for each of the table's values, and then the expiry.
struct Shape {
  enum Cell : uint8_t { kStays, kGiven, kDefault };
  bool inserts = false;
  std::vector<Cell> cells;
  size_t rows = 1;  // only an INSERT can have more

  bool operator<(const Shape& other) const {
    return std::tie(inserts, rows, cells) < std::tie(other.inserts, other.rows, other.cells);
  }
};

struct Table {
  enum Statement : uint8_t {
    kLoad,       // keys -> key, expiry in Unix ms, values...
    kFirstPage,  // count -> key, expiry in Unix ms
    kNextPage,   // count, key -> the same
    kFirstKeys,  // count -> key, NULL. It reads no other column
    kNextKeys,   // count, key -> the same
    kSave,       // key, values..., expiry if there is such a column
    kDelete,     // key
    kFind,       // keys -> key, expiry in Unix ms
    kLock,       // the same, and it locks the rows. Only PostgreSQL needs it
    kFilled,     // keys -> key, and for each value 1 or, if it is NULL, 0
    kPlain,      // table name -> a row if it has no triggers, rules or policies. Only PostgreSQL
    kStatements,
  };

  Column key;
  std::vector<Column> values;
  std::optional<Column> expiry;
  std::array<Sql, kStatements> statements;
};

// A query whose result has the columns that the settings choose from.
std::string all_columns_sql(const Settings& settings);
Result<Table> lay_out_table(const Settings& settings, const std::vector<Column>& columns);

// The rest needs the setting `table`.
std::string table_name(const Settings& settings);
// Its parameters are the key and the given cells, for each row.
Sql write_sql(const Settings& settings, const Table& table, const Shape& shape);
Sql repeated_key_sql(const Settings& settings, const Table& table);   // -> a key of several rows
Sql some_expiries_sql(const Settings& settings, const Table& table);  // -> expiry in Unix ms

bool is_sql_text(Bytes bytes);  // UTF-8 without a zero byte

// Reads an expiry that a statement has returned. It may have a fraction, or be infinite.
std::optional<int64_t> expiry_of(const std::optional<std::string>& cell);
bool has_passed(std::optional<int64_t> expires_ms);

}  // namespace cobnut::store_program
