#include "search/snippet/marker.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "search/segment/encoding.h"
#include "search/text/characters.h"
#include "search/text/tokenizer.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

constexpr size_t kStepsPerMarkedWord = 15, kMarkedBytesPerStep = 8;

// The scripts other than CJK that have no spaces between words. None of them has case.
constexpr std::pair<char32_t, char32_t> kUnspacedRanges[] = {
    {0x0e00, 0x0eff},  // Thai and Lao
    {0x1000, 0x109f},  // Myanmar
    {0x1780, 0x17ff},  // Khmer
};

bool begins_unspaced(Bytes text) {
  const char32_t code = text.empty() ? 0 : take_character(text);
  return std::ranges::any_of(
      kUnspacedRanges, [&](auto range) { return range.first <= code && code <= range.second; });
}

bool is_cjk_word(Bytes term) {
  bool is_cjk = !term.empty();
  while (is_cjk && !term.empty())
    is_cjk = class_of_character(take_character(term)) == CharacterClass::kCjk;
  return is_cjk;
}

Bytes after_first_character(Bytes text) {
  take_character(text);
  return text;
}

// Finds the parts of a compound in the text. Lowering changes the sizes of characters, but not
// their number. So it walks both forms side by side.
class PartLocator {
 public:
  PartLocator() = default;
  PartLocator(const Tokenizer& compound, TextRange range)
      : lowered_(compound.word()), spelled_(compound.spelling()), end_(range.end) {}

  // REQUIRES: the part is a view into the compound, and does not begin before the last one.
  TextRange locate(Bytes part) {
    const size_t begin = advance_to(part.data());
    return {begin, PartLocator(*this).advance_to(part.data() + part.size())};
  }

 private:
  size_t advance_to(const char* place) {
    while (lowered_.data() < place) {
      take_character(lowered_);
      if (starts_with_escape(spelled_)) spelled_.remove_prefix(1);
      take_character(spelled_);
    }
    return end_ - spelled_.size();
  }

  Bytes lowered_, spelled_;
  size_t end_ = 0;
};

}  // namespace

// ---- the query

Marker::Marker(const QueryNode& root, const Definition& definition, Budget& budget)
    : definition_(definition), budget_(budget), memory_(budget) {
  collect(root, false, 1);
}

void Marker::collect(const QueryNode& node, bool is_negated, uint64_t operand) {
  using enum QueryNode::Kind;
  if (!budget_.step(kStepsPerMarkedWord)) return;
  if (!is_negated && node.kind == kTerm) return want(node, node.term, operand);
  if (!is_negated && node.kind == kTermPattern) return patterns_.push_back({&node, operand});
  if (!is_negated && node.is_phrase) return collect_phrase(node, operand);
  for (const QueryNode& child : node.children) {
    if (node.kind == kAnd) operand = std::rotl(uint64_t{1}, ++operands_);
    collect(child, is_negated != (node.kind == kNot), operand);
  }
}

// The parser has cut each CJK word into overlapping pairs, which this puts together again.
void Marker::collect_phrase(const QueryNode& phrase, uint64_t operand) {
  const std::vector<QueryNode>& terms = phrase.children;
  for (size_t i = 0; i < terms.size() && budget_.step(kStepsPerMarkedWord); i++) {
    std::string word = terms[i].term;
    for (; i + 1 < terms.size() && is_cjk_word(terms[i].term); i++) {
      const Bytes shared = after_first_character(terms[i].term), next = terms[i + 1].term;
      if (shared.empty() || !next.starts_with(shared)) break;
      word += next.substr(shared.size());
    }
    want(terms[i], word, std::rotl(operand, static_cast<int>(i)));
  }
}

void Marker::want(const QueryNode& node, Bytes term, uint64_t operand) {
  constexpr size_t kTreeNodeBytes = 64;
  if (term.empty() || !memory_.take(kTreeNodeBytes + sizeof(Wanted) + term.size())) return;
  wants_stems_ |= term[0] == kStemMark;
  if (is_cjk_word(term)) {
    const Bytes first = term.substr(0, term.size() - after_first_character(term).size());
    terms_.emplace(first, Wanted{&node, operand, std::string(term)});
  } else {
    terms_.emplace(term, Wanted{&node, operand});
  }
}

bool Marker::searches_here(const Wanted& wanted) const {
  const auto is_searched = [&](FieldNumber field) { return wanted.node->fields.contains(field); };
  return budget_.step(fields_.size()) && std::ranges::any_of(fields_, is_searched);
}

// ---- a text

