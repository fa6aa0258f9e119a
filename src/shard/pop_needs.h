// The change feed positions that the backups must reach before the reply of a plain pop may leave
// early (I54). Shard::log_needs cannot tell: it has one position for all
// keys of the shard, and each pop raises it.
//
// A queue with a backlog gets new elements at one end, and gives old ones at the other. So the
// latest pushes are counted. If a pop leaves at least that many elements, it has taken none of
// them.
//
// Keys share a fixed number of buckets, so a pop may also wait for a write to another key. A shard
// gets this object at its first such pop. Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/hash.h"
#include "keyspace/mutation.h"

namespace cobnut {

class PopNeeds {
 public:
  // Elements at one end of a list. `push` is the event of a push at that end, or Event::kNone.
  struct Elements {
    Event push = Event::kNone;
    uint64_t count = 0;
  };

  // Takes the shard's log_needs.backups. Call it before each of the other functions. If that
  // position was set without a note here, as for a new master's first roster, all pops wait for it.
  void follow(uint64_t shard_position);

  // Each of these notes a change that raises the shard's position to `position`.
  void note_pop(uint64_t position);
  void note_write(Position key, uint64_t position);
  // `answered` is a position that the backups have.
  void note_push(Position key, Elements pushed, uint64_t position, uint64_t answered);

  // `left` is what the pop has left of a list, counted from the other end.
  uint64_t position_for(Position key, Elements left) const;

 private:
  static constexpr size_t kBuckets = 64;
  struct Pushes {
    uint64_t elements = 0;
    uint64_t position = 0;  // after the last push
  };
  struct Bucket {
    uint64_t written = 0;  // the position of the last write that is not counted below
    // The pushes at one end. The backups have all that came before `older`.
    Event push = Event::kNone;
    Pushes older, newer;
  };

  uint64_t shard_position_ = 0;  // after the last note
  uint64_t floor_ = 0;           // every pop waits for it
  std::array<Bucket, kBuckets> buckets_;
};

}  // namespace cobnut
