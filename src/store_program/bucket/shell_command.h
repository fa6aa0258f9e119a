// Runs the command of a profile's credential_process. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/result.h"
#include "store_program/bucket/backend.h"

namespace cobnut::store_program::bucket {

// The defaults are those of AWS's SDKs: of Go for the time, and about Java's for the output.
struct CommandLimits {
  int64_t time_ms = 60'000;
  size_t output_bytes = 64 << 10;
};

// Runs `command` with /bin/sh, and returns its stdout if it exits with 0. Beyond a limit, its
// process group is killed. Its stdin and stderr are /dev/null. No error repeats the command or its
// output, since both may hold secrets.
Result<std::string> output_of_command(const std::string& command, const Heartbeat& heartbeat,
                                      CommandLimits limits = {});

}  // namespace cobnut::store_program::bucket
