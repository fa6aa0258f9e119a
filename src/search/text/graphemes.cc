#include "search/text/graphemes.h"

#include <utf8proc.h>

#include <algorithm>

#include "base/text.h"
#include "search/text/characters.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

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
