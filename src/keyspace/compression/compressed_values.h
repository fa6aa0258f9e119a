// Counts the compressed values of one shard, and keeps their dictionaries alive (Z2). EntryStore
// calls it whenever it creates or frees a compressed entry. So the values of a flushed table count
// until they are freed.
//
// Owner: the thread that holds the shard. Any thread may read the Counters.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/lazy.h"
#include "compression/dictionary.h"
#include "keyspace/values/entry.h"
#include "metrics/counters.h"

namespace cobnut {

class CompressedValues {
 public:
  struct Counts {
    Counter values, stored_bytes, saved_bytes;
  };

  void add(Bytes compressed);
  void remove(Bytes compressed);

  // Returns the counts of the values that were compressed with this map's dictionaries.
  const Counts& of(MapNumber map) const { return of_maps_.read()[map]; }
  const Counts& total() const { return total_; }

 private:
  struct Use {
    compression::DictionaryPointer dictionary;  // nullptr while `values` is 0
    uint64_t values = 0;
  };

  void count(MapNumber map, Bytes compressed, uint64_t sign);

  std::vector<Use> uses_;  // indexed by the dictionary's id
  Lazy<std::array<Counts, kMapNumbers>> of_maps_;
  Counts total_;
};

}  // namespace cobnut
