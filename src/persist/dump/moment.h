// All keys as they were at one moment, though clients go on writing. This is how BGSAVE works
// without fork().
//
// begin() notes the moment while all shards are held. From then on a thread walks over each shard
// in slices. A command that writes first calls before_change() for its keys. If the walk has not
// come to a key yet, its value is put aside then. So each key is saved once, as it was at the
// moment: either by the walk, or right before its first change. A flush needs nothing: the keyspace
// keeps the tables of the moment until end().
//
// Memory: the values that were put aside and not yet written, the names of keys that were changed
// before the walk came to them, and what was flushed. SaveBuffers counts the first two.
//
// Owner of a part: the thread that holds its shard.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <unordered_set>
#include <vector>

#include "keyspace/keyspace.h"
#include "keyspace/table/scan_progress.h"
#include "process/saver.h"
#include "rdb/key_records.h"

namespace cobnut {

class MomentOfShard {
 public:
  // REQUIRES: the shard is held, as for all functions. At a `now_ms` of 0 nothing is due.
  void begin(Keyspace& keyspace, int64_t now_ms, const rdb::FileForm& form, SaveBuffers& buffers);
  // Before anything changes the key, in any database. True: a value was put aside.
  bool before_change(const Key& key);
  // Gives some of the values that were put aside, all of one database. False: there are none.
  bool take_put_aside(int* db, rdb::KeyRecords* records);
  // Walks on, for about so many microseconds, and gives what is to be written of one database.
  // False: all of the shard was given.
  bool walk(int64_t budget_us, int* db, rdb::KeyRecords* records);

  struct Names {
    std::unordered_set<std::string> all;
    uint64_t bytes = 0;
  };
  struct Database {
    uint64_t cursor = 0;
    ScanProgress progress;
    bool done = true;  // nothing of it is to be saved any more
    // Keys that the walk has to pass over, by slot. It forgets them slot by slot: to free all of
    // them at once would take many ms.
    std::map<uint32_t, Names> settled;
    std::vector<rdb::KeyRecords> put_aside;  // in pieces, so that no large buffer is copied
  };
  // Forgets everything. What it returns is to be freed when the shard is not held any more.
  std::vector<Database> end();

 private:
  bool settle(int db, Database& database, const Key& key);
  void forget_passed(Database& database);
  static bool is_settled(const Database& database, const Key& key);

  Keyspace* keyspace_ = nullptr;
  SaveBuffers* buffers_ = nullptr;
  rdb::FileForm form_;
  int64_t now_ms_ = 0;               // the moment
  std::vector<Database> databases_;  // as they were numbered then
};

}  // namespace cobnut
