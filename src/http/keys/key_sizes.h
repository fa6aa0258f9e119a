// What a scan has found: the largest keys, and the memory of each prefix. Its own size is limited,
// however many keys it sees. No thread of its own.
#pragma once

#include <cstddef>
#include <cstdint>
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

// The parts of a key between colons. A part that looks like an id is `*`, so `user:17:cart` and
// `user:18:cart` both count for `user:` and below it for `*:`.
struct PrefixNode {
  std::string name;  // without its colon
  uint64_t keys = 0, bytes = 0;
  std::vector<PrefixNode> children;
};

class KeySizes {
 public:
  static constexpr size_t kLargestMax = 100;
  // Keys beyond these limits count only for the prefix above.
  static constexpr size_t kDepthMax = 3, kChildrenMax = 50, kPrefixesMax = 1000;

  void add(Bytes key, int db, Bytes type, uint64_t bytes);

  const std::vector<SizedKey>& largest() const { return largest_; }  // the largest first
  const PrefixNode& all() const { return all_; }                     // the empty prefix

 private:
  void add_to_prefixes(Bytes key, uint64_t bytes);

  std::vector<SizedKey> largest_;
  PrefixNode all_;
  size_t prefixes_ = 0;
};

}  // namespace cobnut::http
