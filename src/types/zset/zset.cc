#include "types/zset/zset.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>

#include "base/numbers.h"
#include "types/listpack/edit.h"
#include "types/listpack/entry_blob.h"
#include "types/listpack/string_pack.h"
#include "types/member_expiry/settled.h"

namespace cobnut {
namespace {

using listpack::Element;
using listpack::EntryBlob;
using listpack::View;

// Redis's text of a score in a listpack. Integers up to 2^62 are written in full, so -0 becomes 0.
// A score that repeats its member is omitted.
class ScoreElement {
 public:
  ScoreElement(double score, const Element& member) {
    if (zset::is_stored_integer(score)) {
      element_ = Element(static_cast<int64_t>(score));
    } else {
      element_ = Element(Bytes(text_, format_double(score, text_)));
    }
    if (repeats(member)) element_ = Element();
  }
  ScoreElement(const ScoreElement&) = delete;
  ScoreElement& operator=(const ScoreElement&) = delete;
  const Element& get() const { return element_; }  // a view of this

 private:
  bool repeats(const Element& member) const {
    if (element_.bytes() != member.bytes() || member.bytes() <= zset::kOmittedScore.size())
      return false;
    char entry[kDoubleTextMax + zset::kOmittedScore.size()];  // the text, and what any entry has
    element_.write(entry);
    return member.is_at(entry);
  }

