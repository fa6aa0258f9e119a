#include "cli/check/keys/census.h"

#include <algorithm>

namespace cobnut::cli::check {

int64_t count_keys(std::span<const DatabaseSize> databases) {
  int64_t sum = 0;
  for (const DatabaseSize& database : databases) sum += database.keys;
  return sum;
}

void Census::count(const DatabaseSize& more) {
  auto found = std::ranges::lower_bound(databases, more.db, {}, &DatabaseSize::db);
  if (found == databases.end() || found->db != more.db) found = databases.insert(found, {more.db});
  found->keys += more.keys;
  found->expiring += more.expiring;
}

}  // namespace cobnut::cli::check
