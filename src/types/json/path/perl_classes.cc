#include "types/json/path/perl_classes.h"

#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <mutex>

#include "base/format.h"
#include "base/text.h"

namespace cobnut::json {
namespace {

// ASCII, Latin, Greek and Cyrillic, the Middle East, India, more alphabets, more Latin and Greek,
// symbols, East Asia, rare scripts, Hangul and other forms, old scripts, emoji, and the rest.
constexpr uint32_t kZoneEnds[] = {0x80,   0x370,  0x590,  0x900,   0xe00,   0x1e00,  0x2000,
                                  0x3000, 0xa000, 0xac00, 0x10000, 0x1f000, 0x20000, 0x110000};

// Whether \d, \s and \w have the character.
std::array<bool, 3> perl_classes_of(uint32_t code) {
  const auto category = utf8proc_category(static_cast<int32_t>(code));
  const auto is_in = [&](uint32_t first, uint32_t last) { return code >= first && code <= last; };
  const bool is_separator = category >= UTF8PROC_CATEGORY_ZS && category <= UTF8PROC_CATEGORY_ZP;
  const bool is_alphanumeric = category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_NL;
  const bool is_enclosed_letter = is_in(0x24b6, 0x24e9) || is_in(0x1f130, 0x1f149) ||
                                  is_in(0x1f150, 0x1f169) || is_in(0x1f170, 0x1f189);
  const bool joins = category == UTF8PROC_CATEGORY_PC || is_in(0x200c, 0x200d);
  return {category == UTF8PROC_CATEGORY_ND, is_separator || is_in('\t', '\r') || code == 0x85,
          is_alphanumeric || is_enclosed_letter || joins};
}

using ZoneRanges = std::array<std::string, kPerlClassLetters.size()>;

ZoneRanges spell_zone(uint32_t begin, uint32_t end) {
  ZoneRanges ranges;
  std::array<bool, 3> before = perl_classes_of(begin);
  uint32_t firsts[] = {begin, begin, begin};
  for (uint32_t code = begin + 1; code <= end; code++) {
    const std::array<bool, 3> now = perl_classes_of(code);
    for (size_t i = 0; i < now.size(); i++) {
      if (now[i] == before[i] && code < end) continue;
      ranges[2 * i + !before[i]] += formatted(R"(\x{{{:x}}}-\x{{{:x}}})", firsts[i], code - 1);
      firsts[i] = code;
    }
    before = now;
  }
  return ranges;
}

}  // namespace

UnicodeZones zones_of(Bytes text) {
  UnicodeZones zones = 1;
  for (size_t i = 0; i < text.size(); i++) {
    if ((text[i] & 0xc0) != 0xc0) continue;
    const uint32_t code = utf8_character(text.substr(i)).code;
    zones |= 1u << (std::ranges::upper_bound(kZoneEnds, code) - kZoneEnds);
  }
  return zones;
}

std::string perl_class_ranges(char letter, UnicodeZones zones) {
  static std::once_flag is_spelled[std::size(kZoneEnds)];
  static ZoneRanges ranges[std::size(kZoneEnds)];
  std::string all;
  for (size_t i = 0; i < std::size(kZoneEnds); i++) {
    if ((zones >> i & 1) == 0) continue;
    std::call_once(is_spelled[i],
                   [&] { ranges[i] = spell_zone(i == 0 ? 0 : kZoneEnds[i - 1], kZoneEnds[i]); });
    all += ranges[i][kPerlClassLetters.find(letter)];
  }
  return all;
}

}  // namespace cobnut::json
