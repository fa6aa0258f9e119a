#include "rdb/member_form.h"

#include "base/assert.h"

namespace cobnut::rdb {
namespace {

ValueType form_for(Type type, Deadlines deadlines) {
  using enum ValueType;
  if (type == Type::kSet) return deadlines == Deadlines::kAll ? kSetDeadlines : kSet;
  if (type == Type::kZset) return deadlines == Deadlines::kAll ? kZsetDeadlines : kZset2;
  ASSERT(type == Type::kHash);
  if (deadlines == Deadlines::kNone) return kHash;
  return deadlines == Deadlines::kValkeyFields ? kHash2 : kHashMetadata;
}

}  // namespace

MemberForm MemberForm::begin(Writer& out, Type type, size_t members, int64_t earliest_ms) {
  const bool some_expire = earliest_ms != INT64_MAX;
  const ValueType plain = form_for(type, Deadlines::kNone);
  MemberForm chosen;
  chosen.type_ = type;
  chosen.form_ = some_expire ? form_for(type, out.deadlines()) : plain;
  chosen.has_deadlines_ = chosen.form_ != plain;
  chosen.earliest_ms_ = earliest_ms;

  if (some_expire && !chosen.has_deadlines_) out.note_losses(kLostTtls);
  out.type(chosen.form_);
  if (chosen.form_ == ValueType::kHashMetadata) {
    out.needs_version(kVersionFieldDeadlines);
    out.fixed(earliest_ms);
  }
  out.length(members);
  return chosen;
}

// Redis has the deadline of a field in front: 0 for none, else counted from the earliest, which
// is 1. The other forms have it at the end, with -1 for none.
void MemberForm::write(Writer& out, const MemberView& member) const {
  ASSERT_OP(member.deadline_ms, >=, earliest_ms_);
  const bool expires = member.deadline_ms != INT64_MAX;
  const bool is_in_front = form_ == ValueType::kHashMetadata;
  if (is_in_front)
    out.length(expires ? static_cast<uint64_t>(member.deadline_ms - earliest_ms_ + 1) : 0);
  out.text(member.name);
  if (type_ == Type::kHash) out.text(member.value);
  if (type_ == Type::kZset) out.double_binary(member.score);
  if (has_deadlines_ && !is_in_front) out.fixed(expires ? member.deadline_ms : int64_t{-1});
}

}  // namespace cobnut::rdb
