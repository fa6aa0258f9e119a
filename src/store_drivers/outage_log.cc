#include "store_drivers/outage_log.h"

#include <algorithm>

#include "store_drivers/one_line.h"

namespace cobnut::store_drivers {

void OutageLog::note_failure(unsigned needs, Bytes cause) {
  constexpr size_t kToldCausesMax = 16;
  const std::string line = one_line(cause);
  const MutexLock lock(mutex_);
  failing_ |= needs;
  // A driver may repeat a cause with advice after it.
  if (std::ranges::any_of(told_, [&](Bytes told) { return line.starts_with(told); })) return;
  if (told_.size() == kToldCausesMax) told_.pop_front();
  told_.push_back(line);
  tell_(line);
}

void OutageLog::note_success(unsigned needs) {
  const MutexLock lock(mutex_);
  failing_ &= ~needs;
  if (failing_ != 0 || told_.empty()) return;
  told_.clear();
  tell_("the store works again");
}

}  // namespace cobnut::store_drivers
