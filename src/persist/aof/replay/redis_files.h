// Finds files that a start does not read, although they are newer than what it reads. The user may
// want them, so the server warns.
#pragma once

#include <string>

#include "config/options.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::aof {

// The path of what Redis has written after the newest file of the log; empty: there is nothing.
std::string newer_redis_file(const Options& options, const LogDirectory& log);
// The path of an AOF, or of Redis's append-only files, that is newer than dump.rdb. Only a
// start with appendonly reads them.
std::string log_newer_than_dump(const Options& options);

}  // namespace cobnut::aof
