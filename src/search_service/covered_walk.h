// A walk over the keys of database 0 that an index covers, one shard after the other. It visits
// each key that exists throughout, and may stop after any key, since one can take long.
// Owner: one thread at a time, which holds the shard during a slice.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/result.h"
#include "executor/tier/chosen_keys.h"
#include "keyspace/sliced_walk.h"
#include "search/keys.h"
#include "search/schema/definition.h"
#include "shard/shard.h"

namespace cobnut::search_service {

constexpr int64_t kSliceUs = 250;  // for which a shard is held, or a loop runs queries, at a time

class CoveredWalk {
 public:
  // It may remove the key. False: the slice ends here.
  using Visit = std::function<bool(const search::StoredKey&)>;

  // kInPlace is for a transaction, which evicts nothing between its commands.
  enum class ColdReads : uint8_t { kAhead, kInPlace };
  CoveredWalk(const search::Definition& definition, ColdReads reads)
      : definition_(definition), reads_(reads) {}

  size_t shard() const { return shard_; }  // of the next slice. After the last it is their number
  // The error is a reply: a cold value cannot be read. The next slice tries that key again.
  // REQUIRES: changes are recorded (I19), since a key whose value is lost may be evicted.
  Status run_slice(Shard& shard, const Visit& visit);
  // With kAhead, the caller loads these between two slices.
  ReadAhead take_reads() { return chosen_.take_reads(); }
  void restart();

 private:
  bool has_indexed_type(const Entry& entry) const;
  bool choose_next();
  Result<bool> visit_next(Keyspace& keyspace, const Visit& visit);

  const search::Definition& definition_;
  const ColdReads reads_;
  size_t shard_ = 0;
  std::optional<SlicedWalk> walk_;
  ChosenKeys chosen_;  // of one segment of the table
};

}  // namespace cobnut::search_service
