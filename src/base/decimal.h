// Exact arithmetic on decimal texts, as SQL computes with `numeric`. Pure.
//
// An operand has an optional sign, digits with an optional point, and an optional exponent: "-1.5",
// ".5", "+2e-3". A result is spelled as HINCRBYFLOAT spells it: without an exponent, without
// trailing zeros in the fraction, and without a point if it is an integer.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut {

// The most digits of an operand before its point, and also after it. A long double has fewer.
constexpr int kDecimalDigitsMax = 5000;

// Both return nullopt if an operand is no such number, or has too many digits. If `scale` is not
// negative, the sum is rounded half away from zero to that many digits after the point.
std::optional<std::string> add_decimals(Bytes a, Bytes b, int scale = -1);
std::optional<std::string> subtract_decimals(Bytes a, Bytes b);

}  // namespace cobnut
