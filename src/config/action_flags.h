// Takes the flags of an action out of the command line, so that only options remain. No problem
// repeats a value, which may hold a password.
#pragma once

#include <string>
#include <vector>

#include "config/flags.h"

namespace cobnut {

struct Flag {
  std::string name;  // without its dashes
  std::vector<std::string> values;
};

// Takes the flags of --list-archive, --verify-archive and --restore. Their URL becomes the option
// archive-url.
void take_archive_flags(std::vector<Flag>& flags, CommandLine& line, ConfigLoader& loader);

// Takes the flags of --check-redis, and leaves only the options of TLS. Others are problems.
void take_check_flags(std::vector<Flag>& flags, CommandLine& line,
                      std::vector<std::string>& problems);

}  // namespace cobnut
