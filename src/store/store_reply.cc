#include "store/store_reply.h"

#include <optional>

#include "base/numbers.h"

namespace cobnut::store {
namespace {

using Kind = StoreReply::Kind;

Parsed parse_at_depth(Bytes* input, StoreReply* reply, int depth) {
  const size_t end = input->substr(0, kReplyLineMax).find("\r\n");
  if (end == Bytes::npos)
    return input->size() < kReplyLineMax ? Parsed::kIncomplete : Parsed::kMalformed;
  if (end == 0) return Parsed::kMalformed;
  const char type = input->front();
  const Bytes line = input->substr(1, end - 1);
  input->remove_prefix(end + 2);
  *reply = {type == '-' ? Kind::kError : Kind::kStatus, line};
  if (type == '+' || type == '-') return Parsed::kDone;
  const std::optional<int64_t> number = parse_int(line);
  if (!number || (type != ':' && type != '$' && type != '*')) return Parsed::kMalformed;
  *reply = {type == ':' ? Kind::kInteger : Kind::kNull, {}, *number};
  if (type == ':' || *number == -1) return Parsed::kDone;
  const auto size = static_cast<uint64_t>(*number);
  if (type == '$') {
    if (size > kReplyTextMax) return Parsed::kMalformed;
    if (input->size() < size + 2) return Parsed::kIncomplete;
    if (input->substr(size, 2) != "\r\n") return Parsed::kMalformed;
    *reply = {Kind::kText, input->substr(0, size)};
    input->remove_prefix(size + 2);
    return Parsed::kDone;
  }
  if (size > kReplyElementsMax || depth == kReplyDepthMax) return Parsed::kMalformed;
  reply->kind = Kind::kArray;
  while (reply->elements.size() < size) {
    const Parsed parsed = parse_at_depth(input, &reply->elements.emplace_back(), depth + 1);
    if (parsed != Parsed::kDone) return parsed;
  }
  return Parsed::kDone;
}

}  // namespace

Parsed parse_reply(Bytes* input, StoreReply* reply) {
  Bytes rest = *input;
  const Parsed parsed = parse_at_depth(&rest, reply, 0);
  if (parsed == Parsed::kDone) *input = rest;
  return parsed;
}

}  // namespace cobnut::store
