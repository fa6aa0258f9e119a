#include "search/vector/exact.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>

#include "base/assert.h"
#include "base/format.h"

namespace cobnut::search {
namespace {

constexpr double kElementMax = 1e150;

// Shifted into a float, the bits of a FLOAT16 give its value divided by this.
constexpr float kHalfBias = 0x1p112f;

float from_half(uint16_t bits) {
  return std::bit_cast<float>((bits & 0x8000u) << 16 | (bits & 0x7fffu) << 13) * kHalfBias;
}
float from_bfloat(uint16_t bits) { return std::bit_cast<float>(uint32_t{bits} << 16); }

// Rounds to the nearest number with so many binary digits. Below 2^exponent_min there are fewer.
double round_to_digits(double number, int digits, int exponent_min) {
  const double unit = std::ldexp(1.0, std::max(std::ilogb(number), exponent_min) + 1 - digits);
  return std::nearbyint(number / unit) * unit;
}

template <typename T>
bool append_raw(T element, std::string& vector) {
  vector.append(reinterpret_cast<const char*>(&element), sizeof(element));
  return true;
}

bool append_half(double number, std::string& vector) {
  const auto rounded = static_cast<float>(round_to_digits(number, 11, -14));
  const auto bits = std::bit_cast<uint32_t>(rounded / kHalfBias);
  return std::abs(rounded) <= 65504 &&
         append_raw(static_cast<uint16_t>((bits >> 16 & 0x8000) | (bits >> 13 & 0x7fff)), vector);
}

bool append_bfloat(double number, std::string& vector) {
  const auto rounded = static_cast<float>(round_to_digits(number, 8, -126));
  return std::isfinite(rounded) &&
         append_raw(static_cast<uint16_t>(std::bit_cast<uint32_t>(rounded) >> 16), vector);
}

template <typename T>
bool append_integer(double number, std::string& vector) {
  return number >= std::numeric_limits<T>::min() && number <= std::numeric_limits<T>::max() &&
         number == std::trunc(number) && append_raw(static_cast<T>(number), vector);
}

// Without its sign, a floating-point number is ordered as its bits are, and NaN comes last.
template <typename Bits>
bool all_at_most(Bytes vector, Bits limit) {
  constexpr Bits kWithoutSign = std::numeric_limits<Bits>::max() / 2;
  Bits differences = 0;
  for (size_t i = 0; i < vector.size() / sizeof(Bits); i++) {
    differences |= limit - (load_as<Bits>(vector.data() + i * sizeof(Bits)) & kWithoutSign);
  }
  return differences <= kWithoutSign;
}

template <typename T, typename Convert>
void read_as(const char* from, double* __restrict to, size_t count, Convert convert) {
  for (size_t i = 0; i < count; i++) to[i] = convert(load_as<T>(from + i * sizeof(T)));
}

// The sums run side by side in lanes, in the same order on every machine.
struct ElementSums {
  using Lanes [[gnu::vector_size(16)]] = double;
  static constexpr size_t kBlock = 128, kStep = 4;  // elements

  void add(const double* a, const double* b, size_t count) {
    for (size_t i = 0; i < count; i += kStep) {
      const Lanes x0{a[i], a[i + 1]}, x1{a[i + 2], a[i + 3]};
      const Lanes y0{b[i], b[i + 1]}, y1{b[i + 2], b[i + 3]};
      main += metric == DistanceMetric::kL2 ? (x0 - y0) * (x0 - y0) + (x1 - y1) * (x1 - y1)
                                            : x0 * y0 + x1 * y1;
      if (metric != DistanceMetric::kCosine) continue;
      squares_a += x0 * x0 + x1 * x1;
      squares_b += y0 * y0 + y1 * y1;
    }
  }

  double result() const {
    const double sum = main[0] + main[1];
    if (metric != DistanceMetric::kCosine) return sum;
    const double a = squares_a[0] + squares_a[1], b = squares_b[0] + squares_b[1];
    if (a < kSquaresMin || b < kSquaresMin) return 0;
    return std::clamp(sum / (a == b ? a : std::sqrt(a) * std::sqrt(b)), -1.0, 1.0);
  }

