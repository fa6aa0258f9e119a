// Seeded vectors for the tests of this directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/hash.h"
#include "search/vector/exact.h"

namespace cobnut::search {

inline std::string vector_of(VectorType type, const std::vector<double>& numbers) {
  std::string vector;
  for (const double number : numbers) ASSERT(append_element(type, number, vector));
  return vector;
}

// While it lives, the hash seed is fixed too. Rounding and the heights of nodes depend on that.
class RandomVectors {
 public:
  RandomVectors() { set_hash_seed(1); }
  ~RandomVectors() { set_hash_seed(old_seed_); }

  size_t below(size_t end) {
    state_ = state_ * 6364136223846793005u + 1442695040888963407u;
    return (state_ >> 32) * end >> 32;
  }

  // Whole numbers, which each type can hold.
  std::vector<double> numbers(const VectorOptions& options) {
    std::vector<double> all(options.dimensions, options.type == VectorType::kUint8 ? 0 : -128);
    for (double& number : all) number += below(256);
    return all;
  }
  std::string vector(const VectorOptions& options) {
    return vector_of(options.type, numbers(options));
  }

 private:
  const uint64_t old_seed_ = hash_seed();
  uint64_t state_ = 1;
};

}  // namespace cobnut::search
