// Converts keys and names from the database's encoding to UTF-8. PostgreSQL is asked once for each
// character, because the tables of iconv differ from those with which it converts loads.
// One thread.
#pragma once

#include <map>
#include <string>

#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

class TextConverter {
 public:
  // The connection is idle during each call of append().
  TextConverter(const Settings& settings, PostgresConnection& connection, const char* encoding);

  // A character without an equivalent stays as it is, since no load can name its key.
  // False: the database has not answered.
  bool append(Bytes text, std::string& utf8);

 private:
  const Settings& settings_;
  PostgresConnection& connection_;
  const int encoding_;
  std::map<std::string, std::string, std::less<>> characters_;
};

}  // namespace cobnut::store_program
