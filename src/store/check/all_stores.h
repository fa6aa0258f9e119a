// The part of --check-config that asks the store of each map, and joins their answers.
#pragma once

#include <string>
#include <vector>

#include "config/options.h"

namespace cobnut::store {

struct StoresVerdict {
  std::vector<std::string> problems;  // one text for each store that cannot work
  std::vector<std::string> notes;     // which stores are unavailable, and how large mirrors are
  std::vector<std::string> warnings;
  std::string scripts;  // the SQL that each database lacks, under a comment that names it
};
StoresVerdict check_all_stores(const Options& options);

// For --print-sql.
struct StoresSetup {
  std::string scripts;                // as above, with the table cobnut_writers
  std::vector<std::string> problems;  // the stores that are unreachable, or that no script mends
};
StoresSetup find_stores_setup(const Options& options);

}  // namespace cobnut::store
