// Decimal conversion by hand, two digits a step; floating point by the rules of the C library,
// which are Redis's.
#include "base/numbers.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <limits>

#include "base/quoting.h"

namespace cobnut {
namespace {

constexpr char kDigitPairs[] =
    "0001020304050607080910111213141516171819202122232425262728293031323334353637383940414243444546"
    "474849"
    "5051525354555657585960616263646566676869707172737475767778798081828384858687888990919293949596"
    "979899";

constexpr size_t kFloatTextMax =
    5 * 1024;  // bytes; Redis's MAX_LONG_DOUBLE_CHARS: %.17Lf of LDBL_MAX fits

int count_digits(uint64_t value) {
  int digits = 1;
  for (; value >= 10000; value /= 10000) digits += 4;
  if (value >= 1000) return digits + 3;
  if (value >= 100) return digits + 2;
  return value >= 10 ? digits + 1 : digits;
}

// The digits of a number with at most 20 of them; no sign, no leading zero except in "0" itself.
std::optional<uint64_t> parse_digits(Bytes text) {
  if (text.empty() || text.size() > 20) return std::nullopt;
  if (text[0] == '0') return text.size() == 1 ? std::optional<uint64_t>(0) : std::nullopt;
  uint64_t value = 0;
  for (char c : text) {
    const unsigned digit = static_cast<unsigned char>(c) - unsigned{'0'};
    if (digit > 9) return std::nullopt;
    if (__builtin_mul_overflow(value, uint64_t{10}, &value)) return std::nullopt;
    if (__builtin_add_overflow(value, uint64_t{digit}, &value)) return std::nullopt;
  }
  return value;
}

// strtod and strtold under Redis's conditions: the whole text, no leading space, out of range
// refused, nan refused.
template <typename Float, Float (*convert)(const char*, char**)>
std::optional<Float> parse_float(Bytes text) {
  if (text.empty() || text.size() >= kFloatTextMax || is_space(text[0])) return std::nullopt;
  char buffer[kFloatTextMax];
  std::memcpy(buffer, text.data(), text.size());
  buffer[text.size()] = '\0';
  char* end = nullptr;
  errno = 0;
  const Float value = convert(buffer, &end);
  if (static_cast<size_t>(end - buffer) != text.size()) return std::nullopt;
  if (errno == ERANGE && (std::isinf(value) || value == 0)) return std::nullopt;
  if (std::isnan(value)) return std::nullopt;
  return value;
}

// Reads a text like "-12.5" of up to 19 digits, and nothing else. Its digits and its power of ten
// are exact in a long double, so their quotient is rounded as strtold() would round it.
std::optional<long double> parse_short_decimal(Bytes text) {
  static_assert(std::numeric_limits<long double>::digits >= 64);
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  uint64_t digits = 0, divisor = 1;
  int count = 0;
  bool after_point = false;
  for (const char c : text) {
    if (c == '.' && !after_point) {
      after_point = true;
      continue;
    }
    if (c < '0' || c > '9' || ++count > 19) return std::nullopt;
    digits = digits * 10 + static_cast<uint64_t>(c - '0');
    if (after_point) divisor *= 10;
  }
  if (count == 0) return std::nullopt;
  const long double value = static_cast<long double>(digits) / static_cast<long double>(divisor);
  return negative ? -value : value;
}

// Writes what "%.17Lf" does into kFloatTextMax bytes, and returns the length. Numbers of ordinary
// size with a mantissa of up to 64 bits are converted exactly in 128-bit integers.
size_t format_17_decimals(long double value, char* out) {
  using Wide = unsigned __int128;
  constexpr uint64_t kScale = 100'000'000'000'000'000;  // 10^17
  int exponent = 0;
  const long double mantissa = std::frexp(std::fabs(value), &exponent) * 0x1p64L;
  if (!std::isfinite(value) || std::abs(exponent) >= 64 ||
      static_cast<long double>(static_cast<uint64_t>(mantissa)) != mantissa)
    return static_cast<size_t>(std::snprintf(out, kFloatTextMax, "%.17Lf", value));
  const int shift = 64 - exponent;
  const Wide exact = Wide{static_cast<uint64_t>(mantissa)} * kScale;
  const Wide half = Wide{1} << (shift - 1);
  const Wide rounded = (exact + half - 1 + (exact >> shift & 1)) >> shift;  // a tie goes to even
  char* point = out;
  if (std::signbit(value)) *point++ = '-';
  point += format_uint(static_cast<uint64_t>(rounded / kScale), point);
  // A leading 1 keeps the zeros of the fraction, and the point then takes its place.
  const char* const end =
      point + format_uint(kScale + static_cast<uint64_t>(rounded % kScale), point);
  *point = '.';
  return static_cast<size_t>(end - out);
}

// The digits that a number is written with, and the power of ten that the first of them stands for.
struct Decimal {
  char digits[17];
  int count = 0;
  int exponent = 0;
};

// REQUIRES: finite, not negative.
Decimal shortest_decimal(double value) {
  char text[kDoubleTextMax];
  const char* const end =
      std::to_chars(text, text + sizeof text, value, std::chars_format::scientific).ptr;
  Decimal decimal;
  const char* at = text;
  for (; *at != 'e'; at++) {
    if (*at != '.') decimal.digits[decimal.count++] = *at;
  }
  at++;
  std::from_chars(*at == '+' ? at + 1 : at, end, decimal.exponent);
  return decimal;
}

// Redis's choice between the three notations: 12000, 0.00012 or 1.2e+20. Returns the end.
char* write_decimal(const Decimal& decimal, char* to) {
  const char* const digits = decimal.digits;
  const int whole = decimal.exponent + 1;   // digits before the point
  const int zeros = whole - decimal.count;  // after the digits; negative: there is a fraction
  const int size = std::abs(decimal.exponent);
  if (zeros >= 0 && size < decimal.count + 7)
    return std::fill_n(std::copy_n(digits, decimal.count, to), zeros, '0');
  if (zeros < 0 && (zeros > -7 || size < 4)) {
    if (whole <= 0) {
      to = std::fill_n(std::copy_n("0.", 2, to), -whole, '0');
      return std::copy_n(digits, decimal.count, to);
    }
    to = std::copy_n(digits, whole, to);
    *to++ = '.';
    return std::copy_n(digits + whole, -zeros, to);
  }
  *to++ = digits[0];
  if (decimal.count > 1) {
    *to++ = '.';
    to = std::copy_n(digits + 1, decimal.count - 1, to);
  }
  *to++ = 'e';
  *to++ = decimal.exponent < 0 ? '-' : '+';
  return to + format_uint(static_cast<uint64_t>(size), to);
}

}  // namespace

std::optional<int64_t> parse_int(Bytes text) {
  const bool negative = !text.empty() && text[0] == '-';
  const std::optional<uint64_t> digits = parse_digits(negative ? text.substr(1) : text);
  if (!digits) return std::nullopt;
  if (!negative) {
    if (*digits > uint64_t{INT64_MAX}) return std::nullopt;
    return static_cast<int64_t>(*digits);
  }
  if (*digits == 0 || *digits > uint64_t{INT64_MAX} + 1) return std::nullopt;
  return static_cast<int64_t>(0 - *digits);
}

std::optional<uint64_t> parse_uint(Bytes text) { return parse_digits(text); }

std::optional<double> parse_double(Bytes text) {
  // What from_chars() takes whole and finite, strtod() reads the same, a few times slower.
  double value;
  const std::from_chars_result end = std::from_chars(text.data(), text.data() + text.size(), value);
  if (end.ec == std::errc() && end.ptr == text.data() + text.size() && std::isfinite(value))
    return value;
  return parse_float<double, std::strtod>(text);
}

std::optional<long double> parse_long_double(Bytes text) {
  if (const std::optional<long double> value = parse_short_decimal(text)) return value;
  return parse_float<long double, std::strtold>(text);
}

size_t format_uint(uint64_t value, char* out) {
  const int length = count_digits(value);
  char* at = out + length;
  while (value >= 100) {
    at -= 2;
    std::memcpy(at, kDigitPairs + (value % 100) * 2, 2);
    value /= 100;
  }
  if (value >= 10) {
    std::memcpy(at - 2, kDigitPairs + value * 2, 2);
  } else {
    at[-1] = static_cast<char>('0' + value);
  }
  return static_cast<size_t>(length);
}

size_t format_int(int64_t value, char* out) {
  if (value >= 0) return format_uint(static_cast<uint64_t>(value), out);
  *out = '-';
  return 1 + format_uint(0 - static_cast<uint64_t>(value), out + 1);
}

std::string to_text(int64_t value) {
  char buffer[kIntTextMax];
  return std::string(buffer, format_int(value, buffer));
}

std::string format_long_double(long double value) {
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  char buffer[kFloatTextMax];
  Bytes text(buffer, format_17_decimals(value, buffer));
  if (text.find('.') != Bytes::npos) {
    text = text.substr(0, text.find_last_not_of('0') + 1);
    if (text.back() == '.') text.remove_suffix(1);
  }
  return text == "-0" ? "0" : std::string(text);
}

size_t format_decimal(double value, char* out) {
  char* to = out;
  if (std::isnan(value)) return static_cast<size_t>(std::copy_n("nan", 3, to) - out);
  if (std::signbit(value)) *to++ = '-';
  if (std::isinf(value)) {
    to = std::copy_n("inf", 3, to);
  } else {
    to = write_decimal(shortest_decimal(std::fabs(value)), to);
  }
  return static_cast<size_t>(to - out);
}

size_t format_double(double value, char* out) {
  constexpr double kIntegersMax = 4611686018427387904.0;  // 2^62, as Redis
  if (std::fabs(value) < kIntegersMax && !(value == 0 && std::signbit(value))) {
    const auto integer = static_cast<int64_t>(value);
    if (static_cast<double>(integer) == value) return format_int(integer, out);
  }
  return format_decimal(value, out);
}

std::string format_double(double value) {
  char text[kDoubleTextMax];
  return std::string(text, format_double(value, text));
}

std::optional<uint64_t> parse_memory(Bytes text) {
  size_t digits = 0;
  uint64_t value = 0;
  bool too_large = false;
  for (; digits < text.size() && text[digits] >= '0' && text[digits] <= '9'; ++digits) {
    if (__builtin_mul_overflow(value, uint64_t{10}, &value) ||
        __builtin_add_overflow(value, static_cast<uint64_t>(text[digits] - '0'), &value)) {
      too_large = true;
    }
  }
  struct Unit {
    Bytes name;
    uint64_t bytes;
  };
  constexpr Unit kUnits[] = {{"", 1},        {"b", 1},        {"k", 1000},       {"kb", 1 << 10},
                             {"m", 1000000}, {"mb", 1 << 20}, {"g", 1000000000}, {"gb", 1 << 30}};
  const Bytes suffix = text.substr(digits);
  for (const Unit& unit : kUnits) {
    if (unit.name.size() != suffix.size()) continue;
    bool same = true;
    for (size_t i = 0; i < suffix.size(); ++i) same = same && (suffix[i] | 0x20) == unit.name[i];
    if (!same) continue;
    if (__builtin_mul_overflow(value, unit.bytes, &value) || too_large) return UINT64_MAX;
    return value;
  }
  return std::nullopt;
}

}  // namespace cobnut
