// What the tests of whole clusters and of failover groups share.
#pragma once

#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string>

#include "base/hash.h"
#include "base/numbers.h"
#include "cluster/safeguards.h"

namespace cobnut::cluster {

constexpr bool kHasFewSlots = kSlots == 64;

// A search takes thousands of runs, which are too slow with all slots or under a sanitizer.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool kSearches = false;
#else
constexpr bool kSearches = kHasFewSlots;
#endif

inline uint64_t number_in(const char* variable, uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return parse_uint(text != nullptr ? text : "").value_or(otherwise);
}

// Finds a run that does this harm without the safeguard, and none with it. `run` returns a verdict.
inline void find_harm(const std::function<std::string(uint64_t seed, Safeguard)>& run,
                      Safeguard left_out, Bytes harm) {
  constexpr uint64_t kRunsMax = 5000;
  std::string verdict;
  uint64_t seed = 0;
  while (verdict.find(harm) == std::string::npos && seed < kRunsMax)
    verdict = run(++seed, left_out);
  std::printf("without safeguard %d, seed %lu: %s\n", static_cast<int>(left_out), seed,
              verdict.c_str());
  CHECK(verdict.find(harm) != std::string::npos);
  CHECK(run(seed, Safeguard::kNone).empty());
}

}  // namespace cobnut::cluster
