// The keys of a followed map that are to be dropped at a later time, in the order of these times.
// Until a key is dropped, the map can be no fresher than that key. So if a drop is late, the map is
// not served (F4).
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
    int64_t due_ms;    // when the key is to be dropped
    int64_t as_of_ms;  // While the key waits, the map is fresh at most as of this time.
  };
  // REQUIRES: neither time is before that of an earlier call. A schedule is filled either by add()
  // or by add_once(), but not by both.
  void add(Bytes key, Times times);
  void add_once(Bytes key, Times times);  // A key that is waiting already keeps its times.
  std::optional<std::string> take_due(int64_t now_ms);

  int64_t next_due_ms() const { return drops_.empty() ? kNone : drops_.front().times.due_ms; }
  int64_t as_of_ms() const;
  // Returns true if a key has found no room. Only a reset of the map can drop that key.
  bool has_overflowed() const { return lost_as_of_ms_ != kNone; }

 private:
  struct Drop {
    std::string key;
    Times times;
  };

  std::deque<Drop> drops_;
  std::unordered_set<Bytes, KeyedHash> names_;  // It points to the keys that add_once() has added.
  size_t name_bytes_ = 0;
  int64_t lost_as_of_ms_ = kNone;  // the as_of_ms of a key that has found no room
};

}  // namespace cobnut::store