std::span<const Mark> Marker::marks(Bytes text, std::span<const FieldNumber> fields,
                                    Language language) {
  text_ = text;
  fields_ = fields;
  marks_.clear();
  if (terms_.empty() && patterns_.empty()) return {};
  const Field field{.no_stem = !wants_stems_};
  PartLocator parts;
  // A pattern marks a whole compound, which may be a sentence, only if no part of it is marked.
  size_t compound_begin = 0, compound_end = 0;  // its marks, as indexes into marks_
  bool follows_compound = false;
  for (Tokenizer words(text, field, definition_.stop_words, language); words.next();) {
    if (!budget_.step(kStepsPerMarkedWord + words.word().size() / kMarkedBytesPerStep)) break;
    const bool is_part = follows_compound || words.role() == Tokenizer::Role::kJoined;
    follows_compound = words.role() == Tokenizer::Role::kCompound;
    const size_t begin = words.spelling().data() - text.data();
    const TextRange word =
        is_part ? parts.locate(words.word()) : TextRange{begin, begin + words.spelling().size()};
    if (follows_compound) parts = PartLocator(words, word);

    mark_terms(words, word);
    const size_t first_of_patterns = marks_.size();
    mark_patterns(words.word(), word);
    mark_patterns(words.variant(), words.has_pair()
                                       ? TextRange{word.begin, word.begin + words.variant().size()}
                                       : word);
    if (!is_part) {
      compound_begin = first_of_patterns;
      compound_end = marks_.size();
    } else if (marks_.size() > compound_end) {
      marks_.erase(marks_.begin() + compound_begin, marks_.begin() + compound_end);
      compound_end = compound_begin;
    }
  }
  join_marks();
  return marks_;
}

void Marker::mark_terms(const Tokenizer& words, TextRange word) {
  for (const Bytes term : {words.word(), words.stem(), words.variant()}) {
    if (term.empty()) continue;
    for (auto [at, end] = terms_.equal_range(term); at != end && budget_.ok(); ++at) {
      const Wanted& wanted = at->second;
      if (!searches_here(wanted)) continue;
      budget_.step(wanted.cjk_word.size() / kMarkedBytesPerStep);
      if (wanted.cjk_word.empty()) {
        add(word, wanted.operand);
      } else if (text_.substr(word.begin).starts_with(wanted.cjk_word)) {
        add({word.begin, word.begin + wanted.cjk_word.size()}, wanted.operand);
      }
    }
  }
}

void Marker::mark_patterns(Bytes term, TextRange word) {
  if (term.empty()) return;
  for (const Wanted& wanted : patterns_) {
    const bool matches = searches_here(wanted) && wanted.node->pattern.matches(term, budget_);
    if (matches && !mark_affix(wanted, word)) add(word, wanted.operand);
  }
}

// In a script without spaces, a "word" is a whole clause. So only the affix itself is marked.
bool Marker::mark_affix(const Wanted& wanted, TextRange word) {
  using enum TermPattern::Kind;
  const TermPattern& pattern = wanted.node->pattern;
  const Bytes affix = pattern.text;
  if (pattern.kind == kWildcard || pattern.kind == kFuzzy || !begins_unspaced(affix)) return false;
  const size_t count_before = marks_.size();
  while (budget_.step(kStepsPerMarkedWord)) {
    const Bytes rest = word.of(text_);
    const void* const found = memmem(rest.data(), rest.size(), affix.data(), affix.size());
    if (found == nullptr) break;
    const size_t begin = static_cast<const char*>(found) - text_.data();
    word.begin = begin + affix.size();
    add({begin, word.begin}, wanted.operand);
  }
  return marks_.size() > count_before;
}

void Marker::add(TextRange range, uint64_t operand) {
  if (marks_.size() < marks_.capacity() || memory_.grow(marks_)) marks_.push_back({range, operand});
}

// Widens each mark to whole graphemes, and joins those that overlap or touch.
void Marker::join_marks() {
  const auto begins_first = stepping(budget_, [](auto& a, auto& b) { return a.begin < b.begin; });
  if (!std::is_sorted(marks_.begin(), marks_.end(), begins_first))
    std::sort(marks_.begin(), marks_.end(), begins_first);
  const auto is_inside = [&](size_t at) {
    return budget_.step(4) && !is_grapheme_boundary(text_, at);
  };
  size_t count = 0;
  for (Mark mark : marks_) {
    const size_t last_end = count == 0 ? 0 : marks_[count - 1].end;
    mark.end = std::max(mark.end, last_end);
    while (mark.begin > last_end && is_inside(mark.begin)) mark.begin--;
    while (is_inside(mark.end)) mark.end++;
    if (count > 0 && mark.begin <= last_end) {
      marks_[count - 1].end = mark.end;
      marks_[count - 1].operands |= mark.operands;
    } else {
      marks_[count++] = mark;
    }
  }
  marks_.resize(budget_.ok() ? count : 0);
}

}  // namespace cobnut::search
