// The flags of --check-redis.
#pragma once

#include <string>
#include <vector>

#include "config/flag_taker.h"
#include "config/flags.h"

namespace cobnut {

// Takes these flags out of `flags`, and leaves only the options of TLS. Others are problems.
CheckFlags take_check_flags(std::vector<Flag>& flags, std::vector<std::string>& problems);

}  // namespace cobnut
