// Health collects the errors and counters of the archive's threads, for INFO, the server log and
// the console. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "archive/catalog.h"
#include "archive/piece_set.h"
#include "base/mutex.h"
#include "server_state/archive.h"

namespace cobnut::archive {

// Timeline remembers what the archive's threads have last seen of the bucket, for the console. So
// an open console costs no request.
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

class Health {
 public:
  // An error comes from a request that is being retried, from a history that was given up, or from
  // the pruner. Each source keeps its latest error.
  enum Source : uint8_t { kTransfer, kHistory, kPruning, kSources };

  // Notes an error. While a source keeps failing, it is logged once a minute.
  void fail(Source source, const std::string& error);
  void recover(Source source);
  // Returns the error of the first source that has one, or an empty text.
  std::string error() const;

  // Logs and counts a damaged piece, once. No later base uses such a piece.
  void note_damage(const PieceId& id, const std::string& problem);
  bool has_damage(const ArchivedFile& file) const;

  std::atomic<uint64_t> sent_bytes{0}, bases{0}, errors{0}, gaps{0}, compression_us{0};
  std::atomic<bool> has_counted_gap{false};  // `gaps` has the one before the next history.
  Timeline timeline;

 private:
  struct Failure {
    std::string error;
    int64_t logs_from_ms = 0;  // No error is logged before this monotonic time.
  };

  mutable Mutex mutex_;
  std::array<Failure, kSources> failures_ GUARDED_BY(mutex_);
  PieceSet damaged_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::archive
