// Loads a dump.rdb into the shards, and writes one from them. The caller holds all shards.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "server_state/server.h"

namespace cobnut {

// The file format that the options select.
rdb::FileForm dump_form(const Options& options);

// The file that the options name; empty: `dbfilename` names none. It is absolute, because CONFIG
// SET dir may change the working directory while the file is written.
std::string dump_path(const Options& options);

// The code of each library of functions. REQUIRES: the first shard is held (I20).
std::vector<std::string> libraries_now(const Server& server);

// Drops all keys and side data, and frees their memory for the keys that are loaded next.
// REQUIRES: all shards are held.
void drop_everything(Server& server);
// Frees all that was deleted or flushed, for a loader. REQUIRES: all shards are held.
void free_dropped(Server& server);

// The replication id and offset of the present keys. If the result is incomplete, no partial resync
// is possible. A file with an origin also has the expired keys, since replicas keep them until the
// master removes them.
// REQUIRES: all shards are held.
rdb::Origin origin_now(const Server& server);
// Call it before the keys. It skips an incomplete origin.
void write_origin(rdb::FileWriter& file, const rdb::Origin& origin);

// REQUIRES: all shards are held.
Status write_dump(Server& server, const std::string& path);

struct DumpLoadOptions {
  bool replaces = false;  // a duplicate key replaces the old one, and is no error
  // Keys of unsupported types are left out even without skip-unsupported-keys.
  bool skips_unsupported = false;
  // The load calls it every few thousand keys. It may unlock all shards and lock them again.
  std::function<void(size_t bytes)> progress;
  // The load fails when this returns false.
  std::function<bool()> goes_on;
  // Receives the origin of the file, for a partial resync. The keys after it are loaded even if
  // they have expired, and expiry stays paused until the caller resumes it.
  rdb::Origin* origin = nullptr;
};
// A master leaves out the keys that have expired by the clock of their shards. Returns how many
// keys were read.
// REQUIRES: all shards are held.
Result<uint64_t> load_dump(Server& server, const std::string& path, const DumpLoadOptions& how);
Result<uint64_t> load_dump(Server& server, rdb::FileInput& file, const DumpLoadOptions& how);
// Reads all of a file without storing anything, to check that load_dump() would accept it. The
// caller judges FileInfo::unsupported.
Result<rdb::FileInfo> check_dump(Server& server, rdb::FileInput& file,
                                 const std::function<bool()>& goes_on);
// Loads the RDB preamble of a longer file. The other data begin at FileInfo::bytes.
Result<rdb::FileInfo> load_dump_part(Server& server, rdb::FileInput& file);

}  // namespace cobnut
