// Short digests by which the nodes of a cluster compare their settings in INFO. They have 16 bits
// each, so they tell nothing of a password.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "acl/user_list.h"
#include "config/options.h"

namespace cobnut {

uint64_t digests_of_settings(const Options& options, const acl::UserList& users);
// Names what differs: "users", "maps", "maxmemory", or "options" for those that a group shares.
std::vector<std::string> differences_of_digests(uint64_t one, uint64_t other);

}  // namespace cobnut
