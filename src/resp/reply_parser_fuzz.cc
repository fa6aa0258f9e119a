// No bytes may crash the reply parser. Lines, tokens and replies do not depend on how the bytes
// arrive, they keep their limits, and skip_reply() ends where parse() does.
#include <algorithm>
#include <iterator>
#include <string>

#include "base/assert.h"
#include "resp/reply_parser.h"

using namespace cobnut;

// Random bytes never make a reply, so most of them stand for a piece of one.
static std::string replies_of(Bytes input) {
  constexpr Bytes kPieces[] = {"*0\r\n",  "*1\r\n",      "*2\r\n", "*-1\r\n",
                               "$-1\r\n", "$1\r\nx\r\n", "$2\r\n", ":-7\r\n",
                               "+OK\r\n", "-ERR\r\n",    "\r\n",   "*1048576\r\n",
                               "$-2\r\n", "$0\r\n\r\n",  "%1\r\n", "=1\r\nx\r\n"};
  std::string text;
  for (const char each : input.substr(0, 200)) {
    const auto byte = static_cast<uint8_t>(each);
    text += byte < 224 ? kPieces[byte % std::size(kPieces)] : Bytes(&each, 1);
  }
  return text;
}

static size_t depth_of(const ParsedReply& reply) {
  size_t depth = 0;
  for (const ParsedReply& element : reply.elements) depth = std::max(depth, depth_of(element));
  return depth + reply.is(ParsedReply::Kind::kArray);
}

// Lists the text and the end of each item. `read` is a copy, so it starts with a new parser.
template <typename Read>  // (Bytes* input, Bytes* text) -> ParseStatus
static std::string items_of(Bytes input, size_t piece_bytes, Read read) {
  std::string items;
  for (size_t begin = 0, end = 0; end < input.size();) {
    end += std::min(piece_bytes, input.size() - end);
    Bytes rest = input.substr(begin, end - begin), text;
    for (ParseStatus status{}; (status = read(&rest, &text)) != ParseStatus::kIncomplete;) {
      if (status == ParseStatus::kMalformed) return items + "malformed";
      items.append(text).append(std::to_string(end - rest.size())).append(" ");
    }
    begin = end - rest.size();
  }
  return items;
}

static void check(Bytes input, size_t piece_bytes, const ReplyLimits& limits) {
  const auto agree = [&](const auto& at_once, const auto& in_pieces) {
    return items_of(input, SIZE_MAX, at_once) == items_of(input, piece_bytes, in_pieces);
  };
  for (const auto terminator : {LineReader::Terminator::kCrLf, LineReader::Terminator::kCrLfOrLf}) {
    LineReader reader(limits.line_bytes_max, terminator);
    const auto line = [reader](Bytes* rest, Bytes* text) mutable {
      return reader.next(rest, text);
    };
    ASSERT(agree(line, line));
  }
  ReplyParser parser(limits);
  const auto token = [parser, &limits](Bytes* rest, Bytes* text) mutable {
    ReplyToken read;
    const ParseStatus status = parser.next_token(rest, &read);
    *text = read.text;
    ASSERT(text->size() <= std::max(limits.line_bytes_max, limits.bulk_bytes_max));
    return status;
  };
  const auto skip = [parser](Bytes* rest, Bytes*) mutable { return parser.skip_reply(rest); };
  const auto parse = [&limits](Bytes* rest, Bytes*) {
    const Bytes before = *rest;
    ParsedReply reply;
    const ParseStatus status = ReplyParser::parse(rest, limits, &reply);
    ASSERT(status == ParseStatus::kDone ? depth_of(reply) <= limits.depth_max : *rest == before);
    return status;
  };
  ASSERT(agree(token, token) && agree(parse, parse) && agree(parse, skip));
}

static void check_bulk(Bytes body) {
  const std::string bulk = "$" + std::to_string(body.size()) + "\r\n" + std::string(body) + "\r\n";
  ReplyParser parser({.bulk_bytes_max = body.size()});
  ReplyToken token;
  Bytes part =
      Bytes(bulk).substr(0, body.empty() ? 0 : static_cast<uint8_t>(body[0]) % bulk.size());
  ASSERT(parser.next_token(&part, &token) == ParseStatus::kIncomplete);
  part = bulk;
  ASSERT(parser.next_token(&part, &token) == ParseStatus::kDone && token.text == body);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  const ReplyLimits limits{.line_bytes_max = 8 + size % 61,
                           .bulk_bytes_max = 100,
                           .elements_max = 1 << 20,
                           .depth_max = 1 + size % 3,
                           .allows_resp3 = size % 2 == 0};
  check(input, 1 + size % 7, limits);
  check(replies_of(input), 1 + size % 7, limits);
  check_bulk(input);
  return 0;
}
