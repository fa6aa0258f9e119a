// Reading a dump.rdb into the shards, and writing all that they hold. Both work on shards that the
// caller holds.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "server_state/server.h"

namespace cobnut {

// How the options ask for the file.
rdb::FileForm dump_form(const Options& options);

// The file that the options name; empty: `dbfilename` names none. It is absolute, because CONFIG
// SET dir may change the working directory while the file is written.
std::string dump_path(const Options& options);

// The code of each library of functions. REQUIRES: the first shard is held (I20).
std::vector<std::string> libraries_now(const Server& server);

// Drops all keys and side data. REQUIRES: all shards are held.
void drop_everything(Server& server);

// Where replication can go on from the keys as they are now; not whole: nowhere. A file with an
// origin also holds what is due, since other servers have that until the master removes it.
// REQUIRES: all shards are held.
rdb::Origin origin_now(const Server& server);
void write_origin(rdb::FileWriter& file, const rdb::Origin& origin);  // if it is whole; before keys

// REQUIRES: all shards are held.
Status write_dump(Server& server, const std::string& path);

struct DumpLoadOptions {
  bool replaces = false;  // a key that is there already, instead of failing
  // Is called every few thousand keys, and may unlock all shards and enter them again.
  std::function<void(size_t bytes)> progress;
  // False: no further key is wanted, which is an error.
  std::function<bool()> goes_on;
  // Gets the origin of the file, for a caller that goes on from there. Keys that follow it
  // stay though they are due, and their shards hold expiry until the caller ends that.
  rdb::Origin* origin = nullptr;
};
// A master leaves out the keys that are due at the time of their shards. Returns how many keys were
// read.
// REQUIRES: all shards are held.
Result<uint64_t> load_dump(Server& server, const std::string& path, const DumpLoadOptions& how);
Result<uint64_t> load_dump(Server& server, rdb::FileInput& file, const DumpLoadOptions& how);
// Reads all of a file without storing anything: whether load_dump() would take it.
Status check_dump(Server& server, rdb::FileInput& file, const std::function<bool()>& goes_on);
// The same for the beginning of a file that goes on with other data, at FileInfo::bytes.
Result<rdb::FileInfo> load_dump_part(Server& server, rdb::FileInput& file);

}  // namespace cobnut
