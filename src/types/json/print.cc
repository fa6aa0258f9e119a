#include "types/json/print.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "base/assert.h"
#include "base/simd.h"

namespace cobnut::json {
namespace {

// The functions put_X() write without a check, and return where their text ends. They may write so
// many bytes beyond that.
constexpr size_t kOverrun = sizeof(SharedName);
static_assert(kTextPerPackedByte * kPackedBytesMax + kOverrun < Buffer::kSpareBytes);

// ---- numbers

int digits_in(uint64_t value) {
  const auto least = static_cast<int>(std::bit_width(value | 1)) * 1233 >> 12;  // log10(2)
  return least + ((value | 1) >= kPowersOfTen[least]);
}

// Halves the number thrice, and divides all parts at once by a multiplication.
[[gnu::always_inline]] inline char* put_up_to_8(char* to, uint64_t value, int count) {
  const uint64_t fours = value / 10'000 | value % 10'000 << 32;
  const uint64_t hundreds = (fours * 10'486 >> 20) & 0x7f'0000'007f;
  const uint64_t twos = hundreds | (fours - 100 * hundreds) << 16;
  const uint64_t tens = (twos * 103 >> 10) & 0x000f'000f'000f'000f;
  const uint64_t text = (tens | (twos - 10 * tens) << 8 | 0x3030'3030'3030'3030) >> 8 * (8 - count);
  memcpy(to, &text, sizeof text);
  return to + count;
}

// With zeros in front, if the number has fewer.
[[gnu::always_inline]] inline char* put_digits(char* to, uint64_t value, int count) {
  constexpr uint64_t kEight = kPowersOfTen[8];
  if (count <= 8) return put_up_to_8(to, value, count);
  if (count > 16) to = put_up_to_8(to, value / kEight / kEight, count - 16);
  to = put_up_to_8(to, value / kEight % kEight, std::min(count - 8, 8));
  return put_up_to_8(to, value % kEight, 8);
}

char* put_sign(char* to, bool is_negative) {
  *to = '-';
  return to + is_negative;
}

char* put_signed(char* to, bool is_negative, uint64_t magnitude) {
  return put_digits(put_sign(to, is_negative), magnitude, digits_in(magnitude));
}

char* put_with_point(char* to, uint64_t digits, int count, int before_point) {
  const int after_point = count - before_point;
  to = put_digits(to, digits / kPowersOfTen[after_point], before_point);
  return after_point == 0
             ? to
             : put_digits(put_bytes(to, "."), digits % kPowersOfTen[after_point], after_point);
}

[[gnu::always_inline]] inline char* put_decimal(char* to, const Decimal& decimal) {
  constexpr int kWholeDigitsMax = 16, kLeadingZerosMax = 4;
  const uint64_t digits = decimal.digits;
  const int count = digits_in(digits), point = count + decimal.exponent;
  to = put_sign(to, decimal.is_negative);
  if (point > kWholeDigitsMax || point < -kLeadingZerosMax) {
    to = put_bytes(put_with_point(to, digits, count, 1), "e");
    return put_signed(to, point < 1, static_cast<uint64_t>(std::abs(point - 1)));
  }
  if (point <= 0) {
    put_bytes(to, "0.000000");
    return put_digits(to + 2 - point, digits, count);
  }
  if (point < count) return put_with_point(to, digits, count, point);
  return put_bytes(put_digits(to, digits * kPowersOfTen[decimal.exponent], point), ".0");
}

// ---- strings

constexpr auto kEscapes = [] {
  std::array<char, 256> letters{};
  std::fill_n(letters.begin(), ' ', 'u');
  for (size_t i = 0; const char byte : Bytes("\b\f\n\r\t\"\\"))
    letters[static_cast<uint8_t>(byte)] = "bfnrt\"\\"[i++];
  return letters;
}();

// How many bytes come before the first that needs an escape.
[[gnu::always_inline]] inline size_t plain_size(Bytes text) {
  constexpr size_t kStep = sizeof(simd::Vector);
  size_t at = 0;
  if (text.size() < kStep) {
    while (at < text.size() && kEscapes[static_cast<uint8_t>(text[at])] == 0) at++;
    return at;
  }
  for (;; at = std::min(at + kStep, text.size() - kStep)) {
    const simd::Vector high_bits = simd::both(simd::load(&text[at]), simd::splat(0xe0));
    const uint32_t found = simd::matches(&text[at], '"') | simd::matches(&text[at], '\\') |
                           simd::bits_of(simd::equal(high_bits, simd::splat(0)));
    if (found != 0) return at + static_cast<size_t>(std::countr_zero(found));
    if (at + kStep == text.size()) return text.size();
  }
}

[[gnu::noinline]] char* put_escaped(char* to, Bytes text) {
  for (size_t plain = 0; (plain = plain_size(text)) < text.size(); text.remove_prefix(plain + 1)) {
    const auto byte = static_cast<uint8_t>(text[plain]);
    constexpr Bytes kHex = "0123456789abcdef";
    const char escape[] = {'\\', kEscapes[byte], '0', '0', kHex[byte / 16], kHex[byte % 16]};
    to = put_bytes(put_bytes(to, text.substr(0, plain)),
                   {escape, kEscapes[byte] == 'u' ? sizeof escape : 2});
  }
  return put_bytes(to, text);
}

[[gnu::always_inline]] inline char* put_string(char* to, Bytes text) {
  *to++ = '"';
  to = plain_size(text) < text.size() ? put_escaped(to, text) : put_bytes(to, text);
  return put_bytes(to, "\"");
}

// ---- values without branches

template <bool kHasNames>
char* put_children(char* to, Bytes run);

[[gnu::always_inline]] inline char* put_value(char* to, Node value) {
  switch (value.kind()) {
    case Kind::kString:
      return put_string(to, value.text());
    case Kind::kInteger:
      return put_signed(to, value.is_negative(), value.magnitude());
    case Kind::kDouble:
      return put_decimal(to, value.decimal());
    case Kind::kBoolean:
      return value.boolean() ? put_bytes(to, "true") : put_bytes(to, "false");
    case Kind::kArray:
      return put_bytes(put_children<false>(put_bytes(to, "["), value.run(0)), "]");
    case Kind::kObject:
      return put_bytes(put_children<true>(put_bytes(to, "{"), value.run(0)), "}");
    default:
      return put_bytes(to, "null");
  }
}

template <bool kHasNames>
char* put_children(char* to, Bytes run) {
  for (const char* at = run.begin(); at != run.end(); *to++ = ',') {
    const Child child(at, kHasNames);
    at = child.value.end();
    if (kHasNames && child.has_shared_name()) {
      const SharedName& name = child.shared_name();
      memcpy(to, &name, sizeof name);
      to += name.size + 3;
    } else if (kHasNames) {
      to = put_bytes(put_string(to, child.name()), ":");
    }
    to = put_value(to, child.value);
  }
  return to - !run.empty();
}

}  // namespace

bool needs_escapes(Bytes text) { return plain_size(text) < text.size(); }

void print(Buffer& out, Node value) { Printer(out, {}).value(value); }

void print_string(Buffer& out, Bytes text) {
  out.append('"');
  for (size_t at = 0; at < text.size(); at += kPackedBytesMax) {
    const Bytes piece = text.substr(at, kPackedBytesMax);
    if (char* const to = out.room(kTextPerPackedByte * piece.size()))
      out.commit(put_escaped(to, piece));
  }
  out.append('"');
}

std::string text_of(Node value) {
  Buffer text(SIZE_MAX / 2);
  print(text, value);
  ASSERT(!text.failed());
  return std::string(text.bytes());
}

size_t estimate_text_size(Node value) {
  constexpr size_t kSamples = 4;
  if (value.is(Kind::kString) && value.whole_size() > kPackedBytesMax) return value.whole_size();
  if (!value.is_branch()) {
    Buffer text;
    print(text, value);
    return text.size();
  }
  const Branch& branch = *value.branch();
  size_t total = 0, unsampled = 0;
  for (const BranchLeaf& leaf : branch.leaves) {
    unsampled += leaf.whole_bytes;
    const bool is_last = &leaf == &branch.leaves.back();
    if (leaf.count == 0 || (unsampled < branch.whole_bytes / kSamples && !is_last)) continue;
    size_t of_leaf = 0;
    each_in_run(leaf.bytes(), branch.is_object, [&](const Child& child) {
      of_leaf +=
          (branch.is_object ? child.name().size() + 3 : 0) + estimate_text_size(child.value) + 1;
    });
    total += of_leaf * std::exchange(unsampled, 0) / leaf.whole_bytes;
  }
  return total + unsampled;
}

void Printer::value(Node node) {
  const bool is_compact =
      layout_.indent.empty() && layout_.newline.empty() && layout_.space.empty();
  if (out_.failed()) return;
  if (!node.is_branch() && node.size() <= kPackedBytesMax && (is_compact || !node.is_container())) {
    if (char* const to = out_.room(kTextPerPackedByte * node.size() + kOverrun))
      out_.commit(put_value(to, node));
    return;
  }
  if (node.is(Kind::kString)) return print_string(out_, node.text());
  const bool is_object = node.is(Kind::kObject);
  open(is_object ? '{' : '[');
  each_child(node, [&](const Child& child) {
    if (out_.failed()) return false;
    is_object ? begin_member(child.name()) : begin_element();
    value(child.value);
    return true;
  });
  close(is_object ? '}' : ']');
}

void Printer::open(char bracket) {
  out_.append(bracket);
  depth_++;
  is_empty_ = true;
}

void Printer::begin_element() {
  if (!std::exchange(is_empty_, false)) out_.append(',');
  break_line();
}

void Printer::begin_member(Bytes name) {
  begin_element();
  print_string(out_, name);
  out_.append(':');
  out_.append(layout_.space);
}

void Printer::close(char bracket) {
  depth_--;
  if (!std::exchange(is_empty_, false)) break_line();
  out_.append(bracket);
}

void Printer::break_line() {
  out_.append(layout_.newline);
  for (size_t i = 0; i < depth_ && !layout_.indent.empty(); i++) out_.append(layout_.indent);
}

}  // namespace cobnut::json
