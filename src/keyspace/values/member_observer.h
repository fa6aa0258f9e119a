// The interface by which a MemberTable or a SortedSet notifies a snapshot before each change to a
// member. Other collections do not report changes of their elements.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut {

// A member of a hash, a set or a sorted set. The views are valid until the collection changes.
struct MemberView {
  Bytes name;
  Bytes value = {};                 // set only for the field of a hash
  double score = 0;                 // set only for the member of a sorted set
  int64_t deadline_ms = INT64_MAX;  // expiry time in Unix ms, or INT64_MAX if it has no TTL
};

class MemberObserver {
 public:
  virtual ~MemberObserver() = default;

  // The collection may be in the middle of a change, so these callbacks must not look members up.
  virtual void before_insert(Bytes name) = 0;
  virtual void before_erase(const MemberView& member) = 0;
  // Called before the member gets another value, score or deadline. The call may be repeated.
  void before_update(const MemberView& member) {
    before_erase(member);
    before_insert(member.name);
  }

  // Called when no key holds the collection any more. It is freed after the observation has ended.
  virtual void on_discard() = 0;
  // Called before the collection moves to another shard. ENSURES: the observation has ended.
  virtual void before_move() = 0;
};

}  // namespace cobnut
