// The start with an AOF: brings back what it holds, before clients are served.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/result.h"
#include "persist/aof/reader/log_reader.h"
#include "server_state/server.h"

namespace cobnut::aof {

// Where the writer goes on.
struct LoadedLog {
  uint32_t next_number = 1;  // of the file that it makes
  uint64_t log_id = 0;       // 0: no log counted, so a new one begins
  uint32_t from = 0;   // the stream from this file on is everything; 0: no compaction has finished
  uint32_t marks = 0;  // and older files have values too, as FileHeader says
  uint64_t live_bytes = 0;  // of the files that count, headers included
  bool has_damage = false;  // in these files: a start that may leave out nothing would stop
  std::optional<ReplicationCheckpoint>
      checkpoint;             // where the replication of these data has stopped
  bool ends_cleanly = false;  // LogReader::ends_cleanly()
  bool has_locations =
      false;             // the keys know their records, and a compaction may leave these there
  std::string removals;  // LogApplier::removals()
};

struct LogLoadOptions {
  ReadOptions read;
  // Is called at the end, while all shards are held still. A listener that begins here misses no
  // change. The first changes are those of keys that expired while the server was away.
  std::function<Status(const LoadedLog&)> then;
};

// The seed of the key hash that the newest file names; nothing: there is no log. The log keeps its
// seed over restarts, since parts of large values are ranges of hashes.
std::optional<uint64_t> seed_of_log(const std::string& directory);

// Reads the log in `directory` (DIR/log; it need not exist), applies all of it to the shards, and
// cuts a torn end. Files that do not count are gone afterwards. The main thread, while the loops
// answer -LOADING. REQUIRES: the caller has locked the directory, and nobody listens for effects.
Result<LoadedLog> load_log(Server& server, const std::string& directory,
                           const LogLoadOptions& how = {});

}  // namespace cobnut::aof
