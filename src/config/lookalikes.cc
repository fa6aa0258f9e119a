#include "config/lookalikes.h"

#include <algorithm>

namespace cobnut {
namespace {

constexpr Lookalike kLookalikes[] = {
    {"\u00a0", " ", "a no-break space (U+00A0)"},
    {"\u2002", " ", "an en space (U+2002)"},
    {"\u2003", " ", "an em space (U+2003)"},
    {"\u2007", " ", "a figure space (U+2007)"},
    {"\u2008", " ", "a punctuation space (U+2008)"},
    {"\u2009", " ", "a thin space (U+2009)"},
    {"\u200a", " ", "a hair space (U+200A)"},
    {"\u202f", " ", "a narrow no-break space (U+202F)"},
    {"\u3000", " ", "an ideographic space (U+3000)"},
    {"\u00ad", "", "a soft hyphen (U+00AD)"},
    {"\u200b", "", "a zero-width space (U+200B)"},
    {"\u200c", "", "a zero-width non-joiner (U+200C)"},
    {"\u200d", "", "a zero-width joiner (U+200D)"},
    {"\u200e", "", "a left-to-right mark (U+200E)"},
    {"\u200f", "", "a right-to-left mark (U+200F)"},
    {"\u2060", "", "a word joiner (U+2060)"},
    {"\ufeff", "", "a byte order mark (U+FEFF)"},
    {"\u2010", "-", "a typographic hyphen (U+2010)"},
    {"\u2011", "-", "a no-break hyphen (U+2011)"},
    {"\u2013", "-", "an en dash (U+2013)"},
    {"\u2014", "-", "an em dash (U+2014)"},
    {"\u2212", "-", "a minus sign (U+2212)"},
};

}  // namespace

const Lookalike* lookalike_at(Bytes text) {
  const auto* const found = std::ranges::find_if(
      kLookalikes, [&](const Lookalike& row) { return text.starts_with(row.text); });
  return found == std::end(kLookalikes) ? nullptr : found;
}

std::string advice_for(const Lookalike& lookalike) {
  const std::string found = "the line has " + std::string(lookalike.name);
  if (lookalike.plain.empty()) return found + ": delete that character";
  return found + (lookalike.plain == " " ? ": type a plain space instead" : ": type - instead");
}

}  // namespace cobnut
