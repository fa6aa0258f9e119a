// The id of a stream entry. It consists of a time in milliseconds and a sequence number, both
// unsigned 64-bit, and is written as in "1526919030474-55". Any thread may call these functions.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace cobnut {

struct StreamId {
  uint64_t ms = 0;
  uint64_t seq = 0;

  friend constexpr auto operator<=>(const StreamId&, const StreamId&) = default;
  constexpr bool zero() const { return ms == 0 && seq == 0; }
  // Returns the smallest id that is greater than this one. REQUIRES: this is not kStreamIdMax.
  constexpr StreamId next() const {
    return seq != UINT64_MAX ? StreamId{ms, seq + 1} : StreamId{ms + 1, 0};
  }
  // Returns the greatest id that is smaller than this one. REQUIRES: this is not kStreamIdMin.
  constexpr StreamId previous() const {
    return seq != 0 ? StreamId{ms, seq - 1} : StreamId{ms - 1, UINT64_MAX};
  }
};
constexpr StreamId kStreamIdMin{0, 0};
constexpr StreamId kStreamIdMax{UINT64_MAX, UINT64_MAX};

constexpr size_t kStreamIdTextMax = 41;  // two numbers of up to 20 digits, and the '-'
// Writes the id to `buffer`, which needs kStreamIdTextMax bytes. Returns the length of the text.
size_t format_stream_id(StreamId id, char* buffer);

// Formats a series of ids. It reuses the text of the milliseconds when consecutive ids share them.
class StreamIdText {
 public:
  Bytes of(StreamId id);  // the result is valid until the next call

 private:
  char text_[kStreamIdTextMax];
  uint64_t ms_ = 0;
  size_t ms_bytes_ = 0;  // length of the cached "ms-" prefix, or 0 before the first call
};

// Parses "ms-seq", or "ms" alone, which gets `missing_seq` as its sequence number. If `auto_seq` is
// not null, "ms-*" is accepted too, and sets `*auto_seq`.
std::optional<StreamId> parse_stream_id(Bytes text, uint64_t missing_seq, bool* auto_seq = nullptr);

}  // namespace cobnut
