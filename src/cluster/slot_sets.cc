#include "cluster/slot_sets.h"

#include <algorithm>

#include "base/numbers.h"

namespace cobnut::cluster {

SlotSet slots_in(std::span<const SlotRange> ranges) {
  SlotSet slots;
  for (const SlotRange& range : ranges) {
    for (uint32_t slot = range.first; slot <= range.last; slot++) slots.set(slot);
  }
  return slots;
}

std::vector<SlotRange> ranges_of(const SlotSet& slots) {
  if (slots.all()) return {SlotRange{0, kSlots - 1}};
  std::vector<SlotRange> ranges;
  for_each_slot(slots, [&](uint16_t slot) {
    if (ranges.empty() || ranges.back().last + 1 != slot) ranges.push_back({slot, slot});
    ranges.back().last = slot;
  });
  return ranges;
}

std::string ranges_text(const SlotSet& slots, char separator) {
  std::string text;
  for (const SlotRange& range : ranges_of(slots)) {
    if (!text.empty()) text += separator;
    text += to_text(range.first) + "-" + to_text(range.last);
  }
  return text;
}

std::optional<SlotSet> read_ranges(Bytes text, char separator) {
  SlotSet slots;
  for (int64_t slot = 0; !text.empty();) {
    const int64_t first = parse_int(cut_field(&text, '-')).value_or(-1);
    const int64_t last = parse_int(cut_field(&text, separator)).value_or(-1);
    if (first < slot || last < first || last >= kSlots) return std::nullopt;
    for (slot = first; slot <= last; slot++) slots.set(static_cast<size_t>(slot));
  }
  return slots.any() ? std::optional(slots) : std::nullopt;
}

Bytes cut_field(Bytes* text, char separator) {
  const Bytes front = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(front.size() + 1, text->size()));
  return front;
}

}  // namespace cobnut::cluster
