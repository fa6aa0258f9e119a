// Reads what another server or a store replies: as lines, as tokens, or as whole replies.
//
// Each call takes what it has read off the front of `input`, and returns views of those bytes.
// After kIncomplete, the next input must begin with the bytes that were left. They are not searched
// again, so the work is linear however a reply is cut. kMalformed ends the stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

enum class ParseStatus : uint8_t { kDone, kIncomplete, kMalformed };

class LineReader {
 public:
  enum class Terminator : uint8_t { kCrLf, kCrLfOrLf };

  // `bytes_max` includes the terminator. A longer line is malformed.
  explicit LineReader(size_t bytes_max, Terminator terminator = Terminator::kCrLf)
      : bytes_max_(bytes_max), terminator_(terminator) {}

  // The line lacks its terminator, and may be empty.
  ParseStatus next(Bytes* input, Bytes* line);

 private:
  size_t bytes_max_;
  Terminator terminator_;
  size_t searched_bytes_ = 0;
};

// A reply above a limit is malformed.
struct ReplyLimits {
  size_t line_bytes_max = 64 << 10;  // includes the CRLF
  size_t bulk_bytes_max = 0;
  uint64_t elements_max = 0;  // applies to each aggregate; a map counts its pairs
  size_t depth_max = 0;       // applies to whole replies; an array of arrays has depth 2
  bool allows_resp3 = false;  // applies to tokens; whole replies are always RESP2
};

// A scalar, or the header of an aggregate.
struct ReplyToken {
  char type = 0;          // its first byte; the nulls of RESP2 become '_'
  Bytes text;             // the body of a bulk string, or else the rest of the line
  uint64_t elements = 0;  // a map has two for each pair
};

struct ParsedReply {
  enum class Kind : uint8_t { kStatus, kError, kInteger, kBulk, kNull, kArray };
  Kind kind = Kind::kNull;
  Bytes text;
  int64_t integer = 0;  // an array has its length here, and a null has -1
  std::vector<ParsedReply> elements;

  bool is(Kind other) const { return kind == other; }
};

class ReplyParser {
 public:
  explicit ReplyParser(const ReplyLimits& limits)
      : limits_(limits), lines_(limits.line_bytes_max) {}

  ParseStatus next_token(Bytes* input, ReplyToken* token);
  // Checks one reply and finds its end. It takes the complete tokens also before kIncomplete.
  ParseStatus skip_reply(Bytes* input);
  // Takes one whole reply, or nothing. Each call starts again, so await a long reply with
  // skip_reply() first.
  static ParseStatus parse(Bytes* input, const ReplyLimits& limits, ParsedReply* reply);

 private:
  ParseStatus next_node(Bytes* input, size_t depth, ParsedReply* node);
  ParseStatus next_tree(Bytes* input, size_t depth, ParsedReply* tree);

  ReplyLimits limits_;
  LineReader lines_;
  std::vector<int64_t> elements_left_;  // one count for each array that skip_reply() is in
};

}  // namespace cobnut
