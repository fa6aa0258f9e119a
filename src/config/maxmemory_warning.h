// Why a value of maxmemory may be a mistake, though it is allowed. The texts follow the name of the
// option. Empty: nothing speaks against it. Pure, any thread.
#pragma once

#include <cstdint>
#include <string>

#include "config/options.h"

namespace cobnut {

std::string maxmemory_warning(const Options& options);                       // of the value alone
std::string maxmemory_warning(const Options& options, uint64_t used_bytes);  // of a change to it

}  // namespace cobnut
