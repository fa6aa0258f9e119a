// All that differs between PostgreSQL, SQLite and MySQL in the statements for a table, and in the
// course of a batch. Parameters are $1, $2 and so on in each dialect. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store_program/settings.h"
#include "store_program/sql/key_columns.h"

namespace cobnut::store_program {

// Joins the texts that `text_of` gives for the numbers below `count`.
template <typename TextOf>
std::string sql_list(size_t count, Bytes separator, TextOf text_of) {
  std::string text;
  for (size_t i = 0; i < count; i++) text.append(i == 0 ? "" : separator).append(text_of(i));
  return text;
}

std::string sql_parameter(size_t index);  // $1 for 0

class SqlDialect {
 public:
  struct Traits {
    char quote = '"';
    // Each statement costs a round trip. So a batch first finds its rows, and groups its INSERTs.
    bool is_remote = false;
    // ON CONFLICT lets an INSERT update the row of its key, and demands a unique key.
    bool has_upsert = false;
    // Only a timestamp or a bigint can hold an expiry.
    bool has_strict_types = false;
    // Waits for a row cannot be kept short. So a batch begins with `lock_rows`, which skips the
    // rows that others have locked.
    bool locks_rows_first = false;
    const char* lock_rows = "";      // ends a SELECT
    const char* before_values = "";  // an INSERT has this before VALUES
    // table name -> a row if INSERTs may share a statement. Empty: they always may.
    const char* may_group_sql = "";
    // table name -> column, the expression of its default. Empty: see Column::default_sql.
    const char* defaults_sql = "";
    // A query for keys has a further text for each of these numbers of keys, in rising order.
    std::vector<size_t> key_lists;
  };
  enum class Use : uint8_t { kLoad, kLoadOfGroups, kBatch };

  explicit SqlDialect(Traits given) : traits(std::move(given)) {}
  virtual ~SqlDialect() = default;
  static const SqlDialect& of(const Settings& settings);

  std::string name(Bytes name) const;  // in quotes
  std::string names(const KeyColumns& key) const;

  // Expressions.
  virtual std::string value(const Column& column) const { return name(column.name); }
  virtual std::string key_part(const Column& column) const { return value(column); }
  // It sorts the column as is_after() compares it. `full_name` includes the table.
  virtual std::string sort_key(const Column&, std::string full_name) const { return full_name; }
  virtual std::string unix_ms(const Column& expiry) const = 0;

  // Conditions. The row has one of the keys in the parameters. `keys` is 1, or in `key_lists`.
  virtual std::string is_among(const KeyColumns& key, size_t keys, Use use) const;
  // The row's key follows the one that begins at $2.
  virtual std::string is_after(const KeyColumns& key) const;
  // A cursor can get past the column's value.
  virtual std::string is_ordered(const Column& column) const;
  // REQUIRES: the column is loose.
  virtual std::string has_same_bytes(const std::string& column,
                                     const std::string& parameter) const = 0;
  // The column has what a write of the parameter would give it. Both may be NULL.
  virtual std::string has_value(const Column& column, const std::string& parameter) const = 0;

  // The parameter that stands for this time in an expiry column.
  virtual std::string time_text(const Column& expiry, int64_t unix_ms) const;

  const Traits traits;
};

}  // namespace cobnut::store_program
