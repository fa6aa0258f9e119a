// A walk over the keys of one shard that lets go of the shard between its steps. A step visits one
// segment, which has at most 920 keys. The walk visits each key that is there from its beginning to
// its end exactly once, however the tables grow or shrink. Only SWAPDB can break that promise.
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
  enum class Expired : uint8_t {
    kSkipped,
    kVisited
  };  // keys that have expired and are still there
  // Over the databases from `first_db` to before `end_db`, or over all.
  SlicedWalk(Keyspace& keyspace, Expired expired, int first_db, int end_db);
  SlicedWalk(Keyspace& keyspace, Expired expired)
      : SlicedWalk(keyspace, expired, 0, keyspace.databases()) {}

  // False: the walk has ended, and has visited nothing. `visit` may change what an entry holds,
  // but must neither add nor remove a key.
  bool step(const std::function<void(Found found)>& visit);
  int db() const { return db_; }  // of the step that runs, or has run last
  // Whether SWAPDB has run since the walk began. It may have moved keys to a database that is done.
  bool has_met_swap() const { return keyspace_.swaps() != swaps_; }

 private:
  Position first_position() const { return Position{keyspace_.first_slot()} << kHashBits; }

  Keyspace& keyspace_;
  const Expired expired_;
  const int end_db_;
  const uint64_t swaps_;
  int db_;
  std::optional<Position> from_ = first_position();  // nothing: db_ is done
};

}  // namespace cobnut
