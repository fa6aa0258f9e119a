#include "store_protocol/cell_equality.h"

#include <simdjson.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "base/numbers.h"

namespace cobnut {
namespace {

constexpr int kCellDepthMax = 512;  // deeper documents are compared as bytes
constexpr size_t kCellExponentDigitsMax = 9;

Bytes take_cell_digits(Bytes& rest) {
  const Bytes digits = rest.substr(0, rest.find_first_not_of("0123456789"));
  rest.remove_prefix(digits.size());
  return digits;
}

bool take_one_of(Bytes& rest, Bytes characters) {
  if (rest.empty() || characters.find(rest[0]) == Bytes::npos) return false;
  rest.remove_prefix(1);
  return true;
}

// One spelling for each number: its sign, its digits without outer zeros, and an exponent.
std::optional<std::string> canonical_decimal(Bytes rest) {
  const bool is_negative = rest.starts_with('-');
  take_one_of(rest, "+-");
  const Bytes whole = take_cell_digits(rest);
  const Bytes fraction = take_one_of(rest, ".") ? take_cell_digits(rest) : Bytes();
  int64_t exponent = 0;
  if (take_one_of(rest, "eE")) {
    const int sign = rest.starts_with('-') ? -1 : 1;
    take_one_of(rest, "+-");
    const Bytes power = take_cell_digits(rest);
    if (power.empty() || power.size() > kCellExponentDigitsMax) return std::nullopt;
    for (const char digit : power) exponent = 10 * exponent + int64_t{sign} * (digit - '0');
  }
  if (!rest.empty() || (whole.empty() && fraction.empty())) return std::nullopt;
  const std::string digits = std::string(whole).append(fraction);
  const size_t first = digits.find_first_not_of('0'), end = digits.find_last_not_of('0') + 1;
  if (first == Bytes::npos) return "0";
  exponent += std::ssize(whole) - static_cast<int64_t>(end);
  return (is_negative ? "-" : "") + digits.substr(first, end - first) + "e" + to_text(exponent);
}

std::string counted_text(Bytes text) {
  return "\"" + to_text(text.size()).append(":").append(text);
}

bool append_canonical(simdjson::ondemand::value value, int depth, std::string& out);

bool append_canonical_array(simdjson::ondemand::value value, int depth, std::string& out) {
  simdjson::ondemand::array array;
  if (value.get_array().get(array)) return false;
  for (auto each : array) {
    simdjson::ondemand::value element;
    if (each.get(element) || !append_canonical(element, depth + 1, out)) return false;
  }
  return true;
}

// The last of several members with one name counts.
bool append_canonical_object(simdjson::ondemand::value value, int depth, std::string& out) {
  simdjson::ondemand::object object;
  if (value.get_object().get(object)) return false;
  std::map<Bytes, std::string> members;
  for (auto each : object) {
    Bytes name;
    simdjson::ondemand::value member;
    if (each.unescaped_key().get(name) || each.value().get(member)) return false;
    std::string& text = members[name];
    text.clear();  // the last member of a name counts
    if (!append_canonical(member, depth + 1, text)) return false;
  }
  for (const auto& [name, member] : members) out.append(counted_text(name)).append(member);
  return true;
}

bool append_canonical_scalar(simdjson::ondemand::value value, std::string& out) {
  Bytes token = value.raw_json_token(), text;
  token = token.substr(0, token.find_first_of(" \t\r\n"));
  if (token.starts_with('"')) {
    if (value.get_string().get(text)) return false;
    out += counted_text(text);
  } else if (token == "true" || token == "false" || token == "null") {
    out += token;
  } else {
    const std::optional<std::string> number = canonical_decimal(token);
    if (!number) return false;
    out += *number;
  }
  return true;
}

bool append_canonical(simdjson::ondemand::value value, int depth, std::string& out) {
  using Type = simdjson::ondemand::json_type;
  Type type{};
  if (depth > kCellDepthMax || value.type().get(type)) return false;
  out += type == Type::array ? '[' : type == Type::object ? '{' : '(';
  const bool is_valid = type == Type::array    ? append_canonical_array(value, depth, out)
                        : type == Type::object ? append_canonical_object(value, depth, out)
                                               : append_canonical_scalar(value, out);
  out += ')';
  return is_valid;
}

// The brackets spare a scalar the parser's special rules for the root.
std::optional<std::string> canonical_json(Bytes text) {
  const simdjson::padded_string padded("[" + std::string(text) + "]");
  simdjson::ondemand::parser parser;
  simdjson::ondemand::document document;
  simdjson::ondemand::array root;
  if (parser.iterate(padded).get(document) || document.get_array().get(root)) return std::nullopt;
  std::string out;
  for (auto each : root) {
    simdjson::ondemand::value value;
    if (!out.empty() || each.get(value) || !append_canonical(value, 0, out)) return std::nullopt;
  }
  const bool has_ended = document.current_location().error() == simdjson::OUT_OF_BOUNDS;
  return has_ended && !out.empty() ? std::optional(out) : std::nullopt;
}

}  // namespace

bool is_same_cell(Bytes a, Bytes b) {
  if (a == b) return true;
  const auto number = canonical_decimal(a), other_number = canonical_decimal(b);
  if (number && other_number) return number == other_number;
  const std::optional<std::string> document = canonical_json(a);
  return document && document == canonical_json(b);
}

}  // namespace cobnut
