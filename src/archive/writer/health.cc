#include "archive/writer/health.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kLogFailureEveryMs = 60'000;
constexpr const char* kWorkOfSource[] = {"transferring", "archiving", "pruning"};

}  // namespace

void Health::fail(Source source, const std::string& error) {
  errors++;
  const int64_t now_ms = monotonic_clock_ms();
  MutexLock lock(mutex_);
  Failure& failure = failures_[source];
  failure.error = error;
  if (now_ms < failure.logs_from_ms) return;
  failure.logs_from_ms = now_ms + kLogFailureEveryMs;
  lock.unlock();
  log::warning("archive", "%s has failed, and is retried: %s", kWorkOfSource[source],
               printable(error).c_str());
}

void Health::recover(Source source) {
  MutexLock lock(mutex_);
  const bool had_failed = !failures_[source].error.empty();
  failures_[source] = {};
  lock.unlock();
  if (had_failed) log::info("archive", "%s no longer fails", kWorkOfSource[source]);
}

std::string Health::error() const {
  const MutexLock lock(mutex_);
  for (const Failure& failure : failures_) {
    if (!failure.error.empty()) return failure.error;
  }
  return {};
}

}  // namespace cobnut::archive
