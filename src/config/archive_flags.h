// The flags of --list-archive, --verify-archive and --restore.
#pragma once

#include <vector>

#include "config/flag_taker.h"
#include "config/flags.h"

namespace cobnut {

// Takes these flags out of `flags`. Their URL becomes the option archive-url.
void take_archive_flags(std::vector<Flag>& flags, CommandLine& line, ConfigLoader& loader);

}  // namespace cobnut
