// Checks the backing store (such as a SQL database) of every configured map, for --check-config.
#pragma once

#include <string>
#include <vector>

#include "config/options.h"

namespace cobnut::store {

struct StoresVerdict {
  std::vector<std::string> problems;  // one text for each store that cannot work
  std::vector<std::string> notes;     // remarks, such as "unreachable" or a table's memory estimate
  std::vector<std::string> warnings;
  std::string scripts;  // the setup SQL that each database needs, with a heading for each one
};
StoresVerdict check_all_stores(const Options& options);

// The result of --print-sql.
struct StoresSetup {
  std::string scripts;  // the setup SQL of each database, including CREATE TABLE cobnut_writers
  std::vector<std::string> problems;  // one text for each store that is down or that SQL cannot fix
};
StoresSetup find_stores_setup(const Options& options);

}  // namespace cobnut::store
