#include "cluster/moves/move_record.h"

#include <algorithm>
#include <array>

#include "base/numbers.h"
#include "cluster/bus_message.h"

namespace cobnut::cluster {
namespace {

constexpr std::array<Bytes, 4> kKindNames = {"given", "arriving", "taken", "dropped"};

// Takes the text before the separator off the front.
Bytes cut_at(Bytes* text, char separator) {
  const Bytes front = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(front.size() + 1, text->size()));
  return front;
}

}  // namespace

std::string value_of(const MoveRecord& record) {
  return std::string(kKindNames[static_cast<size_t>(record.kind)]) + " " + record.peer + " " +
         record.peer_group + " " + ranges_text(record.slots);
}

std::optional<MoveRecord> read_move_record(Bytes full_name, Bytes value) {
  if (!full_name.starts_with(MoveRecord::kPrefix)) return std::nullopt;
  const auto* const kind = std::ranges::find(kKindNames, cut_at(&value, ' '));
  if (kind == kKindNames.end()) return std::nullopt;
  MoveRecord record;
  record.name = full_name.substr(MoveRecord::kPrefix.size());
  record.kind = static_cast<MoveRecord::Kind>(kind - kKindNames.begin());
  record.peer = cut_at(&value, ' ');
  record.peer_group = cut_at(&value, ' ');
  if (!is_node_id(record.name) || !is_node_id(record.peer) || !is_node_id(record.peer_group))
    return std::nullopt;
  for (int64_t slot = 0; !value.empty();) {
    const int64_t first = parse_int(cut_at(&value, '-')).value_or(-1);
    const int64_t last = parse_int(cut_at(&value, ' ')).value_or(-1);
    if (first < slot || last < first || last >= kSlots) return std::nullopt;
    for (slot = first; slot <= last; slot++) record.slots.set(static_cast<size_t>(slot));
  }
  return record.slots.any() ? std::optional(record) : std::nullopt;
}

SlotSet slots_in(std::span<const SlotRange> ranges) {
  SlotSet slots;
  for (const SlotRange& range : ranges) {
    for (uint32_t slot = range.first; slot <= range.last; slot++) slots.set(slot);
  }
  return slots;
}

std::vector<SlotRange> ranges_of(const SlotSet& slots) {
  std::vector<SlotRange> ranges;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (!slots[slot]) continue;
    const auto number = static_cast<uint16_t>(slot);
    if (slot == 0 || !slots[slot - 1]) ranges.push_back({number, number});
    ranges.back().last = number;
  }
  return ranges;
}

std::string ranges_text(const SlotSet& slots) {
  std::string text;
  for (const SlotRange& range : ranges_of(slots))
    text += (text.empty() ? "" : " ") + to_text(range.first) + "-" + to_text(range.last);
  return text;
}

}  // namespace cobnut::cluster
