#include "search/snippet/fragments.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <tuple>

#include "search/segment/encoding.h"
#include "search/text/characters.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

// LEN counts average words, as in Redis. A character has the width 1, and two of CJK make a word.
constexpr size_t kWordWidth = 6, kCjkWidth = kWordWidth / 2;
// A longer run of letters is text without spaces, so a fragment may end inside of it.
constexpr size_t kWordCharactersMax = 32;

CharacterClass class_in_text(char32_t code) {
  const bool is_ascii_sign = code < 0x80 && !is_word_byte(static_cast<char>(code));
  return is_ascii_sign ? CharacterClass::kSeparator : class_of_character(code);
}

// A place in a text that moves by characters, between its start and a limit on either side of it.
class Walk {
 public:
  Walk(Bytes text, size_t start, size_t limit, Budget& budget)
      : text_(text), start_(start), limit_(limit), at_(start), budget_(budget) {}

  size_t at() const { return at_; }

  // Moves towards the limit, by at most this width. Returns the width that it has passed.
  size_t advance(size_t width_max) {
    size_t width = 0;
    while (at_ != limit_ && budget_.step(2)) {
      const Neighbour next = neighbour(limit_);
      const size_t wider = width + (next.kind == CharacterClass::kCjk ? kCjkWidth : 1);
      if (wider > width_max) break;
      width = wider;
      at_ = next.beyond;
    }
    return width;
  }

  // Moves back to the edge of a word. As in Redis, the text's own ends do not count as such edges.
  void retreat_to_word() {
    const size_t farthest = at_;
    for (size_t passed = 0; at_ != start_ && !is_at_word_edge(); passed++) {
      if (passed == kWordCharactersMax) return retreat_to_grapheme(farthest);
      at_ = neighbour(start_).beyond;
    }
  }

  // Moves back over spaces and punctuation. With `keeps_one` it stops one character from the start.
  void retreat_over_separators(bool keeps_one) {
    while (at_ != start_ && budget_.step(4)) {
      const Neighbour last = neighbour(start_);
      if (last.kind != CharacterClass::kSeparator || (keeps_one && last.beyond == start_)) break;
      at_ = last.beyond;
    }
    retreat_to_grapheme(at_);
  }

 private:
  struct Neighbour {
    CharacterClass kind;
    size_t beyond;
  };

  // The adjacent character in the direction of `goal`. REQUIRES: goal != at_.
  Neighbour neighbour(size_t goal) const {
    Bytes rest = goal > at_ ? text_.substr(at_) : text_.substr(0, at_);
    const char32_t code = goal > at_ ? take_character(rest) : take_last_character(rest);
    return {class_in_text(code), goal > at_ ? text_.size() - rest.size() : rest.size()};
  }

  bool is_at_word_edge() const {
    const auto ends_words = [&](size_t side) {
      return side != at_ && neighbour(side).kind != CharacterClass::kLetter;
    };
    return ends_words(0) || ends_words(text_.size());
  }

  void retreat_to_grapheme(size_t from) {
    at_ = from;
    while (at_ != start_ && budget_.step(4) && !is_grapheme_boundary(text_, at_))
      at_ = neighbour(start_).beyond;
  }

  const Bytes text_;
  const size_t start_, limit_;
  size_t at_;
  Budget& budget_;
};

// Where context of this width ends, on the way from `start` to `limit`. After a match, Redis keeps
// one separator if no word fits.
size_t end_of_context(Bytes text, size_t start, size_t limit, size_t width, Budget& budget) {
  Walk walk(text, start, limit, budget);
  walk.advance(width);
  walk.retreat_to_word();
  walk.retreat_over_separators(limit > start);
  return walk.at();
}

struct MarkGroup {
  size_t first, last;  // indexes of marks
  uint64_t operands;

  bool beats(const MarkGroup& other) const {
    return std::tuple(std::popcount(operands), last - first, other.first) >
           std::tuple(std::popcount(other.operands), other.last - other.first, first);
  }
};

// The next mark joins while it begins within `reach` of the last, and twice that of the first.
MarkGroup group_from(size_t first, Bytes text, std::span<const Mark> marks, size_t reach,
                     Budget& budget) {
  MarkGroup group{first, first, marks[first].operands};
  for (size_t room = 2 * reach; group.last + 1 < marks.size(); group.last++) {
    const Mark &last = marks[group.last], &next = marks[group.last + 1];
    Walk over_mark(text, last.begin, last.end, budget),
        over_gap(text, last.end, next.begin, budget);
    room -= over_mark.advance(room);
    room -= over_gap.advance(std::min(room, reach));
    if (over_mark.at() != last.end || over_gap.at() != next.begin) break;
    group.operands |= next.operands;
  }
  return group;
}

}  // namespace

std::vector<TextRange> best_fragments(Bytes text, std::span<const Mark> marks,
                                      const Summary& summary, Budget& budget) {
  const size_t reach = summary.context_words * kWordWidth / 2;
  Reservation memory(budget);
  std::vector<MarkGroup> groups;
  for (size_t first = 0; first < marks.size() && memory.take(2 * sizeof(MarkGroup));) {
    groups.push_back(group_from(first, text, marks, reach, budget));
    first = groups.back().last + 1;
  }
  const auto best_end = groups.begin() + std::min(summary.fragments, groups.size());
  std::nth_element(groups.begin(), best_end, groups.end(),
                   stepping(budget, [](auto& a, auto& b) { return a.beats(b); }));
  std::sort(groups.begin(), best_end,
            stepping(budget, [](auto& a, auto& b) { return a.first < b.first; }));

  std::vector<TextRange> fragments;
  for (const auto& [first, last, operands] : std::span(groups.begin(), best_end)) {
    const size_t before = first == 0 ? 0 : marks[first - 1].end;
    const size_t after = last + 1 == marks.size() ? text.size() : marks[last + 1].begin;
    fragments.push_back({end_of_context(text, marks[first].begin, before, reach, budget),
                         end_of_context(text, marks[last].end, after, reach, budget)});
  }
  return fragments;
}

TextRange leading_fragment(Bytes text, const Summary& summary, Budget& budget) {
  Walk walk(text, 0, text.size(), budget);
  walk.advance(summary.fragments * summary.context_words * kWordWidth);
  if (walk.at() != text.size()) {
    walk.retreat_to_word();
    walk.retreat_over_separators(false);
  }
  return {0, walk.at()};
}

}  // namespace cobnut::search
