// Finds the keys with the largest sums in a stream of amounts, in fixed memory. It is Space-Saving
// (Metwally, Agrawal and El Abbadi, 2005) in each bucket of a hash table: a new key replaces the
// weakest of its bucket, and inherits its rank. So a key stays if it has more than a quarter of all
// that its bucket got. A sum counts only what came since the key was admitted, so it is never too
// large. One thread at a time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/hash.h"

namespace cobnut {

struct CountedKey {
  uint64_t id = 0;  // a hash of its whole name and its database
  uint64_t amount = 0;
  int db = 0;
  std::string name;  // its beginning
};

class TopKeys {
 public:
  // It takes 256 bytes a bucket, and the names. REQUIRES: `buckets` is a power of two.
  TopKeys(size_t buckets, size_t name_bytes_max)
      : buckets_(buckets), name_bytes_max_(name_bytes_max) {}

  void add(const Key& key, int db, uint64_t amount);
  void append_largest(size_t count, std::vector<CountedKey>* to) const;
  void clear();  // keeps the memory of the names

 private:
  struct alignas(64) Place {
    uint64_t rank = 0;  // the amounts of all keys that have had this place
    CountedKey key;
  };

  std::vector<std::array<Place, 4>> buckets_;
  size_t name_bytes_max_;
};

// Adds up the amounts of equal keys, and returns at most `count` keys, the largest first.
std::vector<CountedKey> largest_sums(std::vector<CountedKey> keys, size_t count);

}  // namespace cobnut
