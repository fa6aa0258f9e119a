// MAXCOUNT and MAXSIZE of XREAD and XREADGROUP limit the entries of all streams together.
//
// The size is that of the entries and of the streams' names in the protocol. An entry is taken
// while the reply is still below the size. So the last one may exceed it, and a read makes progress
// with entries of any size.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "types/stream/stream.h"

namespace cobnut {

class ReadBudget {
 public:
  static constexpr size_t kUnlimited = SIZE_MAX;

  ReadBudget(size_t entries, size_t bytes) : entries_left_(entries), bytes_left_(bytes) {}

  bool is_spent() const { return entries_left_ == 0 || bytes_left_ == 0; }
  size_t entries_left_max() const;  // an upper bound, since the sizes are not known yet

  // The name is charged with the first entry that follows.
  void begin_stream(Bytes name);
  // REQUIRES: !is_spent(). A pending entry may have been deleted from the stream.
  void spend(const StreamEntry& entry);
  void spend(const StreamValue& stream, StreamId pending);

 private:
  void spend_entry_of(size_t bytes);

  size_t entries_left_, bytes_left_;
  size_t name_bytes_ = 0;
};

}  // namespace cobnut
