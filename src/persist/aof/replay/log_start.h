// Loads the AOF at startup, before clients are served, and for DEBUG LOADAOF.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "persist/aof/compactor/value_parts.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/swap_history.h"
#include "persist/aof/reader/log_reader.h"
#include "server_state/server.h"

namespace cobnut::aof {

// What the load has found, and where the writer continues.
struct LoadedLog {
  uint32_t next_number = 1;  // the writer's first file
  uint64_t log_id = 0;       // 0: no log counted, so a new one begins
  uint32_t from = 0;   // the stream from this file on is everything; 0: no compaction has finished
  uint32_t marks = 0;  // as in FileHeader
  SwapHistory swaps;
  uint64_t live_bytes = 0;  // the size of the files that count, with headers
  bool has_damage = false;  // with log-corrupt stop, the next start would fail
  std::optional<ReplicationCheckpoint>
      checkpoint;             // where the replication of these data has stopped
  bool ends_cleanly = false;  // LogReader::ends_cleanly()
  // The keys know their records, and a compaction may leave these there.
  bool has_locations = false;
  std::vector<FragmentedValue> fragmented;  // a location names only the last record of these
  std::string removals;                     // LogApplier::removals()
};

class LogTail;

struct LogLoadOptions {
  ReadOptions read;
  // load_log() calls it last, while all shards are still held. A listener that begins here misses
  // no change. The first changes are those of keys that expired while the server was away.
  std::function<Status(const LoadedLog&)> then;
  LogTail* tail = nullptr;  // It hears of the files that a compaction has left to be deleted.
};

// The seed of the key hash that the newest file names; nothing: there is no log. The log keeps its
// seed over restarts, since parts of large values are ranges of hashes.
std::optional<uint64_t> seed_of_log(const std::string& directory);

// Gives a start on a full disk the space back that an unfinished compaction has taken. Copies at
// the end of the log change nothing. Without them, the log is as a crash would have left it a
// little earlier. Version 0.6.0 lets such copies take the last byte of a disk.
//
// Removes all frames after the last change or the end of the last compaction. It leaves a damaged
// log as it is. After an error or a crash, the log is valid, and some of the copies remain.
// It keeps copies that are small beside the free space above `reserve` bytes.
// REQUIRES: the log is not loaded yet.
void cut_unfinished_copies(const LogDirectory& directory, uint64_t reserve);

// Reads the log in `directory` (DIR/log; it need not exist), applies all of it to the shards, and
// cuts a torn end. Files that do not count are gone afterwards. The main thread calls it while the
// loops answer -LOADING. REQUIRES: the caller has locked the directory, and nobody listens for
// effects.
Result<LoadedLog> load_log(Server& server, const std::string& directory,
                           const LogLoadOptions& how = {});

// Drops all keys and side data, and applies the log in `directory`, whose files it does not change.
// It reads all of them before it drops anything, so a damaged log costs no key. REQUIRES: the
// caller holds all shards, nobody records what changes, and no file of the log changes meanwhile.
Status reload_log(Server& server, const std::string& directory, const ReadOptions& how);

}  // namespace cobnut::aof
