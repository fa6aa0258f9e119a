// A queue of cached keys that must be removed from memory at given times, because they may be stale
// by then. A map's staleness is measured from its oldest queued key. So if a removal is late, the
// map exceeds its max-stale setting, and the server stops serving the map (F4).
//
// Each key costs about 60 bytes, or 110 with add_once(), plus its name. Times are monotonic. The
// class does no I/O and takes no lock.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <unordered_set>

#include "base/hash.h"

namespace cobnut::store {

class DropSchedule {
 public:
  static constexpr size_t kKeysMax = 1'000'000, kNameBytesMax = 128 << 20;
  static constexpr int64_t kNone = INT64_MAX;

  struct Times {
    int64_t due_ms;  // when the key is to be dropped
    // While this key is queued, its map's staleness is measured from this time, or an earlier one.
    int64_t as_of_ms;
  };
  // Queues a key. REQUIRES: due_ms and as_of_ms never decrease from call to call, and add() and
  // add_once() are not mixed on one schedule.
  void add(Bytes key, Times times);
  // Like add(), but does nothing if the key is already queued.
  void add_once(Bytes key, Times times);
  std::optional<std::string> take_due(int64_t now_ms);

  int64_t next_due_ms() const { return drops_.empty() ? kNone : drops_.front().times.due_ms; }
  int64_t as_of_ms() const;
  // Returns true if the queue was too full for a key. The caller must then drop the map's keys.
  bool has_overflowed() const { return lost_as_of_ms_ != kNone; }

 private:
  struct Drop {
    std::string key;
    Times times;
  };

  std::deque<Drop> drops_;
  std::unordered_set<Bytes, KeyedHash> names_;  // views of the keys that add_once() has added
  size_t name_bytes_ = 0;
  // If the queue was too full for a key, the map counts as stale since this time. Otherwise kNone.
  int64_t lost_as_of_ms_ = kNone;
};

}  // namespace cobnut::store
