// The serialized form of a BlockCollection is an *outline* with gaps. Each gap is filled from one
// block of the value's memory, which needs nothing else of the value. DUMP fills the gaps at once,
// and a FrozenValue later. Owner: the thread that holds the value's shard.
#pragma once

#include <cstddef>
#include <functional>

#include "keyspace/values/collection.h"
#include "rdb/writer.h"
#include "types/stream/stream_id.h"

namespace cobnut::suggestion {
struct Suggestion;
}

namespace cobnut::rdb {

struct Gap {
  void (*write)(Writer& out, const Gap& gap);
  const char* block;
  StreamId first = {};  // set only for a block of a stream's entries
  size_t bytes = 0;     // set only for a block that does not know its size
  // The size of the block if it is compressed. A copy of these bytes can then stand in for it.
  size_t compressed_bytes = 0;

  void fill(Writer& out) const { write(out, *this); }
};

// These write the value type and the outline. They call `at_gap` when `out` has reached a gap.
using AtGap = std::function<void(const Gap&)>;
void outline_list(Writer& out, const Collection& value, const AtGap& at_gap);
void outline_stream(Writer& out, const Collection& value, const AtGap& at_gap);
// The gaps may be filled in any order.
void outline_suggestions(Writer& out, const Collection& value, const AtGap& at_gap);
void save_suggestion(Writer& out, const suggestion::Suggestion& saved);
// Each gap stands for at most kFilterGapBytes of the blob, as they are.
constexpr size_t kFilterGapBytes = 32 << 10;
void outline_filter(Writer& out, const Collection& value, const AtGap& at_gap);
// The first gap has no block, and its `bytes` must be set before it is filled. It stands for the
// length of the text, which is all that follows it except the last byte.
void outline_document(Writer& out, const Collection& value, const AtGap& at_gap);

}  // namespace cobnut::rdb
