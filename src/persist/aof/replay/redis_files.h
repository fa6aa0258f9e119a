// Compares the times of the files in `dir`. A start warns of files that it does not read, although
// they are newer than what it reads. With an implied AOF, it passes over those that are older.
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

// Whether dump.rdb or the snapshot of a warm restart was written after the log, or after Redis's
// append-only files.
bool is_log_older_than_snapshots(const Options& options);
bool is_redis_aof_older_than_snapshots(const Options& options);

}  // namespace cobnut::aof
