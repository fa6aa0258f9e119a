#include "search/vector/quantizer.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <span>

#include "base/hash.h"
#include "search/vector/exact.h"

namespace cobnut::search::ann {
namespace {

using Floats [[gnu::vector_size(16)]] = float;
constexpr size_t kLanes = 4;

struct CodeHead {
  float scale = 0;  // what a byte of 1 stands for
  float norm = 0;   // the vector's length, or kTooLong
};

// Distances to a longer vector may overflow a float. Its code is empty, and its margin infinite.
constexpr double kNormMax = 1e18;
constexpr float kTooLong = -1;

constexpr double kOneStep = 0x1p-22;    // relative error of a few roundings to a float
constexpr double kManySteps = 0x1p-18;  // the same of a rotation
constexpr double kUnderflow = 1e-30;

Floats load_floats(const void* from) { return load_as<Floats>(static_cast<const char*>(from)); }
void store_floats(float* to, Floats floats) { memcpy(to, &floats, sizeof(floats)); }

size_t fill_step(size_t count, size_t step) { return (count + step - 1) / step * step; }
double square(double x) { return x * x; }

uint32_t scramble(uint32_t x) {  // from the end of MurmurHash3; the high bits are the best
  x = (x ^ x >> 16) * 0x85ebca6b;
  return (x ^ x >> 13) * 0xc2b2ae35;
}

double norm_of(std::span<const double> numbers) {
  double lanes[kLanes] = {};
  for (size_t at = 0; at < numbers.size(); at += kLanes) {
    for (size_t i = 0; i < kLanes; i++) lanes[i] += square(numbers[at + i]);
  }
  const double squares = lanes[0] + lanes[1] + lanes[2] + lanes[3];
  return squares < kSquaresMin ? 0 : std::sqrt(squares);
}

// Flips random signs, and applies the Walsh-Hadamard transform. REQUIRES: count is a power of two.
void mix_block(float* v, uint32_t count, uint32_t round) {
  const auto shrink = std::bit_cast<uint32_t>(1 / std::sqrt(static_cast<float>(count)));
  for (uint32_t i = 0; i < count; i++) {
    v[i] *= std::bit_cast<float>(shrink | (scramble(round * count + i) & 0x80000000));
  }
  for (size_t i = 0; i < count; i += kLanes) {
    Floats x = load_floats(v + i);
    x = Floats{x[1], x[0], x[3], x[2]} + x * Floats{1, -1, 1, -1};
    store_floats(v + i, Floats{x[2], x[3], x[0], x[1]} + x * Floats{1, 1, -1, -1});
  }
  for (size_t step = kLanes; step < count; step *= 2) {
    for (size_t at = 0; at < count; at += 2 * step) {
      for (size_t i = at; i < at + step; i += kLanes) {
        const Floats a = load_floats(v + i), b = load_floats(v + i + step);
        store_floats(v + i, a + b);
        store_floats(v + i + step, a - b);
      }
    }
  }
}

// A fixed rotation keeps all distances. It spreads a large element over the others, so that one
// scale fits them all. The blocks overlap where the width is no power of two.
void spread_elements(std::span<float> v) {
  const size_t block = std::bit_floor(v.size());
  mix_block(v.data(), block, 0);
  mix_block(v.data() + v.size() - block, block, 1);
  mix_block(v.data(), block, 2);
}

float sum_of_lanes(Floats lanes) { return (lanes[0] + lanes[2]) + (lanes[1] + lanes[3]); }

// Rounds each element up or down at random, so that the errors are independent and have mean 0.
// Returns the scale that leaves no error along the vector itself. So the part that two vectors
// share adds no error to their product. It overwrites `v`. REQUIRES: its length is 1.
float round_to_bytes(std::span<float> v, uint32_t seed, char* __restrict bytes) {
  int32_t largest = 0;  // as bits, which a compiler may compare in any order
  for (const float x : v) largest = std::max(largest, std::bit_cast<int32_t>(std::abs(x)));
  const float factor = 126.99f / std::bit_cast<float>(largest);
  const uint32_t count = v.size();
  for (uint32_t i = 0; i < count; i++) {
    const auto chance = static_cast<int32_t>(scramble(seed + i) >> 12);
    const float scaled = v[i] * factor;
    const int32_t rounded = (static_cast<int32_t>(scaled * 0x1p20f) + chance) >> 20;
    bytes[i] = static_cast<char>(rounded);
    v[i] = scaled * (static_cast<float>(rounded) - scaled);
  }
  Floats stretch{};
  for (size_t i = 0; i < count; i += kLanes) stretch += load_floats(&v[i]);
  return 1 / (factor + sum_of_lanes(stretch) / factor);
}

// Four sums run side by side, so that no addition waits for the one before.
float sum_over_floats(const char* a, const char* b, size_t count, const auto& term) {
  const auto term_at = [&](size_t i) {
    return term(load_floats(a + i * sizeof(float)), load_floats(b + i * sizeof(float)));
  };
  Floats sums[4] = {};
  size_t at = 0;
  for (; at + 4 * kLanes <= count; at += 4 * kLanes) {
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++) sums[i] += term_at(at + i * kLanes);
  }
  for (; at < count; at += kLanes) sums[0] += term_at(at);
  return sum_of_lanes((sums[0] + sums[1]) + (sums[2] + sums[3]));
}

// The cosine distance is half the squared distance of the unit vectors. Unlike their product, that
// stays precise when they are close.
float distance_of_floats(DistanceMetric metric, const char* a, const char* b, size_t count) {
  if (metric == DistanceMetric::kIp)
    return 1 - sum_over_floats(a, b, count, [](Floats x, Floats y) { return x * y; });
  const float squares =
      sum_over_floats(a, b, count, [](Floats x, Floats y) { return (x - y) * (x - y); });
  return metric == DistanceMetric::kL2 ? squares : squares / 2;
}

}  // namespace

