// Sets of slots as ranges and as text. Any thread, no state.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server_state/cluster_view.h"

namespace cobnut::cluster {

SlotSet slots_in(std::span<const SlotRange> ranges);
std::vector<SlotRange> ranges_of(const SlotSet& slots);  // ascending

std::string ranges_text(const SlotSet& slots, char separator = ' ');  // "0-99 200-200"
// Nothing: the text has no range, or its ranges do not ascend.
std::optional<SlotSet> read_ranges(Bytes text, char separator = ' ');

// Takes the text before the separator off the front.
Bytes cut_field(Bytes* text, char separator);

template <typename Visit>
void for_each_slot(const SlotSet& slots, const Visit& visit) {
  if (slots.none()) return;
  for (uint32_t slot = 0; slot < kSlots; slot++)
    if (slots[slot]) visit(static_cast<uint16_t>(slot));
}

// The slots of the set for which `is_chosen` says true.
template <typename Predicate>
SlotSet slots_where(const SlotSet& slots, const Predicate& is_chosen) {
  SlotSet chosen;
  for_each_slot(slots, [&](uint16_t slot) { chosen[slot] = is_chosen(slot); });
  return chosen;
}

}  // namespace cobnut::cluster
