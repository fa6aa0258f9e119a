// The check of keys has two steps. The census sees the name, type and size of keys, and keeps a
// sample. Then a ValueReader fetches the values of some sampled keys, which are measured here.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/check/keys/key_sample.h"
#include "config/options.h"
#include "rdb/unsupported_keys.h"

namespace cobnut::cli::check {

struct DatabaseSize {
  int db = 0;
  int64_t keys = 0, expiring = 0;
};

int64_t count_keys(std::span<const DatabaseSize> databases);

struct MasterSize {
  std::vector<DatabaseSize> databases;
  uint64_t maxmemory = 0;
};

struct Census {
  int64_t keys() const { return count_keys(databases); }
  void count(const DatabaseSize& more);

  std::vector<DatabaseSize> databases;  // the sums of all masters
  std::vector<MasterSize> masters;      // A dump has none.
  KeySample sample;                     // It has only keys of supported types.
  rdb::UnsupportedKeys unsupported;
  int64_t keys_seen = 0;
  bool has_seen_all = true;
  bool has_all_types = true;  // Each key that was seen has told its type.
  bool has_all_sizes = true;  // Each SampledKey::bytes is memory of the source.
  Options options;            // the source's settings that change the memory of keys
};

// A larger value is never fetched whole.
constexpr size_t kWholeValueBytesMax = 1 << 20;

// A key's memory is that of `body` times `scale`, plus `other_bytes`. With neither a body nor
// other bytes, the key is gone or cannot be read.
struct FetchedValue {
  std::string body;  // the RDB type and the value, or a part of its elements
  // All elements divided by those in `body`. It is about a power of two, so that the part fills its
  // hash table as far as the whole would.
  double scale = 1;
  double other_bytes = 0;
  double compressed_share = 1;    // what compression leaves of `other_bytes`
  int64_t expiry_ms = kNoExpiry;  // a Unix time
  bool is_gone = false;           // The key has expired or was deleted since the census.
  bool is_doubtful = false;       // The elements that were read may be unlike the others.
};

class ValueReader {
 public:
  virtual ~ValueReader() = default;
  // Returns one value for each key.
  virtual Result<std::vector<FetchedValue>> fetch(std::span<const SampledKey* const> keys) = 0;
};

}  // namespace cobnut::cli::check
