// Fetches sampled values from running servers. A small value comes by DUMP. A huge one, or any if
// DUMP is refused, is read through its elements.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "cli/check/keys/census.h"
#include "cli/check/keys/key_node.h"
#include "cli/check/report.h"

namespace cobnut::cli::check {

class ServerValues final : public ValueReader {
 public:
  // `section` gets what stands in the way of reading or loading values.
  ServerValues(std::span<KeyNode> masters, Section& section)
      : masters_(masters), section_(section) {}

  // Asks the masters not to count reads as uses of keys. Call it before fetch().
  Status avoid_touching();
  Result<std::vector<FetchedValue>> fetch(std::span<const SampledKey* const> keys) override;

  int64_t touched_keys() const { return touched_keys_; }  // They count as used by the reads.

 private:
  // A key to fetch, and the place for its value.
  struct Wanted {
    const SampledKey* key;
    FetchedValue* value;
    double bytes = 0;  // its memory in the source; 0: not known
  };

  Status fetch_from(KeyNode& master, int db, std::span<Wanted> wanted);
  static Status read_expiry_times(KeyNode& master, int db, std::span<Wanted> wanted);
  static Status confirm_sizes(KeyNode& master, int db, std::span<Wanted> wanted);
  Status dump_small(KeyNode& master, int db, std::span<Wanted> wanted);
  std::string body_of(const Answer& payload, const SampledKey& key);

  const std::span<KeyNode> masters_;
  Section& section_;
  std::vector<bool> touches_;  // for each master
  int64_t touched_keys_ = 0;
  double spare_bytes_ = 0;  // what this call of fetch() may still read of uneven values
};

}  // namespace cobnut::cli::check
