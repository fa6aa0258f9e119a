// Timeline remembers what the archive's threads have last seen of the bucket, for the console. So
// an open console costs no request. Any thread.
#pragma once

#include <optional>

#include "archive/catalog.h"
#include "base/mutex.h"
#include "server_state/archive.h"

namespace cobnut::archive {

class Timeline {
 public:
  void note_catalog(Catalog catalog);
  void note_manifest(const History& own);
  ArchiveTimeline read() const;

 private:
  mutable Mutex mutex_;
  Catalog catalog_ GUARDED_BY(mutex_);
  std::optional<History> own_ GUARDED_BY(mutex_);  // It may be newer than the catalog.
};

}  // namespace cobnut::archive
