#include "store/pending_writes.h"

#include <algorithm>
#include <iterator>

#include "base/store_protocol.h"

namespace cobnut::store {
namespace {

// O16. No delete can destroy such a write. An earlier cascade may well have taken its row.
bool is_aside_without_row(const OutboxEntry& entry) {
  return entry.set_aside.starts_with(kMissingRowHead) && entry.set_aside.ends_with(kMissingRowTail);
}

}  // namespace

void NumberRanges::seal() {
  std::ranges::sort(ranges_);
  uint64_t furthest = 0;
  for (auto& range : ranges_) range.second = furthest = std::max(furthest, range.second);
}

uint64_t NumberRanges::extend(uint64_t number) const {
  const auto after = std::ranges::upper_bound(ranges_, std::pair(number, uint64_t{UINT64_MAX}));
  return after == ranges_.begin() ? number : std::max(number, std::prev(after)->second);
}

uint64_t delete_number_of(const OutboxEntry& entry) {
  return entry.is_delete() ? entry.order : entry.through.delete_number;
}

void PendingWrites::add(const OutboxEntry& entry, const std::string& map_name) {
  if (entry.first_write == 0 || entry.answer == OutboxEntry::Answer::kStored) return;
  if (is_aside_without_row(entry)) return;
  if (const uint64_t deleted = delete_number_of(entry))
    return replaced.add(entry.first_write, deleted);
  first = std::min(first, entry.first_write);
  if (entry.set_aside.empty() || entry.first_write >= first_aside) return;
  first_aside = entry.first_write;
  map_of_aside = map_name;
}

}  // namespace cobnut::store
