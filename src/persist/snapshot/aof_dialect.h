// Translates commands that Redis 8.4 and later write into append-only files. Such a command took
// effect there, so it has to take effect here, without its condition.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// The requests to run instead of this one, perhaps none; nullopt: the request itself.
std::optional<std::vector<std::vector<std::string>>> translate_request(std::span<const Bytes> argv);

}  // namespace cobnut
