// What a scan has found: the largest keys, and the memory of each prefix. Its own size is limited,
// however many keys it sees. No thread of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::http {

struct SizedKey {
  std::string name;  // its beginning
  int db = 0;
  Bytes type;  // a constant
  uint64_t bytes = 0;
};

// A prefix is a part of a key with the separators after it, which are : - _ . and /. A part that
// looks like an id is `*`, so `user:17:cart` and `user:18:cart` both count for `user:` and below it
// for `*:`.
struct PrefixNode {
  uint64_t keys = 0, bytes = 0;   // since it has last entered the tree
  uint64_t missed_bytes_max = 0;  // Its earlier keys had at most so many bytes.
  std::map<std::string, PrefixNode> children;

  uint64_t weight() const { return bytes + missed_bytes_max; }
};

// A full tree drops its lighter half, as in lossy counting. In any order of keys, a prefix misses
// at most kDepthMax / (kPrefixesMax / 2) of all bytes, which is under 1 %. A heavier one is in the
// tree at the end.
class KeySizes {
 public:
  static constexpr size_t kLargestMax = 100;
  static constexpr size_t kDepthMax = 8, kPrefixesMax = 2000;

  void add(Bytes key, int db, Bytes type, uint64_t bytes);

  const std::vector<SizedKey>& largest() const { return largest_; }  // the largest first
  const PrefixNode& all() const { return all_; }                     // the empty prefix

 private:
  void add_to_prefixes(Bytes key, uint64_t bytes);
  void drop_lighter_half();

  std::vector<SizedKey> largest_;
  PrefixNode all_;
  size_t prefixes_ = 0;
  uint64_t dropped_weight_max_ = 0;
};

}  // namespace cobnut::http