  DistanceMetric metric;
  Lanes main{}, squares_a{}, squares_b{};
};

}  // namespace

bool is_valid_vector(const VectorOptions& options, Bytes vector) {
  if (vector.size() != options.bytes()) return false;
  switch (options.type) {
    case VectorType::kFloat32:
      return all_at_most<uint32_t>(vector, 0x7f7fffff);
    case VectorType::kFloat64:
      return all_at_most(vector, std::bit_cast<uint64_t>(kElementMax));
    case VectorType::kFloat16:
      return all_at_most<uint16_t>(vector, 0x7bff);
    case VectorType::kBfloat16:
      return all_at_most<uint16_t>(vector, 0x7f7f);
    default:
      return true;
  }
}

bool append_element(VectorType type, double number, std::string& vector) {
  if (std::isnan(number) || std::abs(number) > kElementMax) return false;
  const auto single = static_cast<float>(number);
  switch (type) {
    case VectorType::kFloat32:
      return std::isfinite(single) && append_raw(single, vector);
    case VectorType::kFloat64:
      return append_raw(number, vector);
    case VectorType::kFloat16:
      return append_half(number, vector);
    case VectorType::kBfloat16:
      return append_bfloat(number, vector);
    case VectorType::kInt8:
      return append_integer<int8_t>(number, vector);
    case VectorType::kUint8:
      return append_integer<uint8_t>(number, vector);
  }
  return false;
}

void read_elements(VectorType type, Bytes vector, std::span<double> numbers) {
  const char* from = vector.data();
  double* to = numbers.data();
  const size_t count = numbers.size();
  ASSERT_OP(count * element_bytes(type), <=, vector.size());
  const auto same = [](auto element) { return element; };
  switch (type) {
    case VectorType::kFloat32:
      return read_as<float>(from, to, count, same);
    case VectorType::kFloat64:
      return read_as<double>(from, to, count, same);
    case VectorType::kFloat16:
      return read_as<uint16_t>(from, to, count, from_half);
    case VectorType::kBfloat16:
      return read_as<uint16_t>(from, to, count, from_bfloat);
    case VectorType::kInt8:
      return read_as<int8_t>(from, to, count, same);
    case VectorType::kUint8:
      return read_as<uint8_t>(from, to, count, same);
  }
}

double exact_distance(const VectorOptions& options, Bytes a, Bytes b) {
  ElementSums sums{options.metric};
  for (size_t at = 0; at < options.dimensions; at += ElementSums::kBlock) {
    double x[ElementSums::kBlock], y[ElementSums::kBlock];
    size_t count = std::min(ElementSums::kBlock, options.dimensions - at);
    read_elements(options.type, a.substr(at * element_bytes(options.type)), {x, count});
    read_elements(options.type, b.substr(at * element_bytes(options.type)), {y, count});
    for (; count % ElementSums::kStep != 0; count++) x[count] = y[count] = 0;
    sums.add(x, y, count);
  }
  const auto distance = [&](auto sum) {
    return options.metric == DistanceMetric::kL2 ? sum : 1 - sum;
  };
  if (options.type == VectorType::kFloat64) return distance(sums.result());
  return distance(static_cast<float>(sums.result()));
}

bool is_vector_text(const VectorOptions& options, Bytes value) {
  return value.starts_with('[') && value.ends_with(']') &&
         (value.size() != options.bytes() || parse_vector_text(options, value).ok());
}

Result<std::string> parse_vector_text(const VectorOptions& options, Bytes text) {
  const auto skip_spaces = [&] {
    while (text.starts_with(' ')) text.remove_prefix(1);
  };
  std::string vector;
  vector.reserve(options.bytes());
  for (uint32_t i = 0; i < options.dimensions && text.starts_with(i == 0 ? '[' : ','); i++) {
    text.remove_prefix(1);
    skip_spaces();
    double number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || !append_element(options.type, number, vector))
      return Error{"Invalid vector element"};
    text.remove_prefix(static_cast<size_t>(end - text.data()));
    skip_spaces();
  }
  if (vector.size() != options.bytes() || text != "]")
    return Error{formatted("Invalid vector text. Expected {} numbers", options.dimensions)};
  return vector;
}

}  // namespace cobnut::search
