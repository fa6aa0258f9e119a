// Gives cobnut-store the settings of a map, and reads what it prints. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/descriptor.h"
#include "base/result.h"
#include "config/map_definition.h"
#include "io/child_process.h"

namespace cobnut::store {

// The timeout of cobnut-store, however short that of the clients is: a late answer still fills the
// cache.
constexpr int64_t kDriverLeastMs = 10'000;

// A RESP array of names and values.
std::string settings_of(const StoreSource& source, int64_t timeout_ms, Bytes key_prefix);
std::vector<std::string> setting_words(const StoreSource& source, int64_t timeout_ms,
                                       Bytes key_prefix);

// Starts `child` with a pipe as its stdin, which holds `settings`. Returns the other end of that
// pipe. The child exits when it is closed.
Result<Descriptor> start_with_settings(ChildProcess& child, std::vector<std::string> argv,
                                       Bytes settings, int errors, int listener = -1);

// Calls `take` for each line until the pipe ends, and closes it. A long line comes in parts.
void read_lines(int pipe, const std::function<void(const std::string&)>& take);

}  // namespace cobnut::store
