// What the replies of plain pops wait for (I54).
#include <algorithm>
#include <span>

#include "command_api/changes/effects.h"

namespace cobnut {

void Effects::note_plain_pop(const Request& request, size_t first_change, uint64_t position) {
  for (Change& change : std::span(changes_).subspan(first_change)) change.is_plain_pop = true;
  plain_pops_.emplace_back(&request, position);
}

// A push that is too long to be counted stays an ordinary write.
void Effects::note_push(size_t elements) {
  if (elements > UINT16_MAX) return;
  for (Change& change : std::span(changes_).subspan(first_change_)) {
    if (change.event == Event::kLpush || change.event == Event::kRpush)
      change.pushed = static_cast<uint16_t>(elements);
  }
}

std::optional<uint64_t> Effects::take_noted_pop(const Request& request) {
  const auto noted = std::ranges::find(plain_pops_, &request, &PlainPop::first);
  if (noted == plain_pops_.end()) return std::nullopt;
  const uint64_t position = noted->second;
  plain_pops_.erase(noted);
  return position;
}

}  // namespace cobnut
