// What an error of MySQL, MariaDB or their client library means for a store. Pure.
#pragma once

#include <string>

#include "store_program/driver.h"

namespace cobnut::store_program {

struct MysqlError {
  unsigned number = 0;  // 0: there is none
  std::string sqlstate, message;

  Failure failure() const;
  Failure failure_of_login() const;

  bool is_denied() const;        // for lack of a grant, or by a read-only database
  bool lacks_character() const;  // a column's character set cannot hold a parameter
};

}  // namespace cobnut::store_program
