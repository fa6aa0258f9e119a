// The keys that are to be dropped at a later time, in the order of these times. Until a key is
// dropped, the map can be no fresher than that key. So a drop that is late shuts the gate (F4).
//
// Cost: about 60 bytes for each key, or 110 by add_once(), plus its name. Times are monotonic.
// Pure.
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
    int64_t due_ms;
    int64_t as_of_ms;  // what Freshness::extend() may get while the key waits
  };
  // REQUIRES: neither time is before that of an earlier call, and all calls are of one kind.
  void add(Bytes key, Times times);
  void add_once(Bytes key, Times times);  // a key that waits already keeps its times
  std::optional<std::string> take_due(int64_t now_ms);

  int64_t next_due_ms() const { return drops_.empty() ? kNone : drops_.front().times.due_ms; }
  int64_t as_of_ms() const;
  // A key has found no room, so only a reset can drop it.
  bool has_overflowed() const { return lost_as_of_ms_ != kNone; }

 private:
  struct Drop {
    std::string key;
    Times times;
  };

  std::deque<Drop> drops_;
  std::unordered_set<Bytes, KeyedHash> names_;  // views of the keys that add_once() has added
  size_t name_bytes_ = 0;
  int64_t lost_as_of_ms_ = kNone;
};

}  // namespace cobnut::store
