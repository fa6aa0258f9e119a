// KeySample keeps a bounded sample of any number of keys, from which the memory of any group of
// them can be estimated. It uses priority sampling (Duffield, Lund and Thorup, 2007): a key's
// priority is its size divided by a random fraction, and the highest priorities stay. So a huge key
// is always in the sample, and a small one stands for many of its kind.
#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "keyspace/values/entry.h"

namespace cobnut::cli::check {

struct SampledKey {
  // Returns for how many keys this one stands among the keys whose priority exceeds `threshold`.
  double weight(double threshold) const;

  std::string name;
  int db = 0;
  double bytes = 1;       // its memory in the source, or a measure that grows with that
  double stands_for = 1;  // It is above 1 if only some keys of its database are seen.
  double priority = 0;

  // -- In a server
  size_t master = 0;  // an index in Source::masters
  std::string type;   // It is empty if TYPE is refused.
  bool has_size = false;

  // -- In a dump. If it has neither a place nor a body, `bytes` is its measured memory.
  uint8_t rdb_type = 0;
  double compressed_share = 1;    // what compression leaves of that memory
  int64_t expiry_ms = kNoExpiry;  // a Unix time
  size_t file_offset = 0, file_bytes = 0;
  std::string body;  // a hash whose field names stand elsewhere in the file
};

class KeySample {
 public:
  static constexpr size_t kKeysMax = 100'000;
  static constexpr size_t kTextBytesMax = 16 << 20;  // All names and bodies count.

  explicit KeySample(size_t keys_max = kKeysMax) : keys_max_(keys_max) {}

  void add(SampledKey key);

  const std::vector<SampledKey>& keys() const { return keys_; }  // in no order
  // The highest priority that was dropped. It is 0 while the sample has all keys.
  double threshold() const { return threshold_; }

 private:
  const size_t keys_max_;
  std::vector<SampledKey> keys_;  // a heap with the lowest priority on top
  size_t text_bytes_ = 0;
  double threshold_ = 0;
  std::mt19937_64 random_;  // The seed is fixed, so the same keys give the same sample.
};

}  // namespace cobnut::cli::check
