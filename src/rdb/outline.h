// The serialized form of a list or a stream is an *outline* with gaps. Each gap is filled from one
// block of the value's memory, which needs nothing else of the value. DUMP fills the gaps at once,
// and a FrozenValue later. Owner: the thread that holds the value's shard.
#pragma once

#include <cstddef>
#include <functional>

#include "keyspace/values/collection.h"
#include "rdb/writer.h"
#include "types/stream/stream_id.h"

namespace cobnut::rdb {

struct Gap {
  struct Form {
    size_t (&block_bytes)(const char* block);  // how much of the block fill() may read
    void (&fill)(Writer& out, const Gap& gap);
  };
  const Form* form;
  const char* block;
  StreamId first = {};  // set only for a block of a stream's entries

  void fill(Writer& out) const { form->fill(out, *this); }
};

// These write the value type and the outline. They call `at_gap` when `out` has reached a gap.
using AtGap = std::function<void(const Gap&)>;
void outline_list(Writer& out, const Collection& value, const AtGap& at_gap);
void outline_stream(Writer& out, const Collection& value, const AtGap& at_gap);

}  // namespace cobnut::rdb