Quantizer::Quantizer(const VectorOptions& options, Form form)
    : options_(options),
      keeps_floats_(form == Form::kFloats || options.dimensions <= kFloatDimensionsMax),
      width_(fill_step(options.dimensions, keeps_floats() ? kLanes : kKernelStep)),
      root_of_width_(std::sqrt(width_)),
      code_bytes_(sizeof(CodeHead) + width_ * (keeps_floats() ? sizeof(float) : 1)),
      kernel_(usable_kernels().back()) {}

std::string Quantizer::encode(Bytes vector, Role role) const {
  std::vector<double> numbers(width_);
  read_elements(options_.type, vector, {numbers.data(), options_.dimensions});
  const double norm = norm_of(numbers);
  const double norm_kept = options_.metric == DistanceMetric::kCosine ? 1 : norm;

  std::string code(code_bytes_, '\0');
  char* elements = code.data() + sizeof(CodeHead);
  CodeHead head;
  if (norm_kept > kNormMax) {
    head.norm = kTooLong;
  } else if (norm > 0) {
    head.norm = static_cast<float>(norm_kept);
    const double factor = (keeps_floats() ? norm_kept : 1) / norm;
    std::vector<float> floats(width_);
    for (size_t i = 0; i < width_; i++) floats[i] = static_cast<float>(numbers[i] * factor);
    if (keeps_floats()) {
      memcpy(elements, floats.data(), width_ * sizeof(float));
    } else {
      spread_elements(floats);
      const auto seed =
          static_cast<uint32_t>(keyed_hash(vector) >> (role == Role::kQuery ? 32 : 0));
      head.scale = head.norm * round_to_bytes(floats, seed, elements);
    }
  }
  memcpy(code.data(), &head, sizeof(head));
  return code;
}

bool Quantizer::is_rounded(const char* code) { return load_as<CodeHead>(code).scale > 0; }

float Quantizer::estimate(const char* a, const char* b) const {
  const auto x = load_as<CodeHead>(a), y = load_as<CodeHead>(b);
  a += sizeof(CodeHead);
  b += sizeof(CodeHead);
  if (keeps_floats()) {
    if (options_.metric == DistanceMetric::kCosine && x.norm * y.norm == 0) return 1;
    return distance_of_floats(options_.metric, a, b, width_);
  }
  const float product = x.scale * y.scale * static_cast<float>(kernel_(a, b, width_));
  if (options_.metric != DistanceMetric::kL2) return 1 - product;
  return x.norm * x.norm + y.norm * y.norm - 2 * product;
}

// README.md derives these bounds from Hoeffding's inequality.
float Quantizer::margin(const char* a, const char* b, float estimate) const {
  const auto x = load_as<CodeHead>(a), y = load_as<CodeHead>(b);
  if (x.norm == kTooLong || y.norm == kTooLong) return std::numeric_limits<float>::infinity();
  const double norm_x = x.norm, norm_y = y.norm;
  if (keeps_floats()) return margin_of_floats(norm_x, norm_y, estimate);

  // The product is wrong by at most sqrt(noise) sin(angle) + fixed.
  const bool is_l2 = options_.metric == DistanceMetric::kL2;
  const double norms = norm_x * norm_y;
  const double noise = 9 * (square(x.scale * norm_y) + square(y.scale * norm_x));
  const double fixed = 3 * root_of_width_ * x.scale * y.scale + kManySteps * norms +
                       (is_l2 ? kOneStep * square(norm_x + norm_y) + kUnderflow : kOneStep);
  // The squared sine is at most 1, and at most 2 (gap + error) / norms. This solves for the error.
  const double gap = is_l2 ? (estimate - square(norm_x - norm_y)) / 2 : norms - 1 + estimate;
  const double slope = norms > 0 ? noise / norms : 0;
  const double error =
      fixed + slope + std::sqrt(std::min(noise, slope * (slope + 2 * (std::abs(gap) + fixed))));
  return is_l2 ? 2 * error : error;
}

float Quantizer::rough_margin(const char* a, const char* b) const {
  constexpr float kAllSteps = 0x1p-12;  // relative error of the longest sum of floats
  const auto x = load_as<CodeHead>(a), y = load_as<CodeHead>(b);
  if (x.norm == kTooLong || y.norm == kTooLong) return std::numeric_limits<float>::infinity();
  const float of_product = 4 * (x.scale * y.norm + y.scale * x.norm);
  return (options_.metric == DistanceMetric::kL2 ? 2 * of_product : of_product) +
         kAllSteps * (x.norm + y.norm) * (x.norm + y.norm) + static_cast<float>(kOneStep);
}

double Quantizer::margin_of_floats(double norm_x, double norm_y, double estimate) const {
  const double of_sum = kOneStep * (4 + width_ / 64.0);  // a lane adds one term in 16
  if (options_.metric == DistanceMetric::kIp) return of_sum * norm_x * norm_y + kOneStep;
  const bool is_l2 = options_.metric == DistanceMetric::kL2;
  const bool is_lossless = is_l2 && options_.type != VectorType::kFloat64;
  const double shift = is_lossless ? 0 : kOneStep * (norm_x + norm_y);  // when they were coded
  return of_sum * estimate + shift * (2 * std::sqrt(estimate) + shift) +
         (is_l2 ? kUnderflow : kOneStep);
}

}  // namespace cobnut::search::ann
