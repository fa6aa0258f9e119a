#include "search/text/term_pattern.h"

#include <algorithm>
#include <cstring>
#include <optional>

#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

constexpr size_t kCharacterBytesMax = 4;
constexpr size_t kComparedBytesPerUnit = 32;

// REQUIRES: neither is empty, and the pattern does not begin with a star.
bool take_equal(Bytes& pattern, Bytes& term) {
  const bool is_any = pattern[0] == '?';
  if (pattern[0] == '\\' && pattern.size() > 1) pattern.remove_prefix(1);
  return take_character(pattern) == take_character(term) || is_any;
}

// After a mismatch, the last star takes one more character. Earlier stars never need to.
bool matches_wildcard(Bytes pattern, Bytes term, Budget& budget) {
  std::optional<Bytes> after_star;
  Bytes untaken;
  while (budget.step()) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      after_star = pattern;
      untaken = term;
    } else if (term.empty()) {
      return pattern.empty();
    } else if (pattern.empty() || !take_equal(pattern, term)) {
      if (!after_star) return false;
      take_character(untaken);
      pattern = *after_star;
      term = untaken;
    }
  }
  return false;
}

// Tries the three edits at the first difference. That makes at most 27 paths.
bool is_within(Bytes a, Bytes b, size_t edits, Budget& budget) {
  if (edits == 0) return a == b;
  const size_t surplus = std::max(a.size(), b.size()) - std::min(a.size(), b.size());
  if (surplus > edits * kCharacterBytesMax) return false;
  while (!a.empty() && !b.empty()) {
    if (!budget.step()) return false;
    const Bytes whole_a = a, whole_b = b;
    if (take_character(a) == take_character(b)) continue;
    return is_within(a, b, edits - 1, budget) || is_within(whole_a, b, edits - 1, budget) ||
           is_within(a, whole_b, edits - 1, budget);
  }
  return count_characters(a) + count_characters(b) <= edits;
}

}  // namespace

Bytes TermPattern::prefix() const {
  if (kind == Kind::kWildcard) return Bytes(text).substr(0, text.find_first_of("*?\\"));
  return kind == Kind::kPrefix ? Bytes(text) : "";
}

bool TermPattern::matches(Bytes term, Budget& budget) const {
  if (!budget.step(1 + term.size() / kComparedBytesPerUnit)) return false;
  switch (kind) {
    case Kind::kPrefix:
      return term.starts_with(text);
    case Kind::kSuffix:
      return term.ends_with(text);
    case Kind::kInfix:  // Unlike find(), memmem takes linear time.
      return !term.empty() && memmem(term.data(), term.size(), text.data(), text.size()) != nullptr;
    case Kind::kWildcard:
      return matches_wildcard(text, term, budget);
    case Kind::kFuzzy:
      return !term.empty() && is_within(text, term, distance, budget);
  }
  return false;
}

}  // namespace cobnut::search
