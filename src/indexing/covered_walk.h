// A walk over the keys of database 0 that an index covers, one shard after the other. It visits
// each key that exists throughout, and may stop after any key, since one can take long.
// Owner: one thread at a time, which holds the shard during a slice.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "keyspace/sliced_walk.h"
#include "search/keys.h"
#include "search/schema/definition.h"
#include "shard/shard.h"

namespace cobnut::indexing {

constexpr int64_t kSliceUs = 250;  // for which a shard is held, or a loop runs queries, at a time

class CoveredWalk {
 public:
  // It may remove the key. False: the slice ends here.
  using Visit = std::function<bool(const search::StoredKey&)>;

  explicit CoveredWalk(const search::Definition& definition) : definition_(definition) {}

  size_t shard() const { return shard_; }  // of the next slice. After the last it is their number
  void run_slice(Shard& shard, const Visit& visit);

 private:
  const search::Definition& definition_;
  size_t shard_ = 0;
  std::optional<SlicedWalk> walk_;
  std::vector<std::string> names_;  // of one segment of the table, not yet visited
};

}  // namespace cobnut::indexing
