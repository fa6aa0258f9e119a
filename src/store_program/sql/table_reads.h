// Loads rows and pages of keys from a table whose columns are known. One thread.
#pragma once

#include "store_program/sql/database.h"

namespace cobnut::store_program {

class TableReads {
 public:
  TableReads(const Settings& settings, const SqlTable& table, Database& database)
      : settings_(settings), table_(table), database_(database) {}

  // These two work like the functions of Driver.
  MaybeFailure load(Rows& rows);
  MaybeFailure scan(const std::optional<std::string>& after, size_t count, Page& page);
  // Finds out whether the table can be read.
  MaybeFailure load_nothing();

 private:
  MaybeFailure read_no_key();
  MaybeFailure load_part(std::span<const std::string* const> keys, Rows& rows);
  MaybeFailure load_halves(std::span<const std::string* const> keys, Rows& rows);
  void add_row(Cells& cells, Rows& rows) const;
  MaybeFailure count_unordered(Page& page);
  bool is_bad_row_of_mirror(const MaybeFailure& failure) const;

  const Settings& settings_;
  const SqlTable& table_;
  Database& database_;
};

// Chooses other statements if the table is a view of PostgreSQL that groups its rows.
MaybeFailure adapt_to_view(const Settings& settings, Database& database, SqlTable& table);

// Spells the key columns that begin the row for an operator, in at most 200 bytes.
std::string key_columns_text(const KeyColumns& key, const Cells& row);

}  // namespace cobnut::store_program
