// The source's users, as `user` lines without passwords or their hashes. Main thread.
#pragma once

#include <string>
#include <vector>

#include "cli/check/node.h"
#include "cli/check/report.h"
#include "command_api/table.h"

namespace cobnut::cli::check {

// `acl_list` is the reply to ACL LIST. Returns lines of a configuration file, and adds findings.
// ENSURES: the lines let in nobody whom the source would have asked for a password.
std::vector<std::string> translate_users(const Answer& acl_list, const CommandTable& commands,
                                         Section& section);

}  // namespace cobnut::cli::check
