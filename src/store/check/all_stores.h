// The part of --check-config that asks the stores, and joins their answers.
#pragma once

#include <string>
#include <vector>

#include "config/options.h"

namespace cobnut::store {

struct StoresVerdict {
  std::vector<std::string> problems;  // one for each store that cannot work
  std::vector<std::string> notes;     // the stores that are unavailable, and the sizes of mirrors
  std::vector<std::string> warnings;
  std::string scripts;  // one for each database, which a comment names
};
StoresVerdict check_all_stores(const Options& options);

}  // namespace cobnut::store
