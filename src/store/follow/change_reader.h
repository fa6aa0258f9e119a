// Parses what a store sends on its stream of changes: RESP3 replies, and the pushes of Redis's
// client tracking. It returns a push key by key, because Redis may put millions of keys into one.
// It does no I/O.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "resp/reply_parser.h"

namespace cobnut::store {

struct StreamItem {
  enum class Kind : uint8_t {
    kKey,      // The row of the key in `text` has changed.
    kAllKeys,  // Any row may have changed.
    kReply,    // This is a reply. It has a text if it is a simple or a verbatim string.
    kError,
    kIncomplete,
    kMalformed,
  };
  Kind kind;
  Bytes text;  // It points into the input.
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
