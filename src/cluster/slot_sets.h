// Converts sets of slots to and from ranges and text. Any thread may call these functions.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server_state/cluster_view.h"

namespace cobnut::cluster {

SlotSet slots_in(std::span<const SlotRange> ranges);
std::vector<SlotRange> ranges_of(const SlotSet& slots);  // The ranges are in ascending order.

std::string ranges_text(const SlotSet& slots, char separator = ' ');  // "0-99 200-200"
// Parses the result of ranges_text(). Returns nullopt if the text is malformed, has no range, or
// has ranges that do not ascend.
std::optional<SlotSet> read_ranges(Bytes text, char separator = ' ');

template <typename Visit>
void for_each_slot(const SlotSet& slots, const Visit& visit) {
  if (slots.none()) return;
  for (uint32_t slot = 0; slot < kSlots; slot++)
    if (slots[slot]) visit(static_cast<uint16_t>(slot));
}

// Returns the slots of the set for which `is_chosen` returns true.
template <typename Predicate>
SlotSet slots_where(const SlotSet& slots, const Predicate& is_chosen) {
  SlotSet chosen;
  for_each_slot(slots, [&](uint16_t slot) { chosen[slot] = is_chosen(slot); });
  return chosen;
}

}  // namespace cobnut::cluster
