// Visits the members of a large hash, set or sorted set in steps, between which it may change. A
// member that stays unchanged throughout is visited exactly once.
//
// A table is walked in the order of its hashes. A sorted set is walked from its highest member
// down, which is the order that loads fastest. Owner: the thread that holds the value's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "keyspace/values/entry.h"
#include "keyspace/values/member_observer.h"

namespace cobnut::rdb {

class MemberWalk {
 public:
  // REQUIRES: has_member_ranges(entry). The collection outlives the walk; the entry need not.
  static std::unique_ptr<MemberWalk> of(const Entry& entry);
  virtual ~MemberWalk() = default;

  // These two are about the members that have not expired at `now_ms`.
  virtual size_t living(int64_t now_ms) const = 0;
  virtual bool has_deadlines(int64_t now_ms) const = 0;

  // Visits about `count` members. False: the walk has ended, and may not be used any more.
  using Visit = std::function<void(const MemberView&)>;
  virtual bool step(size_t count, const Visit& visit) = 0;
  virtual bool has_passed(const MemberView& member) const = 0;
  virtual bool may_meet(Bytes name) const = 0;  // in a later step, with whatever value or score
};

}  // namespace cobnut::rdb
