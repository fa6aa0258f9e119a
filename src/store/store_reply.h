// Reads the replies of a store, in RESP2. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"

namespace cobnut::store {

struct StoreReply {
  enum class Kind : uint8_t { kStatus, kError, kInteger, kText, kNull, kArray };
  Kind kind = Kind::kNull;
  Bytes text;  // a view of the input
  int64_t integer = 0;
  std::vector<StoreReply> elements;

  bool is(Kind other) const { return kind == other; }
};

constexpr size_t kReplyTextMax = 512 << 20;  // bytes
constexpr size_t kReplyLineMax = 64 << 10;   // bytes
constexpr int64_t kReplyElementsMax = 1 << 20;
constexpr int kReplyDepthMax = 2;  // of arrays: SCAN

enum class Parsed : uint8_t { kDone, kIncomplete, kMalformed };
// kDone: the reply is taken off the front of `input`.
Parsed parse_reply(Bytes* input, StoreReply* reply);
// The same for its parts: a line that is not empty, and the body of a bulk string.
Parsed take_line(Bytes* input, Bytes* line);
Parsed take_text(Bytes* input, size_t size, Bytes* text);

}  // namespace cobnut::store
