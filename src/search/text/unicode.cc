#include "search/text/unicode.h"

#include <utf8proc.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "search/text/characters.h"

namespace cobnut::search {
namespace {

constexpr char32_t kBeyondAscii = 0x80, kBeyondUnicode = 0x110000;

constexpr std::pair<char32_t, char32_t> kCjkRanges[] = {
    {0x3005, 0x3007},    // 々, 〆 and 〇
    {0x3040, 0x30ff},    // hiragana and katakana
    {0x31f0, 0x31ff},    // small katakana
    {0x3400, 0x9fff},    // Han
    {0xf900, 0xfaff},    // Han for compatibility
    {0xff66, 0xff9f},    // halfwidth katakana
    {0x20000, 0x3ffff},  // rare Han
};

bool is_space_or_punctuation(char32_t code) {
  constexpr char32_t kZeroWidthSpace = 0x200b, kByteOrderMark = 0xfeff;
  const utf8proc_category_t category = utf8proc_category(code);
  return (category >= UTF8PROC_CATEGORY_PC && category <= UTF8PROC_CATEGORY_PO) ||
         (category >= UTF8PROC_CATEGORY_ZS && category <= UTF8PROC_CATEGORY_CC) ||
         code == kZeroWidthSpace || code == kByteOrderMark;
}

constexpr size_t kSequenceBytesMax = 4;

// How many bytes before `at` the sequence begins that has the byte at `at`.
size_t offset_in_sequence(Bytes text, size_t at) {
  if (is_ascii(text[at])) return 0;
  for (size_t back = 1; back < kSequenceBytesMax && back <= at; back++) {
    if (utf8_character(text.substr(at - back)).size > back) return back;
  }
  return 0;
}

// A reader sees an invalid byte as the replacement character.
utf8proc_int32_t as_displayed(char32_t code) {
  return utf8proc_codepoint_valid(code) ? static_cast<utf8proc_int32_t>(code) : 0xfffd;
}

}  // namespace

CharacterClass class_of_character(char32_t code) {
  if (code < kBeyondAscii || code >= kBeyondUnicode) return CharacterClass::kLetter;
  if (is_space_or_punctuation(code)) return CharacterClass::kSeparator;
  const auto has_code = [&](auto range) { return range.first <= code && code <= range.second; };
  return std::ranges::any_of(kCjkRanges, has_code) ? CharacterClass::kCjk : CharacterClass::kLetter;
}

size_t count_characters(Bytes text) {
  size_t count = 0;
  for (; !text.empty(); ++count) take_character(text);
  return count;
}

char32_t take_character(Bytes& text) {
  const uint8_t first = text[0];
  const Character character = is_ascii(text[0]) ? Character{first, 1} : utf8_character(text);
  text.remove_prefix(character.size == 0 ? 1 : character.size);
  return character.size == 0 ? kBeyondUnicode + first : character.code;
}

char32_t take_last_character(Bytes& text) {
  Bytes last = text.substr(text.size() - 1 - offset_in_sequence(text, text.size() - 1));
  text.remove_suffix(last.size());
  return take_character(last);
}

bool is_grapheme_boundary(Bytes text, size_t at) {
  constexpr utf8proc_int32_t kZeroWidthJoiner = 0x200d;
  if (at == 0 || at == text.size()) return true;
  if (offset_in_sequence(text, at) > 0) return false;
  Bytes head = text.substr(0, at), tail = text.substr(at);
  const utf8proc_int32_t before = as_displayed(take_last_character(head));
  const utf8proc_int32_t after = as_displayed(take_character(tail));
  const utf8proc_property_t& next = *utf8proc_get_property(after);
  if (next.category >= UTF8PROC_CATEGORY_MN && next.category <= UTF8PROC_CATEGORY_ME) return false;
  if (before == kZeroWidthJoiner && next.boundclass == UTF8PROC_BOUNDCLASS_EXTENDED_PICTOGRAPHIC)
    return false;
  return utf8proc_grapheme_break(before, after);
}

}  // namespace cobnut::search
