// What the options ask temporary files in `dir` to leave free.
#pragma once

#include "base/disk_reserve.h"
#include "config/options.h"
#include "server_state/append_only_log.h"

namespace cobnut {

// Without the append-only log nothing needs a reserve.
inline DiskReserve log_reserve(const Options& options) {
  return {options.appendonly ? options.min_free_disk : 0};
}

// The same for a snapshot. If that lacks room, the AOF gives up its garbage for the next attempt.
inline DiskReserve snapshot_reserve(const Options& options, const AppendOnlyLogState& aof) {
  return {log_reserve(options).min_free_bytes, &aof.snapshot_lacked_room};
}

}  // namespace cobnut
