#include "persist/aof/replay/rendezvous.h"

namespace cobnut::data_log {

// The work runs under the mutex, so that cancel() cannot let the first thread go on meanwhile.
Status Meetings::meet(const void* place, const std::function<Status()>& work,
                      const std::function<void()>& help) {
  MutexLock lock(mutex_);
  if (is_cancelled_) return Ok{};
  if (waiting_.insert(place).second) {
    while (waiting_.contains(place) && !is_cancelled_) {
      if (help) help();
      changed_.wait_for(lock, kHelpInterval);
    }
    return Ok{};
  }
  Status done = work();
  waiting_.erase(place);
  changed_.notify_all();
  return done;
}

void Meetings::cancel() {
  const MutexLock lock(mutex_);
  is_cancelled_ = true;
  changed_.notify_all();
}

}  // namespace cobnut::data_log
