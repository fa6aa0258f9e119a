#include "resp/reply_parser.h"

#include <optional>

#include "base/numbers.h"

namespace cobnut {

ParseStatus LineReader::next(Bytes* input, Bytes* line) {
  const Bytes window = input->substr(0, bytes_max_);
  for (size_t end = searched_bytes_; (end = window.find('\n', end)) != Bytes::npos; end++) {
    const bool has_cr = end > 0 && window[end - 1] == '\r';
    if (!has_cr && terminator_ == Terminator::kCrLf) continue;
    *line = window.substr(0, has_cr ? end - 1 : end);
    input->remove_prefix(end + 1);
    searched_bytes_ = 0;
    return ParseStatus::kDone;
  }
  searched_bytes_ = window.size();
  return window.size() < bytes_max_ ? ParseStatus::kIncomplete : ParseStatus::kMalformed;
}

ParseStatus ReplyParser::next_token(Bytes* input, ReplyToken* token) {
  using enum ParseStatus;
  Bytes rest = *input, line;
  if (const ParseStatus status = lines_.next(&rest, &line); status != kDone) return status;
  const Bytes known_types = limits_.allows_resp3 ? "$*+-:=>~%_,#(" : "$*+-:";
  if (line.empty() || known_types.find(line[0]) == Bytes::npos) return kMalformed;
  const char type = line == "$-1" || line == "*-1" ? '_' : line[0];
  *token = {type, line.substr(1)};
  if (type == '$' || type == '=') {
    const std::optional<uint64_t> size = parse_uint(token->text);
    if (!size || *size > limits_.bulk_bytes_max) return kMalformed;
    if (rest.size() < 2 || rest.size() - 2 < *size) return kIncomplete;
    if (rest.substr(*size, 2) != "\r\n") return kMalformed;
    token->text = rest.substr(0, *size);
    rest.remove_prefix(*size + 2);
  } else if (type == '*' || type == '>' || type == '~' || type == '%') {
    const std::optional<uint64_t> size = parse_uint(token->text);
    if (!size || *size > limits_.elements_max) return kMalformed;
    token->elements = type == '%' ? 2 * *size : *size;
  }
  *input = rest;
  return kDone;
}

ParseStatus ReplyParser::skip_reply(Bytes* input) {
  ParsedReply node;
  do {
    const ParseStatus status = next_node(input, elements_left_.size(), &node);
    if (status != ParseStatus::kDone) return status;
    if (!elements_left_.empty()) elements_left_.back()--;
    if (node.is(ParsedReply::Kind::kArray)) elements_left_.push_back(node.integer);
    while (!elements_left_.empty() && elements_left_.back() == 0) elements_left_.pop_back();
  } while (!elements_left_.empty());
  return ParseStatus::kDone;
}

ParseStatus ReplyParser::parse(Bytes* input, const ReplyLimits& limits, ParsedReply* reply) {
  Bytes rest = *input;
  const ParseStatus status = ReplyParser(limits).next_tree(&rest, 0, reply);
  if (status == ParseStatus::kDone) *input = rest;
  return status;
}

// Reads a reply without its elements. `depth` counts the arrays around it.
ParseStatus ReplyParser::next_node(Bytes* input, size_t depth, ParsedReply* node) {
  using enum ParsedReply::Kind;
  using enum ParseStatus;
  ReplyToken token;
  if (const ParseStatus status = next_token(input, &token); status != kDone) return status;
  switch (token.type) {
    case '+':
      *node = {kStatus, token.text};
      return kDone;
    case '-':
      *node = {kError, token.text};
      return kDone;
    case '$':
      *node = {kBulk, token.text};
      return kDone;
    case '_':
      *node = {kNull, {}, -1};
      return kDone;
    case ':': {
      const std::optional<int64_t> integer = parse_int(token.text);
      *node = {kInteger, {}, integer.value_or(0)};
      return integer ? kDone : kMalformed;
    }
    case '*':
      *node = {kArray, {}, static_cast<int64_t>(token.elements)};
      return depth < limits_.depth_max ? kDone : kMalformed;
    default:
      return kMalformed;
  }
}

ParseStatus ReplyParser::next_tree(Bytes* input, size_t depth, ParsedReply* tree) {
  ParseStatus status = next_node(input, depth, tree);
  if (!tree->is(ParsedReply::Kind::kArray)) return status;
  for (int64_t i = 0; status == ParseStatus::kDone && i < tree->integer; i++)
    status = next_tree(input, depth + 1, &tree->elements.emplace_back());
  return status;
}

}  // namespace cobnut
