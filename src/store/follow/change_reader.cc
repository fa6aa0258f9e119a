#include "store/follow/change_reader.h"

namespace cobnut::store {

StreamItem ChangeReader::next(Bytes* input) {
  using enum StreamItem::Kind;
  for (ReplyToken token;;) {
    const ParseStatus status = parser_.next_token(input, &token);
    if (status != ParseStatus::kDone)
      return {status == ParseStatus::kIncomplete ? kIncomplete : kMalformed};
    if (const StreamItem item = step(token); item.kind != kIncomplete) return item;
  }
}

void ChangeReader::expect(Expects what, uint64_t count) {
  expects_ = count == 0 ? Expects::kMessage : what;
  left_ = count;
}

StreamItem ChangeReader::step(const ReplyToken& token) {
  using enum StreamItem::Kind;
  switch (expects_) {
    case Expects::kMessage:
      expect(token.type == '>' ? Expects::kPushName : Expects::kSkipped, token.elements);
      if (token.type == '>') return {kIncomplete};
      if (token.type == '-') return {kError, token.text};
      return {kReply, token.type == '+' || token.type == '=' ? token.text : Bytes()};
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
      is_of_redis_ |= token.text == "redis" || token.text == "valkey";
      break;
  }
  expect(Expects::kSkipped, left_ - 1 + token.elements);
  return {left_ > kElementsMax ? kMalformed : kIncomplete};
}

}  // namespace cobnut::store
