#include "commands/string/comparison.h"

#include "base/text.h"
#include "base/xxh3.h"
#include "command_api/arguments.h"

namespace cobnut {
namespace {

constexpr size_t kDigestDigits = 2 * sizeof(XXH64_canonical_t);

}  // namespace

std::string string_digest(Bytes text) {
  XXH64_canonical_t big_endian;
  XXH64_canonicalFromHash(&big_endian, XXH3_64bits(text.data(), text.size()));
  return hex_digits(big_endian.digest);
}

std::optional<Comparison> Comparison::parse(Bytes option, Bytes operand) {
  const auto is = [&](Bytes name) { return equal_ignore_case(option, name); };
  const bool wants_equal = is("ifeq") || is("ifdeq");
  if (!wants_equal && !is("ifne") && !is("ifdne")) return std::nullopt;
  return Comparison{
      .wants_equal = wants_equal, .of_digest = is("ifdeq") || is("ifdne"), .operand = operand};
}

std::optional<bool> Comparison::holds(Context& cx, Found found) const {
  if (!found) return !wants_equal;
  if (!string_or_absent(cx, found)) return std::nullopt;
  // Redis checks only the length of a digest, and only if the key exists.
  if (of_digest && operand.size() != kDigestDigits) return nothing(cx, err::kDigestLength);
  TextBuffer buffer;
  const Bytes text = found->text(buffer);
  const bool is_equal =
      of_digest ? equal_ignore_case(operand, string_digest(text)) : operand == text;
  return is_equal == wants_equal;
}

}  // namespace cobnut
