// For --check-config: what would stop a start although the options are valid. It looks at files,
// addresses and limits of this machine. It leaves no file and takes none of the server's ports, so
// the server may be running. It does not read the keys, which --check-log does.
#pragma once

#include <string>
#include <vector>

#include "config/options.h"

namespace cobnut {

struct PreflightReport {
  std::vector<std::string> certain;
  // This user lacks these permissions. But `dir` belongs to another user, who probably runs the
  // server.
  std::vector<std::string> of_this_user;
  std::vector<std::string> warnings;  // They do not prevent a start.
  Options::Found in_directory;        // what a start would find
};

// Changes the working directory to `dir`, as a start does.
PreflightReport run_preflight_checks(Options options);

}  // namespace cobnut
