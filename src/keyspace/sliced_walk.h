// A walk over all keys of one shard, in all its databases, that holds the shard for only about
// 50 us at a time. Clients change keys between two slices. The walk has the promise of SCAN
// (scan.h): it visits each key that is there from its beginning to its end.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "keyspace/keyspace.h"

namespace cobnut {

class SlicedWalk {
 public:
  explicit SlicedWalk(const Keyspace& keyspace);

  // It must not change the keyspace. It gets no key that has expired.
  using Visit = std::function<void(int db, Bytes key, const Entry& entry)>;
  // Is called after every few keys, and may change the keyspace. False: the slice ends early.
  using GoesOn = std::function<bool()>;
  // False: the walk has ended.
  bool slice(Keyspace& keyspace, const Visit& visit, const GoesOn& goes_on);

  // The promise holds through a SWAPDB only if the walk is told of it.
  void swap_databases(int a, int b);

 private:
  // By database; nothing: that one is done. In a shard with all slots the end equals the beginning.
  std::vector<std::optional<uint64_t>> cursors_;
};

}  // namespace cobnut
