// Starts cobnut-store, and reads what it prints. Any thread.
#pragma once

#include <sys/types.h>

#include <cerrno>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/map_definition.h"

namespace cobnut::store {

// The timeout of cobnut-store, however short that of the clients is: a late answer still fills the
// cache.
constexpr int64_t kDriverLeastMs = 10'000;

// A RESP array of names and values.
std::string settings_of(const StoreSource& source, int64_t timeout_ms, Bytes key_prefix);
std::vector<std::string> setting_words(const StoreSource& source, int64_t timeout_ms,
                                       Bytes key_prefix);

struct ChildProcess {
  pid_t pid;
  int settings;  // the end of its stdin
};

// It has a process group of its own, so that Ctrl-C does not end it before the outbox is drained.
// `input` becomes its stdin, and `told` its stderr. `listener` may be -1.
Result<pid_t> spawn_with_arguments(std::vector<std::string> argv, int input, int told,
                                   int listener);
// The same for the store of a map. Without a listener, it checks `settings` and ends.
Result<ChildProcess> spawn_program(const std::string& kind, Bytes settings, int told, int listener);

// Calls `take` for each line until the pipe ends, and closes it. A long line comes in parts.
void read_lines(int pipe, const std::function<void(const std::string&)>& take);

std::string end_of(int status);  // a status of waitpid(), in words
Error system_error(const std::string& what, int error = errno);

}  // namespace cobnut::store
