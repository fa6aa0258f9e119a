#include "cluster/slot_sets.h"

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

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
  return join(ranges_of(slots), Bytes(&separator, 1),
              [](const SlotRange& range) { return formatted("{}-{}", range.first, range.last); });
}

std::optional<SlotSet> read_ranges(Bytes text, char separator) {
  SlotSet slots;
  for (int64_t slot = 0; !text.empty();) {
    const int64_t first = parse_int(take_until(text, '-')).value_or(-1);
    const int64_t last = parse_int(take_until(text, separator)).value_or(-1);
    if (first < slot || last < first || last >= kSlots) return std::nullopt;
    for (slot = first; slot <= last; slot++) slots.set(static_cast<size_t>(slot));
  }
  return slots.any() ? std::optional(slots) : std::nullopt;
}

}  // namespace cobnut::cluster
