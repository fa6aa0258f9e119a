// Puts a part of a large value into its key (record_content.h): a compaction of the compactor may
// copy a hash, a set or a sorted set in slices, each with all members whose hashes are in one
// range.
//
// The members replace those that the key has in this range. So it does not matter what has changed
// between two parts, nor what the key had before the first.
//
// A key that a part has made is unfinished until its last part, or a record that replaces it. The
// log ends before that if the server died while a map got its persistence back.
//
// Owner: the thread that holds the shard.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
#include "command_api/changes/record_content.h"
#include "config/options.h"
#include "keyspace/keyspace.h"
#include "memory/pages.h"
#include "rdb/codec.h"

namespace cobnut::aof {

struct MemberRange;
struct MergeTarget;

class PartMerger {
 public:
  // `hash_seed` is from the header of the record's file. Afterwards `home` ignores expiry.
  // REQUIRES: the value of the key is not cold.
  Status apply(const Record& record, const Key& key, Keyspace& home, uint64_t hash_seed,
               const Options& options);

  // Call it for every other record of the log, before that is applied.
  void note(const Record& record) {
    if (!unfinished_.empty()) follow(record);
  }

  using Names = std::set<std::pair<int, std::string>>;  // database and key
  const Names& unfinished() const { return unfinished_; }

 private:
  void follow(const Record& record);
  Status merge(const Record& record, const MergeTarget& to, const MemberRange& range,
               rdb::Loaded* members);

  Names unfinished_;
  // The members of one part are read into a key of this scratch keyspace.
  PagePool pages_;
  std::unique_ptr<Keyspace> members_;
  std::unique_ptr<Options> members_options_;
};

}  // namespace cobnut::aof
