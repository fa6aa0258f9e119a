// Decides whether a failed read means a lost value (T7). A drive that is away for a moment gives
// the same error as a bad block, so an error alone proves nothing.
//
// The place that has failed becomes a suspect, and examine() reads it again each second. Before
// that it reads the witness, which is the start of the last write. If the witness fails, the drive
// is away, and nothing is concluded. If only the suspect keeps failing for the timeout, its segment
// is damaged. From then on that error in that segment means a lost value.
//
// A wrong checksum needs no such proof, unless many reads have failed since the last good witness.
//
// Any thread. Cost: at most 100 KB.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/mutex.h"
#include "tier/segments.h"
#include "tier/state.h"

namespace cobnut::tier {

class ReadErrors {
 public:
  static constexpr size_t kManyErrors = 16;  // at different addresses

  ReadErrors(const Geometry& geometry, const Segments& segments, const Tunables& settings)
      : segment_bytes_(geometry.segment_bytes), segments_(segments), settings_(settings) {}

  // Returns kDamaged or kFailed. `error` is an errno, or 0 for a wrong checksum.
  Fault judge(const Extent& failed, int error);
  void add_suspect(uint64_t address);  // bytes without a checksum make no sense there

  // Makes the reads that are due, if any. REQUIRES: one thread at a time.
  void examine(const Extent& witness, const std::function<bool(const Extent&)>& is_readable);

  bool drive_is_away() const { return is_away_.load(); }

 private:
  struct Suspect {
    Extent extent;
    uint64_t generation = 0;  // generation of the extent's segment
    int64_t due_ms = 0;       // monotonic time, like fails_since_ms
    std::optional<int64_t> fails_since_ms;
    bool is_damaged = false;
  };
  using SuspectId = std::pair<size_t, int>;  // the segment and the error
  using Suspects = std::map<SuspectId, Suspect>;

  Suspects due_suspects() NEEDS(mutex_);
  void note_witness(bool is_readable);
  void note_suspect(SuspectId id, bool is_readable);

  const size_t segment_bytes_;
  const Segments& segments_;
  const Tunables& settings_;
  std::atomic<bool> is_away_{false};
  int64_t next_check_ms_ = 0;  // monotonic; only examine() uses it

  Mutex mutex_;                                   // a leaf
  std::set<uint64_t> recent_ GUARDED_BY(mutex_);  // the addresses that failed after the witness
  Suspects suspects_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::tier
