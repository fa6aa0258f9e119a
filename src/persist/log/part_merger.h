// Puts a part of a large value into its key (record_content.h): a cycle of the collector may copy a
// hash, a set or a sorted set in slices, each with all members whose hashes are in one range.
//
// The members replace those that the key has in this range. So it does not matter what has changed
// between two parts, nor what the key had before the first. Owner: the thread that holds the shard.
#pragma once

#include <memory>

#include "base/result.h"
#include "command/record_content.h"
#include "config/options.h"
#include "keyspace/keyspace.h"
#include "memory/pages.h"
#include "rdb/codec.h"

namespace cobnut::data_log {

struct MemberRange;
struct MergeTarget;

class PartMerger {
 public:
  PartMerger();
  ~PartMerger();

  // `hash_seed`: of the file that has the record. Nothing is due for `home` when it returns.
  Status apply(const Record& record, const Key& key, Keyspace& home, uint64_t hash_seed,
               const Options& options);

 private:
  Status merge(const Record& record, const MergeTarget& to, const MemberRange& range,
               rdb::Loaded* members);

  // The members of one part are read into a key of this one.
  PagePool pages_;
  std::unique_ptr<Keyspace> members_;
  std::unique_ptr<Options> members_options_;
};

}  // namespace cobnut::data_log
