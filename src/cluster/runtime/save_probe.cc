#include "cluster/runtime/save_probe.h"

#include "base/thread.h"
#include "cluster/backups/fitness.h"

namespace cobnut::cluster {

bool SaveProbe::fails(const std::shared_ptr<const NodesFile>& file, int64_t now_ms) {
  constexpr int64_t kEveryMs = 5000, kAfterFailureMs = 1000;
  if (began_ms_ == 0) began_ms_ = now_ms;  // The start has just saved the file.
  const int64_t age_ms = now_ms - began_ms_;
  const bool runs = attempt_->runs.load(), has_failed = attempt_->has_failed.load();
  if (runs || age_ms < (has_failed ? kAfterFailureMs : kEveryMs))
    return has_failed || (runs && age_ms >= kDiskHangsMs);

  began_ms_ = now_ms;
  attempt_->runs.store(true);
  const auto attempt = [file, result = attempt_] {
    result->has_failed.store(!file->could_save());
    result->runs.store(false);
  };
  if (Result<Thread> thread = start_thread("save probe", attempt, ThreadKind::kBackground);
      thread.ok()) {
    thread->detach();
  } else {
    attempt_->runs.store(false);
  }
  return has_failed;
}

}  // namespace cobnut::cluster
