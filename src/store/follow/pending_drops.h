// The keys that the follower is about to drop. They are sorted by shard, so that it enters each
// shard once for many of them. Owner: the follower's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/store_context.h"

namespace cobnut::store {

class PendingDrops {
 public:
  void add(Bytes key);
  size_t size() const { return keys_.size(); }
  bool empty() const { return keys_.empty(); }
  void clear();
  // Drops them (F1). Some stay pending if the role has ended, or while writes are paused.
  void carry_out(StoreContext& context, uint64_t role_epoch);

 private:
  static constexpr size_t kSliceKeys = 256;  // dropped under one lock, in about 100 us

  struct Pending {
    Position position;
    size_t begin, size;  // in names_
  };
  void drop_slice(Shard& shard, MapNumber map, size_t first);

  std::string names_;
  std::vector<Pending> keys_;
};

}  // namespace cobnut::store
