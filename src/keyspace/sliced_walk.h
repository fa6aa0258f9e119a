// Iterates over the keys of one shard in steps, between which the shard may be unlocked. A step
// visits one segment of the hash table, which has at most 920 keys. Each key that exists during the
// whole walk is visited exactly once, however the tables grow or shrink. Only SWAPDB can break that
// guarantee.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "keyspace/keyspace.h"

namespace cobnut {

class SlicedWalk {
 public:
  // Whether the walk visits the keys that have expired but are not removed yet.
  enum class Expired : uint8_t { kSkipped, kVisited };
  // Walks over the databases in [first_db, end_db). The other constructor walks over all databases.
  SlicedWalk(Keyspace& keyspace, Expired expired, int first_db, int end_db);
  SlicedWalk(Keyspace& keyspace, Expired expired)
      : SlicedWalk(keyspace, expired, 0, keyspace.databases()) {}

  // Visits the next segment. Returns false, without visiting anything, if the walk has ended.
  // `visit` may change an entry's content, but must neither add nor remove a key.
  bool step(const std::function<void(Found found)>& visit);
  int db() const { return db_; }  // the database of the current or most recent step
  // Whether SWAPDB has run since the walk began. It may have moved unvisited keys into a database
  // that the walk has finished.
  bool has_met_swap() const { return keyspace_.swaps() != swaps_; }

 private:
  Position first_position() const { return Position{keyspace_.first_slot()} << kHashBits; }

  Keyspace& keyspace_;
  const Expired expired_;
  const int end_db_;
  const uint64_t swaps_;
  int db_;
  // Where the next step begins, or nullopt if db_ is finished.
  std::optional<Position> from_ = first_position();
};

}  // namespace cobnut
