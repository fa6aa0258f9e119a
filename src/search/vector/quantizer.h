// The code of a vector: what the index keeps of it. Two codes give an estimate of the vectors'
// distance, and a margin for its error.
//
// A code has 8 bytes of head, and then one byte for each dimension, rounded up to a multiple of 64.
// It has floats instead up to 64 dimensions, or on request. Equal vectors get equal codes.
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/prefetch.h"
#include "search/schema/vector_options.h"
#include "search/vector/kernels.h"

namespace cobnut::search::ann {

class Quantizer {
 public:
  // The margin needs independent rounding errors, also where a query equals a document.
  enum class Role : uint8_t { kDocument, kQuery };

  enum class Form : uint8_t { kCompact, kFloats };

  explicit Quantizer(const VectorOptions& options, Form form = Form::kCompact);

  bool keeps_floats() const { return keeps_floats_; }
  size_t code_bytes() const { return code_bytes_; }
  std::string encode(Bytes vector, Role role) const;
  static bool is_rounded(const char* code);  // to bytes. The code of a zero vector is not

  float estimate(const char* a, const char* b) const;  // always finite
  // exact_distance() is farther than this from the estimate with a chance of 6 in 10^8.
  float margin(const char* a, const char* b, float estimate) const;
  float rough_margin(const char* a, const char* b) const;  // wider, and quicker to compute

  size_t estimate_cost() const { return 2 + code_bytes_ / 96; }  // for Budget::step()
  void prefetch_code(const char* code) const {
    for (size_t at = 0; at < code_bytes_; at += 64) prefetch(code + at);
    prefetch(code + code_bytes_ - 1);
  }

 private:
  static constexpr size_t kFloatDimensionsMax = 64;

  double margin_of_floats(double norm_x, double norm_y, double estimate) const;

  VectorOptions options_;
  bool keeps_floats_;
  size_t width_;  // dimensions, with the zeros that fill the last step of a kernel
  double root_of_width_;
  size_t code_bytes_;
  Kernel kernel_;
};

}  // namespace cobnut::search::ann
