// The flags of --list-archive, --verify-archive and --restore.
#pragma once

#include <string>
#include <vector>

#include "config/flags.h"

namespace cobnut {

struct Flag {
  std::string name;  // without its dashes
  std::vector<std::string> values;
};

// Takes these flags out of `flags`. Their URL becomes the option archive-url.
void take_archive_flags(std::vector<Flag>& flags, CommandLine& line, ConfigLoader& loader);

}  // namespace cobnut
