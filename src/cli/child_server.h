// Starts this program again, as a server in a child process. The child stops when the calling
// thread ends, however that happens.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/result.h"

namespace cobnut::cli {

// Its output is appended to the file `log`.
Result<pid_t> start_child_server(const std::vector<std::string>& flags, const std::string& log);

// Returns the last lines of such a log, each after a line break and two blanks.
std::string end_of_server_log(const std::string& log);

}  // namespace cobnut::cli
