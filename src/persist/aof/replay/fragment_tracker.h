// Finds the records of each value that a compaction has copied in parts or pieces. So a start can
// give its key a location, and the next compaction need not copy it again (K5).
//
// The compactor copies one value at a time, and ends a copy only if the key has kept that value. So
// the fragments of a shard that follow each other without a gap are one copy.
//
// Memory: 8 bytes for each fragment. Owner: the thread that holds the shards.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "command_api/changes/record.h"
#include "keyspace/keyspace.h"
#include "persist/aof/compactor/value_parts.h"

namespace cobnut::aof {

class FragmentTracker {
 public:
  // Takes a part or a piece, which was counted as `counted` (A1). Returns the location of the key
  // if the record ends a copy whose records were all seen. Otherwise it returns no location.
  LogLocation add(const Record& record, LogLocation counted, Keyspace& home);

  bool has_open_copies() const { return !open_.empty(); }
  // Call it for every other record that names one key.
  void follow(const Record& record, const Keyspace& home);

  // The walk must know these before it meets a location that add() has returned.
  const std::vector<FragmentedValue>& complete() const { return complete_; }

 private:
  struct Copy {
    std::string key;  // without the database, which a SWAPDB may change
    Record::Kind kind = Record::Kind::kPart;
    uint64_t link = 0;  // the first hash of the next part, or the number that all pieces share
    bool is_changed = false;
    FragmentedValue value;
  };

  std::map<const Keyspace*, Copy> open_;
  std::vector<FragmentedValue> complete_;
};

}  // namespace cobnut::aof
