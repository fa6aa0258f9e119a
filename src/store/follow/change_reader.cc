#include "store/follow/change_reader.h"

#include <optional>

#include "base/numbers.h"

namespace cobnut::store {

// A scalar, or the head of an aggregate.
struct ChangeReader::Token {
  char type = 0;  // the nulls of RESP2 become '_'
  Bytes text;
  uint64_t elements = 0;
};

Parsed ChangeReader::take_token(Bytes* input, Token* token) {
  Bytes rest = *input, line;
  if (const Parsed parsed = take_line(&rest, &line); parsed != Parsed::kDone) return parsed;
  *token = {line[0], line.substr(1)};
  const auto is_one_of = [&](Bytes types) { return types.find(token->type) != Bytes::npos; };
  if (line == "$-1" || line == "*-1") token->type = '_';
  if (is_one_of("$=")) {
    const uint64_t size = parse_uint(token->text).value_or(UINT64_MAX);
    if (size > kTextBytesMax) return Parsed::kMalformed;
    if (const Parsed parsed = take_text(&rest, size, &token->text); parsed != Parsed::kDone)
      return parsed;
  } else if (is_one_of("*>~%")) {
    const uint64_t size = parse_uint(token->text).value_or(UINT64_MAX);
    if (size > kElementsMax) return Parsed::kMalformed;
    token->elements = token->type == '%' ? 2 * size : size;
  } else if (!is_one_of("+-:_,#(")) {
    return Parsed::kMalformed;
  }
  *input = rest;
  return Parsed::kDone;
}

StreamItem ChangeReader::next(Bytes* input) {
  using enum StreamItem::Kind;
  for (Token token;;) {
    const Parsed parsed = take_token(input, &token);
    if (parsed != Parsed::kDone) return {parsed == Parsed::kIncomplete ? kIncomplete : kMalformed};
    if (const StreamItem item = step(token); item.kind != kIncomplete) return item;
  }
}

void ChangeReader::expect(Expects what, uint64_t count) {
  expects_ = count == 0 ? Expects::kMessage : what;
  left_ = count;
}

StreamItem ChangeReader::step(const Token& token) {
  using enum StreamItem::Kind;
  switch (expects_) {
    case Expects::kMessage:
      expect(token.type == '>' ? Expects::kPushName : Expects::kSkipped, token.elements);
      if (token.type == '>') return {kIncomplete};
      if (token.type == '-') return {kError, token.text};
      return {kReply, token.type == '+' ? token.text : Bytes()};
    case Expects::kPushName:
      if (token.text != "invalidate") break;
      expects_ = Expects::kKeyList;
      return {left_ == 2 ? kIncomplete : kMalformed};
    case Expects::kKeyList:
      expect(Expects::kKey, token.elements);
      return {token.type == '_' ? kAllKeys : token.type == '*' ? kIncomplete : kMalformed};
    case Expects::kKey:
      expect(Expects::kKey, left_ - 1);
      return {token.type == '$' ? kKey : kMalformed, token.text};
    case Expects::kSkipped:
      break;
  }
  expect(Expects::kSkipped, left_ - 1 + token.elements);
  return {left_ > kElementsMax ? kMalformed : kIncomplete};
}

}  // namespace cobnut::store
