#include "config/map_definition.h"

#include <algorithm>

namespace cobnut {
namespace {

// The list of columns without the names in double quotes, which may hold commas and stars.
std::string unquoted_part(Bytes columns) {
  std::string rest;
  bool is_quoted = false;
  for (const char c : columns) {
    is_quoted ^= c == '"';
    if (!is_quoted) rest += c;
  }
  return rest;
}

}  // namespace

bool StoreSource::has_hashes() const { return unquoted_part(columns).find('*') != Bytes::npos; }

bool StoreSource::has_expiry() const {
  return kind == "http" || !socket_path().empty() ||
         std::ranges::count(unquoted_part(columns), ',') > 1;
}

}  // namespace cobnut
