// The functions of strings. They count in bytes, and know the case of ASCII letters only.
#include <algorithm>
#include <bitset>
#include <cmath>
#include <cstring>

#include "base/text.h"
#include "search/expression/functions.h"

namespace cobnut::search::expressions {
namespace {

constexpr size_t kStringBytesMax = 8 << 20;

bool may_make(const BuiltinCall& call, size_t bytes) {
  if (bytes > kStringBytesMax) call.fail("ERR an expression makes a string of more than 8 MiB");
  return call.budget.ok();
}

template <std::string (*convert)(Bytes)>
Value change_case(const BuiltinCall& call) {
  if (!call[0].is_string() || !may_make(call, call[0].string().size())) return Value::null();
  return call.copy(convert(call[0].string()));
}

Value string_length(const BuiltinCall& call) {
  return Value(static_cast<double>(call[0].string().size()));
}

Value starts_with(const BuiltinCall& call) {
  return Value::boolean(call[0].string().starts_with(call[1].string()));
}

// Occurrences may overlap. memmem() finds the next one in linear time, unlike find().
Value contains(const BuiltinCall& call) {
  Bytes text = call[0].string();
  const Bytes part = call[1].string();
  if (part.empty()) return Value(text.size() + 1.0);
  double count = 0;
  while (!text.empty() && call.budget.step(2 + part.size() / 4)) {
    const void* const found = memmem(text.data(), text.size(), part.data(), part.size());
    if (found == nullptr) break;
    text.remove_prefix(static_cast<const char*>(found) - text.data() + 1);
    ++count;
  }
  return Value(count);
}

// A negative count leaves out that many bytes at the end. Redis does so, against its manual.
Value substring(const BuiltinCall& call) {
  const Bytes text = call[0].string();
  double offset = std::trunc(call[1].number()), count = std::trunc(call[2].number());
  if (offset < 0) offset += text.size();
  const double rest = text.size() - offset;
  if (count < 0) count += rest;
  if (offset >= 0 && rest > 0 && count > 0)
    return Value(text.substr(offset, std::min(count, rest)));
  return Value("");
}

void append_value(const BuiltinCall& call, std::string& out, Value value) {
  if (value.is_nothing()) {
    out += "(null)";
  } else if (value.is_number()) {
    out += NumberText(value).bytes();
  } else if (value.is_string()) {
    if (may_make(call, out.size() + value.string().size())) out += value.string();
  } else {
    for (const Value& element : value.list()) {
      if (!call.budget.step(4) || !may_make(call, out.size())) return;
      if (&element != value.list().data()) out += ',';
      append_value(call, out, element);
    }
  }
}

Value to_str(const BuiltinCall& call) {
  std::string out;
  append_value(call, out, call[0]);
  return call.copy(out);
}

Value format(const BuiltinCall& call) {
  const Bytes pattern = call[0].string();
  std::string out;
  size_t next = 1;
  for (size_t i = 0; i < pattern.size() && call.budget.step() && may_make(call, out.size()); ++i) {
    if (pattern[i] != '%' || pattern.substr(++i, 1) == "%") {
      out += pattern[i];
      continue;
    }
    if (pattern.substr(i, 1) != "s") return call.fail("Unknown format specifier passed");
    if (next == call.arguments.size()) return call.fail("Not enough arguments for format");
    append_value(call, out, call[next++]);
  }
  return call.copy(out);
}

std::bitset<256> byte_set(Bytes bytes) {
  std::bitset<256> set;
  for (const uint8_t byte : bytes) set[byte] = true;
  return set;
}

// Stores as many of the pieces as `list` has room for, and counts all. No piece is empty.
size_t split_into(const BuiltinCall& call, std::span<Value> list) {
  const Bytes text = call[0].string();
  const auto separators = byte_set(call.string_or(1, ","));
  const auto stripped = byte_set(call.string_or(2, " "));
  size_t count = 0, begin = 0, end = 0;
  for (size_t i = 0; i <= text.size() && call.budget.step(); ++i) {
    if (i == text.size() || separators[static_cast<uint8_t>(text[i])]) {
      if (begin == end) continue;
      if (count < list.size()) list[count] = Value(text.substr(begin, end - begin));
      ++count;
      begin = end;
    } else if (!stripped[static_cast<uint8_t>(text[i])]) {
      if (begin == end) begin = i;
      end = i + 1;
    }
  }
  return count;
}

Value split(const BuiltinCall& call) {
  const std::span<Value> list = call.pool.make_list(split_into(call, {}), call.budget);
  split_into(call, list);
  return Value(list);
}

constexpr Builtin kStringFunctions[] = {
    {"lower", 1, 1, "", change_case<to_lower>},
    {"upper", 1, 1, "", change_case<to_upper>},
    {"strlen", 1, 1, "s", string_length},
    {"startswith", 2, 2, "ss", starts_with},
    {"contains", 2, 2, "ss", contains},
    {"substr", 3, 3, "snn", substring},
    {"to_str", 1, 1, "", to_str},
    {"format", 1, SIZE_MAX, "s", format},
    {"split", 1, 3, "sss", split},
};

}  // namespace

std::span<const Builtin> string_functions() { return kStringFunctions; }

}  // namespace cobnut::search::expressions
