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

}  // namespace cobnut::search
