#include "base/decimal.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/assert.h"

namespace cobnut {
namespace {

struct ExactDecimal {
  bool is_negative = false;
  std::string digits;  // at least scale + 1 of them
  size_t scale = 0;    // how many of them stand after the point
};

// Removes a sign from the front of the text. Returns true if it was a minus.
bool take_decimal_sign(Bytes& text) {
  const bool is_minus = text.starts_with('-');
  if (is_minus || text.starts_with('+')) text.remove_prefix(1);
  return is_minus;
}

std::optional<int64_t> parse_decimal_exponent(Bytes text) {
  const bool is_negative = take_decimal_sign(text);
  uint16_t size = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return is_negative ? -int64_t{size} : int64_t{size};
}

std::optional<ExactDecimal> parse_exact_decimal(Bytes text) {
  if (text.size() > 4 * size_t{kDecimalDigitsMax}) return std::nullopt;
  const bool is_negative = take_decimal_sign(text);
  const size_t e = text.find_first_of("eE");
  const std::optional<int64_t> exponent =
      e == Bytes::npos ? 0 : parse_decimal_exponent(text.substr(e + 1));
  std::string digits(text.substr(0, e));
  const size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  if (!exponent || digits.empty() || digits.find_first_not_of("0123456789") != Bytes::npos)
    return std::nullopt;
  const int64_t before = static_cast<int64_t>(point) + *exponent;
  const int64_t after = std::ssize(digits) - before;
  if (std::max(before, after) > kDecimalDigitsMax) return std::nullopt;
  if (after < 0) digits.append(static_cast<size_t>(-after), '0');
  if (before < 1) digits.insert(0, static_cast<size_t>(1 - before), '0');
  return ExactDecimal{is_negative, std::move(digits),
                      static_cast<size_t>(std::max<int64_t>(after, 0))};
}

ExactDecimal exact_sum(ExactDecimal a, ExactDecimal b) {
  const size_t scale = std::max(a.scale, b.scale);
  // One more digit takes the carry.
  const size_t size = std::max(a.digits.size() - a.scale, b.digits.size() - b.scale) + scale + 1;
  for (ExactDecimal* each : {&a, &b}) {
    each->digits.append(scale - each->scale, '0');
    each->digits.insert(0, size - each->digits.size(), '0');
    each->scale = scale;
  }
  if (a.digits < b.digits) std::swap(a, b);
  const int sign = a.is_negative == b.is_negative ? 1 : -1;
  int carry = 0;
  for (size_t i = size; i-- > 0;) {
    const int digit = (a.digits[i] - '0') + sign * (b.digits[i] - '0') + carry;
    carry = digit < 0 ? -1 : digit / 10;
    a.digits[i] = static_cast<char>('0' + digit - 10 * carry);
  }
  ASSERT(carry == 0);
  return a;
}

ExactDecimal rounded_to_scale(ExactDecimal number, size_t scale) {
  if (number.scale <= scale) return number;
  ExactDecimal half{number.is_negative, std::string(scale + 1, '0') + '5', scale + 1};
  number = exact_sum(std::move(number), std::move(half));
  number.digits.resize(number.digits.size() - (number.scale - scale));
  number.scale = scale;
  return number;
}

std::string text_of_decimal(const ExactDecimal& number) {
  const size_t first = number.digits.find_first_not_of('0');
  if (first == Bytes::npos) return "0";
  const size_t point = number.digits.size() - number.scale;
  const size_t begin = std::min(first, point - 1), end = number.digits.find_last_not_of('0') + 1;
  std::string text = number.is_negative ? "-" : "";
  text.append(number.digits, begin, point - begin);
  if (end > point) text.append(".").append(number.digits, point, end - point);
  return text;
}

}  // namespace

std::optional<std::string> add_decimals(Bytes a, Bytes b, int scale) {
  const std::optional<ExactDecimal> left = parse_exact_decimal(a), right = parse_exact_decimal(b);
  if (!left || !right) return std::nullopt;
  const ExactDecimal sum = exact_sum(*left, *right);
  return text_of_decimal(scale < 0 ? sum : rounded_to_scale(sum, static_cast<size_t>(scale)));
}

std::optional<std::string> subtract_decimals(Bytes a, Bytes b) {
  std::optional<ExactDecimal> left = parse_exact_decimal(a), right = parse_exact_decimal(b);
  if (!left || !right) return std::nullopt;
  right->is_negative = !right->is_negative;
  return text_of_decimal(exact_sum(*left, *right));
}

}  // namespace cobnut
