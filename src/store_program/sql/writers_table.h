// The table cobnut_writers, in which each batch leaves the id of its attempt. So the server can ask
// whether a batch was committed (O24 of src/store/README.md). The table has a row for each fence
// name and each of its two sessions. The user creates it. One thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "store_program/sql/database.h"

namespace cobnut::store_program {

// The schema and the account of a database session, as SQL. Each is empty if there is none.
struct WritersPlace {
  std::string schema, account;
};
WritersPlace mysql_writers_place(const Settings& settings, Bytes database, Bytes account);
// Returns the statements that create the table unless it exists, and grant its use.
std::vector<std::string> writers_setup_sql(const Settings& settings, const WritersPlace& place);

class WritersTable {
 public:
  WritersTable(const Settings& settings, Database& database)
      : settings_(settings), database_(database) {}

  // These two set `flaw` if the table cannot be used. That is no failure.
  MaybeFailure inspect(WritersFlaw& flaw);  // It changes nothing.
  // Gives the rows of the name to a new owner, and reads their ids. It inserts missing rows.
  MaybeFailure adopt(Adoption& adoption);

  // REQUIRES: a transaction is open, and only its commit follows.
  MaybeFailure mark(std::span<const AttemptMark> marks);

 private:
  MaybeFailure adopt_row(Adoption& adoption, size_t session);
  std::vector<std::string> replacement_sql() const;
  Sql statement(std::string text, std::vector<Column::Type> parameters) const;

  const Settings& settings_;
  Database& database_;
  WritersPlace place_;  // inspect() sets it
};

}  // namespace cobnut::store_program