  char text_[kDoubleTextMax];
  Element element_;
};

// Returns the score of the member at offset `at`. It decodes the member only if that is needed.
double score_at(const View& view, size_t at) {
  const listpack::Value score = view.get(view.next(at));
  return zset::score_of(zset::is_omitted(score) ? view.get(at) : listpack::Value(), score);
}

// Parsing a score costs far more than skipping it, so a search first tests only every 8th pair.
constexpr size_t kPackSearchStride = 8;

// The offset and the rank of the first pair that does not precede, from the front.
// REQUIRES: `stride` is 1, or the pairs that precede come first.
template <typename Precedes>
std::pair<size_t, size_t> partition_pack(const View& view, size_t stride, Precedes precedes) {
  size_t at = view.first(), rank = 0;
  size_t rank_max = view.count() / 2;
  while (rank < rank_max) {
    const size_t step = std::min(stride, rank_max - rank);
    size_t next = view.skip(at, 2 * (step - 1));
    const listpack::Value member = view.read(&next);
    const listpack::Value score = view.read(&next);
    if (precedes(zset::score_of(member, score), member)) {
      at = next;
      rank += step;
    } else {
      rank_max = rank + step - 1;
      stride = 1;
    }
  }
  return {at, rank};
}

}  // namespace

namespace zset {

bool is_stored_integer(double score) {
  constexpr double kMost = 4611686018427387904.0;  // 2^62
  return score >= -kMost && score <= kMost &&
         static_cast<double>(static_cast<int64_t>(score)) == score;
}

double parsed_score(Bytes text) { return parse_double(text).value_or(0); }

}  // namespace zset

// -- reads

ZsetView::ZsetView(Found found, int64_t now_ms) : found_(found), now_ms_(now_ms) {
  if (!found) return;
  large_ = static_cast<SortedSet*>(found->collection());
  has_expired_ = large_ != nullptr && large_->next_expiry_ms() < now_ms;
}

size_t ZsetView::size() const {
  if (!found_) return 0;
  return large_ != nullptr ? large_->elements() : pack().count() / 2;
}

SortedSet::Location ZsetView::find_large(Bytes member, uint64_t hash) const {
  const SortedSet::Location location = large_->find(hash, member);
  return location && !is_expired(location) ? location : SortedSet::Location();
}

std::optional<double> ZsetView::score(Bytes member) const {
  if (!found_) return std::nullopt;
  if (large_ != nullptr) {
    const SortedSet::Location location = find_large(member, SortedSet::hash_of(member));
    return location ? std::optional(location.score()) : std::nullopt;
  }
  const View view = pack();
  const size_t at = view.find(Element(member), view.first(), 1);
  if (at == listpack::kNone) return std::nullopt;
  return score_at(view, at);
}

std::optional<int64_t> ZsetView::deadline_ms(Bytes member) const {
  if (large_ == nullptr) return score(member) ? std::optional(INT64_MAX) : std::nullopt;
  const SortedSet::Location location = find_large(member, SortedSet::hash_of(member));
  return location ? std::optional(location.deadline_ms()) : std::nullopt;
}

std::optional<ZsetView::Ranked> ZsetView::rank(Bytes member) const {
  if (!found_) return std::nullopt;
  if (large_ != nullptr) {
    const SortedSet::Location location = find_large(member, SortedSet::hash_of(member));
    if (!location) return std::nullopt;
    return Ranked{large_->rank(location), location.score()};
  }
  const View view = pack();
  const size_t found = view.find(Element(member), view.first(), 1);
  if (found == listpack::kNone) return std::nullopt;
  size_t rank = 0;
  for (size_t at = view.first(); at != found; at = view.skip(at, 2)) rank++;
  return Ranked{rank, score_at(view, found)};
}

size_t ZsetView::rank_of_score(double score, bool include_equal) const {
  if (!found_) return 0;
  if (score == (include_equal ? HUGE_VAL : -HUGE_VAL)) return include_equal ? size() : 0;
  if (large_ != nullptr) return large_->rank_of_score(score, include_equal);
  const auto precedes = [=](double at, auto&) { return include_equal ? at <= score : at < score; };
  return partition_pack(pack(), kPackSearchStride, precedes).second;
}

size_t ZsetView::rank_of_member(Bytes member, bool include_equal) const {
  if (!found_) return 0;
  if (large_ != nullptr) return large_->rank_of_member(member, include_equal);
  const auto precedes = [=](double, const listpack::Value& at) {
    const int order = listpack::compare(at, member);
    return include_equal ? order <= 0 : order < 0;
  };
  return partition_pack(pack(), 1, precedes)
      .second;  // members are out of order where scores differ
}

ZsetView::Slice ZsetView::slice(size_t begin, size_t end, bool reverse, int64_t offset,
                                int64_t limit) const {
  if (begin >= end || offset < 0) return {};
  Slice slice{.first = reverse ? end - 1 : begin, .span = end - begin, .reverse = reverse};
  auto skipped = static_cast<size_t>(offset);
  const size_t most = limit < 0 ? SIZE_MAX : static_cast<size_t>(limit);
  if (!has_expired_) {
    skipped = std::min(skipped, slice.span);
    slice.span = std::min(slice.span - skipped, most);
    slice.shown = slice.span;
    slice.first = reverse ? slice.first - skipped : slice.first + skipped;
    return slice.span == 0 ? Slice() : slice;
  }
  // Some may have expired: they are neither skipped over nor counted, so each has to be looked at.
  SortedSet::Location location = large_->at_rank(slice.first);
  size_t looked = 0, first = 0, live = 0;
  for (; looked < slice.span && slice.shown < most; looked++) {
    if (!is_expired(location) && live++ >= skipped) {
      if (slice.shown++ == 0) first = looked;
    }
    location = reverse ? large_->previous(location) : large_->next(location);
  }
  if (slice.shown == 0) return {};
  slice.first = reverse ? slice.first - first : slice.first + first;
  slice.span = looked - first;
  return slice;
}

uint64_t ZsetView::scan(uint64_t cursor, size_t count, const Visit& visit_element) const {
  if (large_ == nullptr) {
    visit_all(visit_element);
    return 0;
  }
  return large_->scan(cursor, count, [&](SortedSet::Location location) {
    if (!is_expired(location)) visit_element(location.member(), location.score());
  });
}

// -- changes

namespace {

// What a score does to a member that has the score `current`, or is not there.
Zset::Added judge(std::optional<double> current, double* score, const Zset::AddRules& rules) {
  using enum Zset::Added;
  if (!current) return rules.only_there ? kRefused : kNew;
  if (rules.only_new) return kRefused;
  if (rules.increment) {
    *score += *current;
    if (std::isnan(*score)) return kNotANumber;
  }
  if (rules.only_greater && *score <= *current) return kRefused;
  if (rules.only_less && *score >= *current) return kRefused;
  return *score == *current ? kSame : kChanged;
}

}  // namespace

Zset::Added Zset::add(Bytes member, double* score, const AddRules& rules,
                      const ZsetLimits& limits) {
  if (!found_) {
    if (rules.only_there) return Added::kRefused;
    EntryBlob blob(*keyspace_, db_, key_, found_, Type::kZset, Encoding::kListpack);
    if (!listpack::create(blob, listpack::Nothing())) return Added::kNoMemory;
  }
  if (large_ == nullptr) return add_small(member, score, rules, limits);
  return add_large(member, score, rules);
}

Zset::Added Zset::add_small(Bytes member, double* score, const AddRules& rules,
                            const ZsetLimits& limits) {
  const View view = pack();
  const Element element(member);
  const size_t old = view.find(element, view.first(), 1);
  std::optional<double> current;
  if (old != listpack::kNone) current = score_at(view, old);
  const Added added = judge(current, score, rules);
  if (added != Added::kNew && added != Added::kChanged) return added;
  if (!current && (member.size() > limits.value_bytes || size() >= limits.entries)) {
    if (!promote()) return Added::kNoMemory;
    large_->insert(SortedSet::hash_of(member), member, *score);
    return added;
  }
  return put_small(element, member, *score, old) ? added : Added::kNoMemory;
}

// Inserts the new pair before it erases the old one, so that a failure changes nothing.
bool Zset::put_small(const Element& element, Bytes member, double score, size_t old) {
  const auto precedes = [&](double of, const listpack::Value& value) {
    return of < score || (of == score && listpack::compare(value, member) < 0);
  };
  const size_t at = partition_pack(pack(), kPackSearchStride, precedes).first;
  const ScoreElement score_element(score, element);
  const std::array<Element, 2> elements{element, score_element.get()};
  const listpack::Elements source(elements);
  EntryBlob blob(*keyspace_, db_, key_, found_, Type::kZset, Encoding::kListpack);
  if (!listpack::insert(blob, at, source)) return false;
  if (old == listpack::kNone) return true;
  listpack::erase(blob, old >= at ? old + source.bytes() : old, 2);
  return true;
}

Zset::Added Zset::add_large(Bytes member, double* score, const AddRules& rules) {
  const uint64_t hash = SortedSet::hash_of(member);
  SortedSet::Location location = large_->find(hash, member);
  if (location && is_expired(location)) {
    if (rules.only_there) return Added::kRefused;  // to be reaped, perhaps with the key
    large_->erase(hash, location);
    location = {};
  }
  const Added added =
      judge(location ? std::optional(location.score()) : std::nullopt, score, rules);
  if (added == Added::kNew) {
    large_->insert(hash, member, *score);
    return added;
  }
  if (added != Added::kChanged && added != Added::kSame) return added;
  if (!rules.increment && location.deadline_ms() != INT64_MAX) {
    large_->set_deadline(hash, location, INT64_MAX);
    location = large_->find(hash, member);
    lost_deadlines_ = true;
  }
  if (added == Added::kChanged) large_->set_score(hash, location, *score);
  return added;
}

bool Zset::promote() {
  auto* set = new SortedSet(keyspace_->heap());
  visit_all(
      [&](Bytes member, double score) { set->insert(SortedSet::hash_of(member), member, score); });
  const WriteResult written = keyspace_->reform(
      db_, key_, found_, {.type = Type::kZset, .encoding = Encoding::kSkiplist, .collection = set});
  if (written != WriteResult::kOk) {
    keyspace_->heap().discard(set);
    return false;
  }
  large_ = set;
  return true;
}

bool Zset::erase(Bytes member) {
  if (!found_) return false;
  if (large_ != nullptr) {
    const uint64_t hash = SortedSet::hash_of(member);
    const SortedSet::Location location = find_large(member, hash);
    if (location) large_->erase(hash, location);
    return static_cast<bool>(location);
  }
  const View view = pack();
  const size_t at = view.find(Element(member), view.first(), 1);
  if (at == listpack::kNone) return false;
  EntryBlob blob(*keyspace_, db_, key_, found_, Type::kZset, Encoding::kListpack);
  listpack::erase(blob, at, 2);
  return true;
}

std::vector<std::string> ZsetView::members(size_t first, size_t count) const {
  std::vector<std::string> members;
  if (large_ == nullptr) {
    visit(slice(first, first + count, false),
          [&](Bytes member, double) { members.emplace_back(member); });
    return members;
  }
  SortedSet::Location location = large_->at_rank(first);
  for (; members.size() < count; location = large_->next(location))
    members.emplace_back(location.member());
  return members;
}

void Zset::erase_ranks(size_t first, size_t count) {
  if (count == 0) return;
  if (large_ != nullptr) return large_->erase_ranks(first, count);
  const View view = pack();
  EntryBlob blob(*keyspace_, db_, key_, found_, Type::kZset, Encoding::kListpack);
  listpack::erase(blob, view.skip(view.first(), 2 * first), 2 * count);
}

bool Zset::set_deadline(Bytes member, int64_t deadline_ms) {
  if (large_ == nullptr) {
    if (deadline_ms == INT64_MAX) return true;
    if (!promote()) return false;  // a listpack has no place for deadlines
  }
  const uint64_t hash = SortedSet::hash_of(member);
  const SortedSet::Location location = find_large(member, hash);
  ASSERT(location);
  large_->set_deadline(hash, location, deadline_ms);
  to_arm_ = to_arm_ || deadline_ms != INT64_MAX;
  return true;
}

bool Zset::commit(Event event) {
  keyspace_->committed(db_, key_, event);
  return settled(*keyspace_, db_, key_, found_, size() == 0, to_arm_);
}

// -- whole values

bool zset::begin_pack(size_t elements, const ZsetLimits& limits, std::string* pack) {
  listpack::StringPack storage{*pack};
  return elements <= limits.entries && listpack::create(storage, listpack::Nothing());
}

bool zset::append_to_pack(Bytes member, double score, const ZsetLimits& limits, std::string* pack) {
  if (member.size() > limits.value_bytes) return false;
  listpack::StringPack storage{*pack};
  const Element element(member);
  const ScoreElement score_element(score, element);
  const std::array<Element, 2> elements{element, score_element.get()};
  return listpack::append(storage, listpack::Elements(elements));
}

bool small_form(const SortedSet& set, const ZsetLimits& limits, std::string* pack) {
  if (!zset::begin_pack(set.elements(), limits, pack)) return false;
  for (SortedSet::Location at = set.at_rank(0); at; at = set.next(at)) {
    if (!zset::append_to_pack(at.member(), at.score(), limits, pack)) return false;
  }
  return true;
}

}  // namespace cobnut
