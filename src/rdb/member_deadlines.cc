#include "rdb/member_deadlines.h"

#include "base/assert.h"
#include "rdb/reader.h"
#include "rdb/writer.h"

namespace cobnut::rdb {
namespace {

constexpr int64_t kNone = -1;

ValueType type_of(Bytes body) { return static_cast<ValueType>(body[0]); }

}  // namespace

bool has_deadlines(Bytes body) {
  ASSERT(!body.empty());
  const ValueType type = type_of(body);
  return type == ValueType::kHashMetadata || type == ValueType::kSetDeadlines ||
         type == ValueType::kZsetDeadlines;
}

// A field has its deadline in front, counted from the earliest one, which is 1; 0: none. Any other
// member has its deadline behind it, and in a sorted set its score before that.
WithoutDeadlines without_deadlines(Bytes body) {
  ASSERT(has_deadlines(body));
  const bool is_hash = type_of(body) == ValueType::kHashMetadata;
  const bool is_zset = type_of(body) == ValueType::kZsetDeadlines;
  Reader in(body.substr(1));
  Writer out(LongTexts::kPlain);
  out.type(is_hash ? ValueType::kHash : is_zset ? ValueType::kZset2 : ValueType::kSet);
  const int64_t earliest_ms = is_hash ? in.fixed<int64_t>() : 0;
  const uint64_t members = in.length();
  out.length(members);
  WithoutDeadlines value;
  std::string name_scratch, value_scratch;
  for (uint64_t i = 0; i < members && !in.failed(); i++) {
    const int64_t after = is_hash ? static_cast<int64_t>(in.length()) : 0;
    int64_t deadline_ms = after == 0 ? kNone : earliest_ms + after - 1;
    const Bytes name = in.text(&name_scratch);
    out.text(name);
    if (is_hash) out.text(in.text(&value_scratch));
    if (is_zset) out.double_binary(in.double_binary());
    if (!is_hash) deadline_ms = in.fixed<int64_t>();
    if (deadline_ms != kNone) value.by_deadline[deadline_ms].emplace_back(name);
  }
  ASSERT(!in.failed());
  value.body = out.take();
  return value;
}

}  // namespace cobnut::rdb
