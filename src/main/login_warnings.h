// Compares requirepass and the login of a failover group with the users of a configuration.
#pragma once

#include <string>
#include <vector>

#include "acl/user_list.h"
#include "config/options.h"

namespace cobnut {

// Returns lines for the log and for --check-config.
std::vector<std::string> warnings_about_logins(const Options& options, const acl::UserList& users);

}  // namespace cobnut
