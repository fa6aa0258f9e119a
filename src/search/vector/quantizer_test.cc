#include "search/vector/quantizer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>

#include "search/testing/test_vectors.h"
#include "search/vector/exact.h"
#include "search/vector/kernels.h"

namespace cobnut::search::ann {
namespace {

using enum VectorType;
constexpr VectorType kAllTypes[] = {kFloat32, kFloat64, kFloat16, kBfloat16, kInt8, kUint8};

// Dense, sparse, constant and zero vectors, and for wide types huge, tiny and far-off ones.
std::vector<std::string> awkward_vectors(const VectorOptions& options, RandomVectors& dice) {
  std::vector<std::string> all;
  const auto add = [&](const auto& change) {
    std::vector<double> numbers = dice.numbers(options);
    for (size_t i = 0; i < numbers.size(); i++) numbers[i] = change(numbers[i], i);
    all.push_back(vector_of(options.type, numbers));
  };
  const auto add_scaled = [&](double factor, double offset) {
    add([&](double x, size_t) { return x * factor + offset; });
  };
  add_scaled(1, 0);
  add_scaled(0, 0);
  add_scaled(0, 1);
  for (const size_t gap : {20, 99999})
    add([&](double x, size_t i) { return i % gap == 0 ? x : 0; });
  if (element_bytes(options.type) < 4) return all;
  for (const double factor : {1e-44, 1e-22, 1e14, 1e36}) add_scaled(factor, 0);
  for (const double factor : {1.0, 1e-1, 1e-3, 1e-7}) add_scaled(factor, 1000);
  if (options.type != kFloat64) return all;
  for (const double factor : {1e-300, 1e-140, 1e147}) add_scaled(factor, 0);
  return all;
}

size_t pairs_outside_margin(const VectorOptions& options, Quantizer::Form form,
                            const std::vector<std::string>& vectors) {
  const Quantizer quantizer(options, form);
  std::vector<std::string> codes;
  codes.reserve(vectors.size());
  for (const auto& vector : vectors)
    codes.push_back(quantizer.encode(vector, Quantizer::Role::kDocument));
  size_t outside = 0;
  for (const std::string& vector : vectors) {
    const std::string query = quantizer.encode(vector, Quantizer::Role::kQuery);
    for (size_t i = 0; i < codes.size(); i++) {
      const float estimate = quantizer.estimate(query.data(), codes[i].data());
      const float margin = std::min(quantizer.margin(query.data(), codes[i].data(), estimate),
                                    quantizer.rough_margin(query.data(), codes[i].data()));
      const double exact = exact_distance(options, vector, vectors[i]);
      outside += !(estimate - margin <= exact && exact <= estimate + margin);
    }
  }
  return outside;
}

}  // namespace

TEST_CASE("vectors: exact distances of each type and metric") {
  for (const VectorType type : kAllTypes) {
    const auto distance = [&](DistanceMetric metric, std::vector<double> a, std::vector<double> b) {
      for (auto* numbers : {&a, &b}) numbers->insert(numbers->begin() + 1, 129, 0);
      return exact_distance({.type = type, .metric = metric, .dimensions = 131}, vector_of(type, a),
                            vector_of(type, b));
    };
    CHECK(distance(DistanceMetric::kL2, {1, 2}, {4, 6}) == 25);
    CHECK(distance(DistanceMetric::kIp, {1, 2}, {4, 6}) == -15);
    CHECK(distance(DistanceMetric::kCosine, {3, 4}, {7, 0}) ==
          (type == kFloat64 ? 1 - 0.6 : 1 - 0.6f));
    CHECK(distance(DistanceMetric::kCosine, {1, 1}, {1, 1}) == 0);
    CHECK(distance(DistanceMetric::kCosine, {0, 0}, {1, 1}) == 1);
  }
}

TEST_CASE("vectors: numbers are rounded to the type, or refused") {
  const struct {
    VectorType type;
    double number, kept;
  } cases[] = {{kFloat16, 2049, 2048}, {kFloat16, -2051, -2052},     {kFloat16, 65519, 65504},
               {kFloat16, 65520, NAN}, {kFloat16, 4e-8, 0x1p-24},    {kFloat16, 2e-8, 0},
               {kBfloat16, 257, 256},  {kBfloat16, 257.000001, 258}, {kBfloat16, 3.4e38, NAN},
               {kFloat32, 0.1, 0.1f},  {kFloat32, 1e39, NAN},        {kFloat64, 1e151, NAN},
               {kFloat64, NAN, NAN},   {kInt8, -128, -128},          {kInt8, 128, NAN},
               {kInt8, 0.5, NAN},      {kUint8, 255, 255},           {kUint8, -1, NAN}};
  for (const auto& one : cases) {
    CAPTURE(one.number);
    std::string vector;
    double kept = NAN;
    if (append_element(one.type, one.number, vector)) read_elements(one.type, vector, {&kept, 1});
    CHECK((std::isnan(one.kept) ? vector.empty() : kept == one.kept));
    CHECK(is_valid_vector({.type = one.type, .dimensions = 1}, vector) == !vector.empty());
  }
}

TEST_CASE("vectors: infinities and NaN are not valid") {
  const std::pair<VectorType, Bytes> infinities[] = {{kFloat16, {"\0\x7c", 2}},
                                                     {kBfloat16, {"\x80\xff", 2}},
                                                     {kFloat32, {"\0\0\x80\x7f", 4}},
                                                     {kFloat64, {"\0\0\0\0\0\0\xf0\x7f", 8}}};
  for (const auto& [type, infinity] : infinities) {
    const VectorOptions options{.type = type, .dimensions = 2};
    CHECK(!is_valid_vector(options, vector_of(type, {1}).append(infinity)));
    CHECK(!is_valid_vector(options, std::string(options.bytes(), '\xff')));
  }
}

TEST_CASE("vectors: all kernels give the same sums") {
  RandomVectors dice;
  for (const size_t count : {64, 832, 32768}) {
    std::string rows[] = {std::string(count, 127), std::string(count, -127), "", ""};
    for (size_t i = 0; i < 2 * count; i++)
      rows[2 + i % 2] += static_cast<char>(dice.below(255) - 127);
    for (size_t pair = 0; pair < 16; pair++) {
      const char *a = rows[pair / 4].data(), *b = rows[pair % 4].data();
      const int32_t plain = usable_kernels().front()(a, b, count);
      for (const Kernel kernel : usable_kernels()) CHECK(kernel(a, b, count) == plain);
    }
  }
}

TEST_CASE("vectors: the exact distance lies within the margin") {
  RandomVectors dice;
  for (const DistanceMetric metric :
       {DistanceMetric::kL2, DistanceMetric::kIp, DistanceMetric::kCosine}) {
    for (const VectorType type : kAllTypes) {
      for (const uint32_t dimensions : {1, 3, 64, 65, 784, type == kInt8 ? 32768 : 256}) {
        INFO("metric ", metric, ", type ", type, ", dimensions ", dimensions);
        const VectorOptions options{.type = type, .metric = metric, .dimensions = dimensions};
        const std::vector<std::string> vectors = awkward_vectors(options, dice);
        CHECK(pairs_outside_margin(options, Quantizer::Form::kCompact, vectors) == 0);
        CHECK(pairs_outside_margin(options, Quantizer::Form::kFloats, vectors) == 0);
      }
    }
  }
}

TEST_CASE("vectors: one large element leaves the margin narrow") {
  RandomVectors dice;
  const VectorOptions options{.metric = DistanceMetric::kCosine, .dimensions = 768};
  const Quantizer quantizer(options);
  CHECK(quantizer.code_bytes() == 776);
  for (const size_t large : {0, 400, 767}) {
    std::vector<double> numbers = dice.numbers(options);
    numbers[large] = 5000;
    const std::string code =
        quantizer.encode(vector_of(kFloat32, numbers), Quantizer::Role::kDocument);
    CHECK(quantizer.margin(code.data(), code.data(), 0.5) < 0.007);  // without the rotation: 0.03
  }
}

}  // namespace cobnut::search::ann
