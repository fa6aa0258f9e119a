// Parses the RESP3 stream on which a backing store reports changed keys, in the format of Redis's
// CLIENT TRACKING. Keys are returned one at a time, because a single invalidation message may hold
// millions. The parser does no I/O.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "resp/reply_parser.h"

namespace cobnut::store {

struct StreamItem {
  enum class Kind : uint8_t {
    kKey,      // The row of the key in `text` has changed.
    kAllKeys,  // Any row may have changed.
    kReply,    // A reply to a command. `text` is set only for a simple or verbatim string.
    kError,
    kIncomplete,
    kMalformed,
  };
  Kind kind;
  Bytes text;  // a view into the input of ChangeReader::next()
};

class ChangeReader {
 public:
  static constexpr size_t kTextBytesMax = 1 << 20;
  static constexpr uint64_t kElementsMax = uint64_t{1} << 32;

  // Returns the next item, and removes the parsed bytes from the front of `input`. It may also
  // remove bytes when it returns kIncomplete.
  StreamItem next(Bytes* input);
  // Whether the reply to HELLO has named Redis or Valkey.
  bool is_of_redis() const { return is_of_redis_; }

 private:
  enum class Expects : uint8_t { kMessage, kPushName, kKeyList, kKey, kSkipped };

  StreamItem step(const ReplyToken& token);
  void expect(Expects what, uint64_t count);

  ReplyParser parser_{
      {.bulk_bytes_max = kTextBytesMax, .elements_max = kElementsMax, .allows_resp3 = true}};
  Expects expects_ = Expects::kMessage;
  uint64_t left_ = 0;  // how many elements of the current message are still to come
  bool is_of_redis_ = false;
};

}  // namespace cobnut::store
