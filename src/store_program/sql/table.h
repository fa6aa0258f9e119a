// The user's table as a store sees it: which columns it uses, which keys fit, and the SQL for each
// action. PostgreSQL and SQLite get nearly the same SQL. Names are quoted, and data are parameters.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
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
  bool is_generated = false;

  // Whether the bytes may be sent. The database can still refuse them.
  bool takes(Bytes value) const;
  // Whether the column would give the same bytes back.
  bool fits(Bytes key) const;
  // The parameter that stands for this Unix time in an expiry column.
  std::string time_text(int64_t unix_ms, Kind kind) const;
};

struct Table {
  enum Statement : uint8_t {
    kLoad,       // keys -> key, expiry in Unix ms, values...
    kSave,       // key, values..., expiry if there is such a column
    kDelete,     // key
    kExpire,     // key, expiry
    kFirstPage,  // count -> key, expiry in Unix ms
    kNextPage,   // count, key -> the same
    kStatements,
  };
  struct Sql {
    const char* purpose = "";
    std::string text;  // empty if the settings do not allow the statement
    std::vector<Column::Type> parameters;
  };

  Column key;
  std::vector<Column> values;
  std::optional<Column> expiry;
  std::array<Sql, kStatements> statements;
};

// A query whose result has the columns that the settings choose from.
std::string all_columns_sql(const Settings& settings);
Result<Table> lay_out_table(const Settings& settings, const std::vector<Column>& columns);

bool is_sql_text(Bytes bytes);  // UTF-8 without a zero byte

}  // namespace cobnut::store_program
