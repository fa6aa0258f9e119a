// How a MemberTable or a SortedSet tells a snapshot of each change to a member, before it happens.
// Other collections tell nothing of their elements. Owner: the thread that holds the shard.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut {

// A member of a hash, a set or a sorted set. The views are valid until the collection changes.
struct MemberView {
  Bytes name;
  Bytes value = {};                 // in a hash
  double score = 0;                 // in a sorted set
  int64_t deadline_ms = INT64_MAX;  // Unix time; INT64_MAX: none
};

class MemberObserver {
 public:
  virtual ~MemberObserver() = default;

  // The collection may be in the middle of a change, so these must not look members up.
  virtual void before_insert(Bytes name) = 0;
  virtual void before_erase(const MemberView& member) = 0;
  // The member gets another value, score or deadline. The call may be repeated.
  void before_update(const MemberView& member) {
    before_erase(member);
    before_insert(member.name);
  }

  // No key has the collection any more. It is freed after the observation has ended.
  virtual void on_discard() = 0;
  // The collection goes to another shard. ENSURES: the observation has ended.
  virtual void before_move() = 0;
};

}  // namespace cobnut
