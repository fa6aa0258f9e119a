// Numbers to and from text, as Redis reads and writes them. Any thread, no allocation except where
// a string is returned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut {

// Strict decimal: no spaces, no '+', no leading zeros, "-0" refused; exactly what Redis encodes as
// an integer.
std::optional<int64_t> parse_int(Bytes text);
std::optional<uint64_t> parse_uint(Bytes text);
// A double as Redis takes it (strtod of the whole text, inf allowed, nan, spaces and empty
// refused).
std::optional<double> parse_double(Bytes text);
// The same for INCRBYFLOAT's long double.
std::optional<long double> parse_long_double(Bytes text);

constexpr size_t kIntTextMax = 20;  // "-9223372036854775808"
// Writes the decimal text without a terminating zero; returns its length.
size_t format_int(int64_t value, char* out);
size_t format_uint(uint64_t value, char* out);
std::string to_text(int64_t value);
// 17 significant digits as Redis's INCRBYFLOAT writes them: fixed notation, trailing zeros cut.
std::string format_long_double(long double value);
// Room for "-1.7976931348623157e+308" and "-9007199254740993000000".
constexpr size_t kDoubleTextMax = 32;
// The shortest text that reads back equal, as Redis 7.2 replies doubles: "inf", "-inf", "nan",
// "-0", integers up to 2^62 in full. Writes no terminating zero; returns the length, at most
// kDoubleTextMax.
size_t format_double(double value, char* out);
std::string format_double(double value);
// Like format_double(), but large integers are not written in full (1e+8). DEBUG DIGEST sees scores
// like this.
size_t format_decimal(double value, char* out);
// "100", "64kb", "2gb", "1g" (k = 1000, kb = 1024, as redis.conf); no digits are 0, as there,
// and what is too large is UINT64_MAX. nullopt when malformed or negative.
std::optional<uint64_t> parse_memory(Bytes text);

// For figures. The ratio is 0 when there is nothing to compare with.
inline double ratio(uint64_t a, uint64_t b) {
  return b == 0 ? 0 : static_cast<double>(a) / static_cast<double>(b);
}
inline uint64_t beyond(uint64_t a, uint64_t b) { return a > b ? a - b : 0; }

}  // namespace cobnut
