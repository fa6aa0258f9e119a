// PruningClock gives the time by which pruning judges the age of points (L11). It leaves out each
// *skip*: a jump of the clock, or a time in which no master archived. A start with a clock that is
// ahead looks just like a start after a long stop, so neither counts towards archive-keep.
//
// The manifests show the skips between histories. A jump within a history becomes an object
// jumps/FROM.TO, so that it outlasts a restart or a failover. One thread at a time.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "archive/catalog.h"
#include "archive/writer/pruning.h"

namespace cobnut::archive {

class PruningClock {
 public:
  static constexpr int64_t kSkipLeastMs = 60'000;  // Shorter skips count as time that has passed.

  struct Reading {
    static Reading now();
    int64_t unix_ms = 0, boot_ms = 0;
  };

  struct Skip {
    int64_t from_ms = 0, to_ms = 0;  // Unix time
    bool is_jump = false;
    auto operator<=>(const Skip&) const = default;
  };

  explicit PruningClock(Reading start) : last_(start) {}

  // Returns whether the clock has jumped since the last reading. Then a pass is due, which saves
  // that jump. Call it often, so that slow drift does not add up.
  bool observe(Reading reading);
  // Returns `retention.now_ms` minus the skips that still protect a point. A forced pass trusts the
  // clock, and forgets the jumps. REQUIRES: `retention.now_ms` is from the last reading.
  Result<int64_t> trusted_ms(Bucket& bucket, const Retention& retention);

 private:
  Result<std::set<Skip>> exchange_jumps(Bucket& bucket, int64_t now_ms);

  Reading last_;
  std::set<Skip> unsaved_;  // The bucket does not have these jumps yet.
  int64_t logged_ms_ = 0;   // The log has told of the skips up to this Unix time.
};

}  // namespace cobnut::archive
