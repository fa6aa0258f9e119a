#include "archive/writer/health.h"

#include <utility>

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
  log::warning("archive", "{} has failed, and is retried: {}", kWorkOfSource[source],
               printable(error));
}

void Health::recover(Source source) {
  MutexLock lock(mutex_);
  const bool had_failed = !failures_[source].error.empty();
  failures_[source] = {};
  lock.unlock();
  if (had_failed) log::info("archive", "{} no longer fails", kWorkOfSource[source]);
}

void Health::note_damage(const PieceId& id, const std::string& problem) {
  MutexLock lock(mutex_);
  if (damaged_.contains(id)) return;
  damaged_.add(PieceRun{id, 1});
  lock.unlock();
  errors++;
  log::warning("archive", "{}. The points that need it cannot be restored", printable(problem));
}

bool Health::has_damage(const ArchivedFile& file) const {
  const MutexLock lock(mutex_);
  for (const PieceRun& run : file.runs) {
    for (const auto& [first, end] : damaged_.ranges()) {
      const bool overlaps = first.number < run.first.number + run.count && run.first.number < end;
      if (overlaps && first.series == run.first.series) return true;
    }
  }
  return false;
}

std::string Health::error() const {
  const MutexLock lock(mutex_);
  for (const Failure& failure : failures_) {
    if (!failure.error.empty()) return failure.error;
  }
  return {};
}

void Timeline::note_catalog(Catalog catalog) {
  const MutexLock lock(mutex_);
  catalog_ = std::move(catalog);
}

void Timeline::note_manifest(const History& own) {
  const MutexLock lock(mutex_);
  own_ = own;
}

ArchiveTimeline Timeline::read() const {
  MutexLock lock(mutex_);
  Catalog catalog = catalog_;
  if (own_ && own_->newest_base.number != 0) {
    ListedHistory& own = catalog.histories[own_->name];
    static_cast<History&>(own) = *own_;
    own.is_readable = true;
    own.bases.insert(own.newest_base);
  }
  lock.unlock();
  ArchiveTimeline timeline;
  for (const auto& [name, history] : catalog.histories) {
    if (!history.is_restorable()) continue;
    timeline.spans.push_back({history.oldest_ms(), catalog.end_ms_of(history)});
    for (const Flush& flush : history.flushes) {
      if (history.base_before(flush) != nullptr)
        timeline.flushes.push_back({flush.time_ms, flush.db, history.point_before(flush)});
    }
  }
  return timeline;
}

}  // namespace cobnut::archive
