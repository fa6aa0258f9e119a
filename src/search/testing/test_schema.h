// For tests: the arguments of a command and the definition of an index, from one line.
#pragma once

#include <algorithm>
#include <vector>

#include "search/schema/create.h"

namespace cobnut::search {

inline std::vector<Bytes> split_at_blanks(Bytes line) {
  std::vector<Bytes> args;
  while (!line.empty()) {
    args.push_back(line.substr(0, line.find(' ')));
    line.remove_prefix(std::min(line.size(), args.back().size() + 1));
  }
  return args;
}

inline Definition defined_by(Bytes line) { return *parse_create(split_at_blanks(line)); }

inline bool survives_round_trip(const Definition& definition) {
  const std::vector<std::string> args = canonical_argv(definition);
  Result<Definition> again = parse_create(std::vector<Bytes>(args.begin(), args.end()));
  return again && *again == definition;
}

}  // namespace cobnut::search
