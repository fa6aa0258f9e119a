#include "types/suggestion/completion.h"

#include <algorithm>
#include <queue>
#include <string>

namespace cobnut::suggestion {
namespace {

// REQUIRES: `text` is not empty.
Bytes first_character(Bytes text) {
  return {text.begin(), std::find_if_not(text.begin() + 1, text.end(), continues_character)};
}

}  // namespace

// A subtree that overlaps a range, or one suggestion of a range.
struct Matches::Candidate {
  float rank;       // For a subtree, this is an upper bound.
  size_t position;  // where the subtree begins, which may be before the range
  const Range* range;
  const Subtree* tree = nullptr;
  const Suggestion* suggestion = nullptr;

  bool operator<(const Candidate& other) const {
    return rank != other.rank ? rank < other.rank : position > other.position;
  }
};

Matches::Matches(const Dictionary& dictionary, Bytes prefix, bool is_fuzzy)
    : dictionary_(dictionary) {
  if (prefix.size() > kTextBytesMax) return;
  const std::string key = key_of(prefix);
  typed_ = length_of(key);
  const Range all = range_of(key, Kind::kPrefix);
  const size_t end_of_exact = dictionary.lower_bound(key + '\0');
  ranges_ = {{all.begin, end_of_exact, Kind::kExact}, {end_of_exact, all.end, Kind::kPrefix}};
  if (is_fuzzy && prefix.size() <= kFuzzyPrefixBytesMax) add_outside(corrected_ranges(key), all);
  std::erase_if(ranges_, [](const Range& range) { return range.begin >= range.end; });
}

Matches::Range Matches::range_of(Bytes prefix, Kind kind) const {
  const size_t begin = dictionary_.lower_bound(prefix);
  const bool has_any =
      begin < dictionary_.elements() && dictionary_.at(begin).key().starts_with(prefix);
  return {begin, has_any ? dictionary_.end_of_prefix(prefix) : begin, kind};
}

// Returns the ranges of the prefixes that are one edit away. They may overlap. At each place, only
// the characters that some key has there are tried.
std::vector<Matches::Range> Matches::corrected_ranges(Bytes prefix) const {
  std::vector<Range> ranges;
  std::string corrected;
  const auto add = [&](Bytes head, Bytes tail) {
    const Range range = range_of(corrected.assign(head).append(tail), Kind::kTypo);
    if (range.begin < range.end) ranges.push_back(range);
  };
  size_t tries = 0;
  for (size_t place = prefix.size(); place-- > 0 && tries < kCorrectionsMax;) {
    if (place > 0 && continues_character(prefix[place])) continue;
    const Bytes head = prefix.substr(0, place), tail = prefix.substr(place);
    const Bytes after = tail.substr(first_character(tail).size());
    const Range keys = range_of(head, Kind::kTypo);
    if (keys.begin == keys.end) continue;
    add(head, after);
    if (after.empty()) continue;  // The range of `head` has all corrections of the last character.
    size_t position = dictionary_.lower_bound(std::string(head) + '\0');
    for (; position < keys.end && tries < kCorrectionsMax; tries++) {
      const Bytes key = dictionary_.at(position).key();
      const Bytes tried = key.substr(0, place + first_character(key.substr(place)).size());
      add(tried, after);
      add(tried, tail);
      position = dictionary_.end_of_prefix(tried);
    }
  }
  return ranges;
}

// Adds each position of these ranges once, unless it is taken.
void Matches::add_outside(std::vector<Range> ranges, Range taken) {
  std::ranges::sort(ranges, {}, &Range::begin);
  size_t covered = 0;
  for (const Range& range : ranges) {
    const size_t begin = std::max(range.begin, covered);
    ranges_.push_back({begin, std::min(range.end, taken.begin), range.kind});
    ranges_.push_back({std::max(begin, taken.end), range.end, range.kind});
    covered = std::max(covered, range.end);
  }
}

size_t Matches::size() const {
  size_t size = 0;
  for (const Range& range : ranges_) size += range.end - range.begin;
  return size;
}

// A higher rank never gets a lower result, so an upper bound stays one.
float Matches::adjusted(double rank, Kind kind) {
  if (kind == Kind::kExact) return kExactRank;
  if (kind == Kind::kTypo) rank = rank > 0 ? rank / kTypoPenalty : rank * kTypoPenalty;
  return static_cast<float>(rank);
}

std::vector<RankedSuggestion> Matches::best(size_t count) const {
  std::priority_queue<Candidate> queue;
  const auto offer = [&](const Subtree& tree, size_t position, const Range& range) {
    if (position < range.end && position + tree.count > range.begin)
      queue.push({adjusted(tree.summary.best_rank(typed_), range.kind), position, &range, &tree});
  };
  for (const Range& range : ranges_) offer(dictionary_.root(), 0, range);

  std::vector<RankedSuggestion> found;
  while (found.size() < count && !queue.empty()) {
    const Candidate top = queue.top();
    queue.pop();
    const Range& range = *top.range;
    if (top.tree == nullptr) {
      found.push_back({top.suggestion, top.rank});
    } else if (top.tree->height > 0) {
      size_t position = top.position;
      for (const Subtree& child : top.tree->branch().used()) {
        offer(child, position, range);
        position += child.count;
      }
    } else {
      const size_t end = std::min(range.end, top.position + top.tree->count);
      for (size_t position = std::max(range.begin, top.position); position < end; position++) {
        const Suggestion* const each = top.tree->leaf().slots[position - top.position];
        const float rank = adjusted(rank_of(each->score, each->length, typed_), range.kind);
        queue.push({rank, position, &range, nullptr, each});
      }
    }
  }
  return found;
}

}  // namespace cobnut::suggestion
