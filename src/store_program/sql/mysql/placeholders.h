// MySQL's parameters have no numbers. This finds $1, $2 and so on outside of quotes, names and
// comments, by the default syntax, in which the user's SQL runs (environment.h). Pure.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::store_program {

struct Placeholders {
  std::string sql;
  std::vector<size_t> numbers;  // in the order of the text; each is at least 1
  bool is_call = false;         // the statement is the CALL of a procedure
};

Placeholders replace_placeholders(Bytes sql, Bytes replacement);

}  // namespace cobnut::store_program
