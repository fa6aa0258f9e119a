#include "store_program/outage_log.h"

#include <algorithm>

#include "store_program/one_line.h"

namespace cobnut::store_program {

void OutageLog::note_failure(unsigned needs, Bytes cause) {
  constexpr size_t kToldCausesMax = 16;
  const std::string line = one_line(cause);
  const MutexLock lock(mutex_);
  failing_ |= needs;
  // A driver may repeat a cause with advice after it.
  if (std::ranges::any_of(logged_causes_, [&](Bytes told) { return line.starts_with(told); }))
    return;
  if (logged_causes_.size() == kToldCausesMax) logged_causes_.pop_front();
  logged_causes_.push_back(line);
  tell_(Level::kWarning, line);
}

void OutageLog::note_success(unsigned needs) {
  const MutexLock lock(mutex_);
  failing_ &= ~needs;
  if (failing_ != 0 || logged_causes_.empty()) return;
  logged_causes_.clear();
  tell_(Level::kNotice, "the store works again");
}

}  // namespace cobnut::store_program
