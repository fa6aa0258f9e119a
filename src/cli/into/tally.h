// Tally counts what --into has done with each key, by prefix. Main thread, except for restored()
// and `has_begun`.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::cli::into {

enum class Fate : uint8_t {
  kAdded,
  kReplaced,
  kPresent,  // The target has the key, so it stays as it is.
  kStored,   // At the target the key belongs to a map with a store.
  kExpired,
  kFates,
};

class Tally {
 public:
  void add(Bytes key, Fate fate);
  uint64_t count(Fate fate) const { return all_[static_cast<size_t>(fate)]; }
  uint64_t restored() const { return restored_.load(); }

  std::string table() const;         // It has a line for each of the most frequent prefixes.
  std::string present_keys() const;  // It names the first keys that have stayed as they are.
  std::string summary(bool is_dry) const;

  uint64_t functions = 0, indexes = 0;  // so many libraries and indexes are restored
  std::atomic<bool> has_begun{false};   // The source has loaded, so the target may have got writes.

 private:
  using Counts = std::array<uint64_t, static_cast<size_t>(Fate::kFates)>;

  Counts all_{};
  std::map<std::string, Counts> by_prefix_;
  std::vector<std::string> first_present_;
  std::atomic<uint64_t> restored_{0};
};

}  // namespace cobnut::cli::into
