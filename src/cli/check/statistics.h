// Statistics sums up what the servers say about their clients. Any text is safe to add. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/bytes.h"

namespace cobnut::cli::check {

struct Statistics {
  struct Calls {
    int64_t all = 0, failed = 0;
  };

  void add_commandstats(Bytes info);  // the reply to INFO commandstats
  // The last command of a client counts as a call if commandstats has none, as after a reset.
  void add_clients(Bytes client_list);

  std::map<std::string, Calls> commands;     // The names are in lower case, as in "client|list".
  std::map<std::string, int64_t> libraries;  // the number of connections of each
};

}  // namespace cobnut::cli::check
