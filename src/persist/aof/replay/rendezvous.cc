#include "persist/aof/replay/rendezvous.h"

namespace cobnut::aof {

// The work runs under the mutex, so that cancel() cannot let the first thread go on meanwhile.
Status Rendezvous::meet(const void* record, const std::function<Status()>& work,
                        const std::function<void()>& help) {
  MutexLock lock(mutex_);
  if (is_cancelled_) return Ok{};
  if (waiting_.insert(record).second) {
    while (waiting_.contains(record) && !is_cancelled_) {
      if (help) help();
      changed_.wait_for(lock, kHelpInterval);
    }
    return Ok{};
  }
  Status done = work();
  waiting_.erase(record);
  changed_.notify_all();
  return done;
}

void Rendezvous::cancel() {
  const MutexLock lock(mutex_);
  is_cancelled_ = true;
  changed_.notify_all();
}

}  // namespace cobnut::aof
