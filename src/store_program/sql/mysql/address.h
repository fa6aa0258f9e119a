// Reads mysql://USER[:PASSWORD]@HOST[:PORT][,HOST[:PORT]]/DATABASE[?tls=no], and
// mysql://USER[:PASSWORD]@/DATABASE?socket=PATH. Either may end with the option
// replica=yes. No error repeats a part of the address. Pure.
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
  bool may_be_replica = false;  // A map may follow the only host while that is read-only.
};

Result<MysqlAddress> parse_mysql_address(Bytes text);

}  // namespace cobnut::store_program
