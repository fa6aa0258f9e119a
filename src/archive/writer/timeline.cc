#include "archive/writer/timeline.h"

#include <utility>

namespace cobnut::archive {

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
