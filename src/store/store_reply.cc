#include "store/store_reply.h"

#include <optional>

#include "base/numbers.h"

namespace cobnut::store {
namespace {

using Kind = StoreReply::Kind;

Parsed parse_at_depth(Bytes* input, StoreReply* reply, int depth) {
  Bytes line;
  if (const Parsed parsed = take_line(input, &line); parsed != Parsed::kDone) return parsed;
  const char type = line.front();
  line.remove_prefix(1);
  *reply = {type == '-' ? Kind::kError : Kind::kStatus, line};
  if (type == '+' || type == '-') return Parsed::kDone;
  const std::optional<int64_t> number = parse_int(line);
  if (!number || (type != ':' && type != '$' && type != '*')) return Parsed::kMalformed;
  *reply = {type == ':' ? Kind::kInteger : Kind::kNull, {}, *number};
  if (type == ':' || *number == -1) return Parsed::kDone;
  const auto size = static_cast<uint64_t>(*number);
  if (type == '$') {
    if (size > kReplyTextMax) return Parsed::kMalformed;
    *reply = {Kind::kText};
    return take_text(input, size, &reply->text);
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

Parsed take_line(Bytes* input, Bytes* line) {
  const size_t end = input->substr(0, kReplyLineMax).find("\r\n");
  if (end == Bytes::npos)
    return input->size() < kReplyLineMax ? Parsed::kIncomplete : Parsed::kMalformed;
  return end == 0 ? Parsed::kMalformed : take_text(input, end, line);
}

Parsed take_text(Bytes* input, size_t size, Bytes* text) {
  if (input->size() < size + 2) return Parsed::kIncomplete;
  if (input->substr(size, 2) != "\r\n") return Parsed::kMalformed;
  *text = input->substr(0, size);
  input->remove_prefix(size + 2);
  return Parsed::kDone;
}

Parsed parse_reply(Bytes* input, StoreReply* reply) {
  Bytes rest = *input;
  const Parsed parsed = parse_at_depth(&rest, reply, 0);
  if (parsed == Parsed::kDone) *input = rest;
  return parsed;
}

}  // namespace cobnut::store
