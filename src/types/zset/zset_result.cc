#include "types/zset/zset_result.h"

#include <algorithm>

#include "types/zset/sorted_set_filler.h"

namespace cobnut {

std::span<const ZsetResult::Element> ZsetResult::sorted() {
  const auto precedes = [](const Element& a, const Element& b) {
    return a.score < b.score || (a.score == b.score && a.member < b.member);
  };
  // The elements mostly come in sorted runs, which suit a merge sort.
  if (!std::is_sorted(elements_.begin(), elements_.end(), precedes))
    std::stable_sort(elements_.begin(), elements_.end(), precedes);
  return elements_;
}

Value ZsetResult::build(CollectionHeap& heap, const ZsetLimits& limits, std::string* pack) {
  const std::span<const Element> elements = sorted();
  ASSERT(!elements.empty());
  bool is_small = zset::begin_pack(size(), limits, pack);
  for (size_t i = 0; is_small && i < size(); i++)
    is_small = zset::append_to_pack(elements[i].member, elements[i].score, limits, pack);
  if (is_small) return {.type = Type::kZset, .encoding = Encoding::kListpack, .bytes = *pack};

  auto* const set = new SortedSet(heap);
  // The filler plans its index with a tenth to spare. Without that, it is as small as a grown one.
  SortedSet::Filler filler(*set, size() - size() / 10);
  for (size_t i = size(); i-- > 0;) ASSERT(filler.add(elements[i].member, elements[i].score));
  ASSERT(filler.finish());
  return {.type = Type::kZset, .encoding = Encoding::kSkiplist, .collection = set};
}

}  // namespace cobnut
