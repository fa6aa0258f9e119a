// The background walk that gives a new layout to the hashes that were written before it was
// learned. That is no change of a key, so no listener hears of it. A cold hash stays as it is.
//
// Owner: the thread that holds the shard.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "keyspace/sliced_walk.h"

namespace cobnut {

class HashRepacker {
 public:
  explicit HashRepacker(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Works until about this monotonic time. Returns true if more work is left for later.
  bool run(int64_t deadline_us);
  // Does a whole walk without a pause, for a loader. With `learns`, every hash is a sample.
  void repack_all(bool learns);

 private:
  bool is_wanted() const;
  void end_walk();

  Keyspace& keyspace_;
  uint64_t additions_seen_ = 0;  // LayoutTable::additions() when the last walk began
  int64_t rests_until_ms_ = 0;   // monotonic
  std::optional<SlicedWalk> walk_;
  std::vector<std::string> keys_;  // keys from the walk's last step that are not repacked yet
};

}  // namespace cobnut
