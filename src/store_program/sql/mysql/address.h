// Reads mysql://USER[:PASSWORD]@HOST[:PORT][,HOST[:PORT]]/DATABASE[?tls=no], and
// mysql://USER[:PASSWORD]@/DATABASE?socket=PATH. No error repeats a part of the address. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::store_program {

struct MysqlAddress {
  struct Host {
    std::string name;  // empty with a socket
    uint16_t port = 3306;
  };
  static constexpr size_t kHostsMax = 16;

  std::string user, password, database;
  std::vector<Host> hosts;  // at least one
  std::string socket;
  bool has_tls = true;
};

Result<MysqlAddress> parse_mysql_address(Bytes text);

}  // namespace cobnut::store_program
