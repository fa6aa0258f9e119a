// Reads what a store sends on its stream of changes: RESP3 replies, and the pushes of Redis's
// client tracking. It yields a push key by key, since Redis may put millions into one. Pure.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "resp/reply_parser.h"

namespace cobnut::store {

struct StreamItem {
  enum class Kind : uint8_t {
    kKey,      // this row has changed
    kAllKeys,  // any row may have changed
    kReply,    // with its text if it is a simple or a verbatim string
    kError,
    kIncomplete,
    kMalformed,
  };
  Kind kind;
  Bytes text;  // a view of the input
};

class ChangeReader {
 public:
  static constexpr size_t kTextBytesMax = 1 << 20;
  static constexpr uint64_t kElementsMax = uint64_t{1} << 32;

  // Takes what it has understood off the front of `input`, also before kIncomplete.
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
  uint64_t left_ = 0;  // elements of the current message
  bool is_of_redis_ = false;
};

}  // namespace cobnut::store
