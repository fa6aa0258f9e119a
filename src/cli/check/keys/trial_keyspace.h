// TrialKeyspace stores values with the server's own code, to measure their memory. It has one
// database, and is the only user of the process's layouts and dictionaries. Main thread.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "cli/check/keys/census.h"
#include "keyspace/keyspace.h"
#include "memory/pages.h"
#include "rdb/reader.h"

namespace cobnut::cli::check {

class TrialKeyspace {
 public:
  explicit TrialKeyspace(const Options& options);

  Keyspace& keyspace() { return keyspace_; }

  struct Weight {
    size_t bytes = 0;
    double compressed_share = 1;  // what compression leaves of a huge list or stream
  };
  // Reads a value, drops it, and returns about its memory. Nothing: it is malformed. A part of a
  // large collection is not packed, however small it is.
  std::optional<Weight> weigh(rdb::Reader& in, uint8_t type, bool is_part);
  // Returns the name under which the key is stored. Nothing: the value is empty, or malformed,
  // which sets `is_malformed`.
  std::optional<std::string> add(const SampledKey& key, const FetchedValue& value,
                                 bool* is_malformed);
  // Returns the memory of a key that was added, without its place in the hash table.
  size_t bytes_of(Bytes name);
  // Returns the same for a value with `scale` times its elements.
  double scaled_bytes_of(Bytes name, double scale);

  // The next two functions do what a server does in the background. It would have `factor` times as
  // many keys to learn from.
  void share_field_names(double factor);
  size_t compress(double factor);  // Returns the memory of the dictionary.

 private:
  const Options& options_;
  Options unpacked_;
  PagePool pages_;
  Keyspace keyspace_;
  uint64_t renamed_ = 0;
  int64_t compressible_ = 0;  // strings of a size that compression takes
};

// Returns the memory of the hash tables, timers and lock stripes of a server on this machine with
// such databases. `maxmemory` decides its number of stripes. `expiry_times` has examples.
double measure_tables(std::span<const DatabaseSize> databases, uint64_t maxmemory,
                      std::span<const int64_t> expiry_times);

}  // namespace cobnut::cli::check
