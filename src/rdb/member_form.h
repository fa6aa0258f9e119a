// The forms in which a hash, a set or a sorted set is written member by member.
#pragma once

#include <cstddef>
#include <cstdint>

#include "keyspace/values/member_observer.h"
#include "keyspace/values/value_types.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

class MemberForm {
 public:
  // Chooses a form that the reader of `out` knows, and writes all that precedes the members. No
  // member's deadline is before `earliest_ms`, which is INT64_MAX if none has one.
  static MemberForm begin(Writer& out, Type type, size_t members, int64_t earliest_ms);

  void write(Writer& out, const MemberView& member) const;

 private:
  Type type_ = Type::kHash;
  ValueType form_ = ValueType::kHash;
  bool has_deadlines_ = false;
  int64_t earliest_ms_ = 0;
};

}  // namespace cobnut::rdb
