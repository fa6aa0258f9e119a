// Converts doubles to and from their shortest decimal digits, and rounds them to narrower float
// formats. Any thread may call these functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace cobnut::json {

// The number digits * 10^exponent. `digits` has no trailing zeros, unless it is 0.
struct Decimal {
  uint64_t digits = 0;
  int exponent = 0;
  bool is_negative = false;
};
// Returns the shortest decimal that parses back to `value`. REQUIRES: `value` is finite.
Decimal decimal_of(double value);
double double_of(const Decimal& decimal);

inline constexpr auto kPowersOfTen = [] {
  std::array<uint64_t, 20> powers = {1};
  for (size_t i = 1; i < powers.size(); i++) powers[i] = 10 * powers[i - 1];
  return powers;
}();

// The field widths of a binary floating-point format like those of IEEE 754.
struct FloatWidth {
  int exponent_bits, fraction_bits;
  bool operator==(const FloatWidth&) const = default;
};
constexpr FloatWidth kFloat16{5, 10}, kBrainFloat{8, 7}, kFloat32{8, 23}, kFloat64{11, 52};

// Rounds `value` to the format `width`. Returns the shortest decimal that rounds to the same float,
// so 0.3 stays 0.3. As in Redis, a whole number in a 16-bit format is not shortened. The result is
// not finite if the value is too large for the format.
double narrowed(double value, FloatWidth width);
// Returns the exact value of a float that has these bits and this format.
double float_of_bits(uint64_t bits, FloatWidth width);

}  // namespace cobnut::json
