// Each node of a cluster shows digests of its settings in INFO, so that nodes can be compared. A
// digest has only 16 bits, so it does not reveal a password.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "acl/user_list.h"
#include "config/options.h"

namespace cobnut {

uint64_t digests_of_settings(const Options& options, const acl::UserList& users);
// A result of digests_of_settings() packs four digests: "users", "maps", "maxmemory" and "options".
// Returns the names of those that differ. Options that are specific to one node are not compared.
std::vector<std::string> differences_of_digests(uint64_t one, uint64_t other);

}  // namespace cobnut
