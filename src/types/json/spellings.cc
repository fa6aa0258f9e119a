#include "types/json/spellings.h"

#include <algorithm>
#include <unordered_map>

#include "base/hash.h"
#include "types/json/pack.h"
#include "types/json/print.h"

namespace cobnut::json {
namespace {

// Calls f(Bytes) for each string, number, colon and brace.
template <typename F>
void for_each_spelled_token(Bytes text, F f) {
  for (size_t at = 0, end = 1; at < text.size(); at = end++) {
    const char first = text[at];
    if (first == '"') {
      while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2 : 1;
      end++;
    } else if (first == '-' || (first >= '0' && first <= '9')) {
      end = std::min(text.find_first_not_of("0123456789.eE+-", at), text.size());
    } else if (first != ':' && first != '{' && first != '}') {
      continue;
    }
    f(text.substr(at, end - at));
  }
}

bool spells_number(Bytes token) { return token[0] == '-' || (token[0] >= '0' && token[0] <= '9'); }

std::string reprinted(Bytes scalar) {
  Buffer packed;
  return pack(scalar, {}, packed).ok() ? text_of(Node(packed.data())) : std::string(scalar);
}

// Most numbers need not be packed to tell.
bool keeps_spelling(Bytes number) {
  constexpr size_t kExactDigits = 15;  // decimal digits that a double always preserves
  const bool is_plain = number.size() <= kExactDigits && number != "-0" &&
                        number.find_first_of("eE") == Bytes::npos &&
                        number.find(".0000") == Bytes::npos &&
                        (number.back() != '0' || number.find('.') == Bytes::npos);
  return is_plain || reprinted(number) == number;
}

// A number and its nearest double are equal if these are.
std::string significant_digits_in(Bytes number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase_if(digits, [](char each) { return each == '-' || each == '.'; });
  digits.erase(0, digits.find_first_not_of('0'));
  return digits.erase(digits.find_last_not_of('0') + 1);
}

// Calls f(uint64_t place, Bytes number, Bytes printed). Equal numbers under equal names are counted
// in their order. Indexes play no part, since elements move.
template <typename F>
void for_each_placed_number(Bytes text, F f) {
  const auto below = [](uint64_t location, Bytes name) {
    return location * 31 + KeyedHash()(name);
  };
  std::vector<uint64_t> locations = {0};  // the root, and the current member of each open object
  std::unordered_map<uint64_t, uint64_t> seen;
  Bytes name;
  for_each_spelled_token(text, [&](Bytes token) {
    if (spells_number(token)) {
      const std::string printed = keeps_spelling(token) ? std::string(token) : reprinted(token);
      const uint64_t location = below(locations.back(), printed);
      f(location + seen[location]++, token, printed);
    } else if (token == "{") {
      locations.push_back(0);
    } else if (token == "}" && locations.size() > 1) {
      locations.pop_back();
    } else if (token == ":" && locations.size() > 1) {
      const uint64_t object = locations[locations.size() - 2];
      const bool has_escapes = name.find('\\') != Bytes::npos;
      locations.back() = has_escapes ? below(object, reprinted(name)) : below(object, name);
    } else {
      name = token;
    }
  });
}

}  // namespace

Spellings::Spellings(Bytes text) {
  bool has_some = false;
  for_each_spelled_token(text, [&](Bytes token) {
    has_some = has_some || (spells_number(token) && !keeps_spelling(token));
  });
  if (!has_some) return;
  for_each_placed_number(text, [&](uint64_t location, Bytes number, Bytes printed) {
    if (number == printed) return;
    numbers_.emplace_back(location, number);
    are_exact_ &= significant_digits_in(number) == significant_digits_in(printed);
  });
  std::ranges::sort(numbers_);
  numbers_.shrink_to_fit();
}

std::string Spellings::restore(Bytes printed) const {
  std::string text;
  const char* copied = printed.begin();
  for_each_placed_number(printed, [&](uint64_t location, Bytes number, Bytes) {
    const auto old = std::ranges::lower_bound(numbers_, location, {}, &Number::first);
    if (old == numbers_.end() || old->first != location) return;
    text.append(copied, number.begin()).append(old->second);
    copied = number.end();
  });
  text.append(copied, printed.end());
  return text;
}

size_t Spellings::bytes() const {
  size_t bytes = 0;
  for (const Number& number : numbers_) bytes += sizeof number + number.second.size();
  return bytes;
}

}  // namespace cobnut::json
