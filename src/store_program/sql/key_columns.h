// The columns of a table's key. A client's key has a part for each, joined by kKeySeparator. Pure.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store_program/sql/column.h"

namespace cobnut::store_program {

using Parameters = std::vector<const std::string*>;  // nullptr is NULL
using ParameterTexts = std::deque<std::string>;      // owns the texts that parameters point to

struct KeyColumns {
  std::vector<Column> columns;

  size_t size() const { return columns.size(); }
  std::vector<Column::Type> types() const;
  bool is_loose() const;

  // These work like the functions of Column.
  bool fits(Bytes key) const;
  bool fits_keys_after(Bytes prefix) const;
  std::string fitting_keys() const;
  std::string name() const;  // for errors: "column 'id'", or "column list ('a', 'b')"

  bool has(Bytes name) const;
  // The part of the key for each column, by its name. REQUIRES: fits(key).
  std::map<std::string, std::string> fields_of(Bytes key) const;
  // The name of the column for each piece between two separators. A time has three pieces.
  std::vector<std::string> names_of_pieces() const;

  // Appends a parameter for each column. It points to `key`, or into `texts`. REQUIRES: fits(key).
  void bind(const std::string& key, Parameters& parameters, ParameterTexts& texts) const;
  // Replaces the key columns that begin each row by one cell: its key, or NULL if it has none.
  void join(std::span<Cells> rows) const;

  // The position of a row in the order of these columns. A row that has no key has a position too.
  std::string position_of(const Cells& row) const;
  // A text for each column. nullopt: position_of() has not made this.
  std::optional<std::vector<std::string>> parse_position(Bytes position) const;
};

}  // namespace cobnut::store_program
