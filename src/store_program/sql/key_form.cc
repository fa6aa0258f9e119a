#include "store_program/sql/key_form.h"

#include <algorithm>
#include <ctime>

#include "base/format.h"
#include "base/numbers.h"

namespace cobnut::store_program {
namespace {

constexpr Bytes kDecimalDigits = "0123456789";
constexpr size_t kDigitsOfDouble = 15;
constexpr Bytes kExampleOfKind[] = {
    "", "12.5", "2030-01-31", "23:59:00", "2030-01-31 23:59:00", "2030-01-31 23:59:00"};

// Removes the digits that begin `text`, and returns them.
Bytes take_leading_digits(Bytes& text) {
  const Bytes digits = text.substr(0, text.find_first_not_of(kDecimalDigits));
  text.remove_prefix(digits.size());
  return digits;
}

// Removes a number, and the character before it. It is 0 if there is none.
int take_time_field(Bytes& text) {
  text.remove_prefix(text.empty() ? 0 : 1);
  int number = 0;
  for (const char c : take_leading_digits(text).substr(0, 5)) number = 10 * number + (c - '0');
  return number;
}

// Reads `2030-01-31 23:59:00.5+05:30`, whose fraction and zone are optional. A day or an hour that
// does not exist becomes another one.
std::string date_time_in_utc(Bytes printed) {
  const std::string text = " " + std::string(printed);
  Bytes rest = text;
  tm time{};
  for (int* field :
       {&time.tm_year, &time.tm_mon, &time.tm_mday, &time.tm_hour, &time.tm_min, &time.tm_sec})
    *field = take_time_field(rest);
  if (printed.ends_with(" BC")) time.tm_year = 1 - time.tm_year;
  time.tm_year -= 1900;
  time.tm_mon -= 1;
  const Bytes fraction = rest.substr(0, rest.find_first_of("+-"));
  rest.remove_prefix(fraction.size());
  const int sign = rest.starts_with('-') ? -1 : 1;
  for (int* field : {&time.tm_hour, &time.tm_min, &time.tm_sec})
    *field -= sign * take_time_field(rest);
  timegm(&time);
  return formatted("{:04}-{:02}-{:02} {:02}:{:02}:{:02}{}", time.tm_year + 1900, time.tm_mon + 1,
                   time.tm_mday, time.tm_hour, time.tm_min, time.tm_sec, fraction);
}

bool decimal_fits(const KeyForm& form, Bytes key, Bytes whole) {
  if (key == "-0") return false;
  const Bytes size = key.substr(key.starts_with('-'));
  whole.remove_prefix(key.starts_with('-'));
  if (whole.empty() || whole.find_first_not_of(kDecimalDigits) != Bytes::npos) return false;
  if (!form.is_sqlite) return whole == "0" || whole.size() <= form.digits;
  if (size == whole) return parse_int(key).has_value();
  return size.size() <= kDigitsOfDouble + 1 && !size.starts_with("0.0000");  // prints as 1.0e-05
}

}  // namespace

std::string KeyForm::key_of(Bytes printed) const {
  std::string key(printed);
  if (kind == kNone || (is_sqlite && kind != kDecimal)) return key;
  if (kind == kZonedDateTime && key.find(':') != Bytes::npos) key = date_time_in_utc(key);
  if (key.find('.') != Bytes::npos) key.resize(key.find_last_not_of('0') + 1);
  if (key.ends_with('.')) key.pop_back();
  const size_t first = key.starts_with('-');
  while (kind == kDecimal && key.size() > first + 1 && key[first] == '0' && key[first + 1] != '.')
    key.erase(first, 1);
  return key;
}

bool KeyForm::fits(Bytes key) const {
  const Bytes whole = key.substr(0, key.find('.'));
  if (whole != key) {
    Bytes rest = key.substr(whole.size() + 1);
    const size_t decimals = take_leading_digits(rest).size();
    if (kind == kDate || decimals == 0 || decimals > scale || !rest.empty()) return false;
  }
  if (key_of(key) != key) return false;
  if (kind == kDecimal) return decimal_fits(*this, key, whole);
  if (whole.size() != kExampleOfKind[kind].size() || whole.starts_with("0000")) return false;
  std::string full(whole);
  if (kind == kDate) full += " 00:00:00";
  if (kind == kTime) full.insert(0, "2000-01-01 ");
  if (is_sqlite) std::ranges::replace(full, 'T', ' ');
  return date_time_in_utc(full) == full;
}

bool KeyForm::fits_keys_after(Bytes prefix) const {
  return prefix.find_first_not_of(kind == kDecimal ? "0123456789-." : "0123456789-.: ") ==
         Bytes::npos;
}

std::string KeyForm::fitting_keys() const {
  std::string text = "values like " + std::string(kExampleOfKind[kind]);
  if (kind == kZonedDateTime) text += " in UTC";
  if (kind == kDate || (is_sqlite && kind != kDecimal)) return text;
  if (scale != SIZE_MAX) text += formatted(", with at most {} decimals", scale);
  return scale == 0 ? text : text + ", whose fraction does not end in 0";
}

}  // namespace cobnut::store_program
