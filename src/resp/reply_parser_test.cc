#include "resp/reply_parser.h"

#include <doctest/doctest.h>

#include <string>

using namespace cobnut;

namespace {

constexpr ReplyLimits kSmallReplies{
    .line_bytes_max = 8, .bulk_bytes_max = 4, .elements_max = 3, .depth_max = 2};

std::string lines_read(LineReader reader, Bytes input) {
  std::string text;
  for (Bytes line;;) {
    const ParseStatus status = reader.next(&input, &line);
    if (status != ParseStatus::kDone) return status == ParseStatus::kMalformed ? text + "!" : text;
    text.append(line).append("|");
  }
}

// Both ways to read a whole reply must agree.
ParseStatus status_of_reply(Bytes input) {
  Bytes copy = input;
  ParsedReply reply;
  const ParseStatus status = ReplyParser::parse(&input, kSmallReplies, &reply);
  CHECK(ReplyParser(kSmallReplies).skip_reply(&copy) == status);
  return status;
}

}  // namespace

TEST_CASE("reply parser: a bare LF ends a line only where that is allowed") {
  const Bytes input = "\n+a\rb\r\n\r\nc\nd\r";
  CHECK(lines_read(LineReader(9), input) == "\n+a\rb||");
  CHECK(lines_read(LineReader(9, LineReader::Terminator::kCrLfOrLf), input) == "|+a\rb||c|");
}

TEST_CASE("reply parser: the limit of a line holds whether or not its end has arrived") {
  CHECK(lines_read(LineReader(5), "abc\r\nabc\r") == "abc|");
  CHECK(lines_read(LineReader(5), "abcd\r") == "!");
  CHECK(lines_read(LineReader(5), "abcd\r\n") == "!");
}

TEST_CASE("reply parser: a whole reply has every kind of RESP2") {
  using enum ParsedReply::Kind;
  Bytes input = "*3\r\n*3\r\n+OK\r\n-ERR\r\n:-7\r\n$4\r\na\r\nb\r\n*2\r\n$-1\r\n*-1\r\n+next";
  ParsedReply reply;
  REQUIRE(ReplyParser::parse(&input, kSmallReplies, &reply) == ParseStatus::kDone);
  CHECK((input == "+next" && reply.is(kArray)));
  const auto &lines = reply.elements.at(0).elements, &nulls = reply.elements.at(2).elements;
  CHECK((lines.at(0).is(kStatus) && lines[0].text == "OK"));
  CHECK((lines.at(1).is(kError) && lines[1].text == "ERR"));
  CHECK((lines.at(2).is(kInteger) && lines[2].integer == -7));
  CHECK((reply.elements[1].is(kBulk) && reply.elements[1].text == "a\r\nb"));
  CHECK((nulls.at(0).is(kNull) && nulls.at(1).is(kNull)));
}

TEST_CASE("reply parser: bad syntax and sizes above the limits are malformed") {
  for (const char* input :
       {"\r\n", "?\r\n", ":x\r\n", "$\r\n", "$-2\r\n", "$01\r\n", "$1\r\nabc", "_\r\n", "=1\r\n",
        "+1234567", "$5\r\n", "*4\r\n", "*1\r\n*1\r\n*0\r\n"})
    CHECK_MESSAGE(status_of_reply(input) == ParseStatus::kMalformed, std::string(input));
  for (const char* input : {"", "+12345\r", "$4\r\n", "$0\r\n\r", "*3\r\n*0\r\n*1\r\n:1\r\n"})
    CHECK_MESSAGE(status_of_reply(input) == ParseStatus::kIncomplete, std::string(input));
}

TEST_CASE("reply parser: tokens of RESP3 tell how many elements follow") {
  ReplyParser parser({.bulk_bytes_max = 5, .elements_max = 3, .allows_resp3 = true});
  Bytes input = ">2\r\n%3\r\n~1\r\n=5\r\ntxt:a\r\n_\r\n*-1\r\n,1.5\r\n#t\r\n(9\r\n";
  std::string text;
  for (ReplyToken token; parser.next_token(&input, &token) == ParseStatus::kDone;)
    text += token.type + std::string(token.text) + "/" + std::to_string(token.elements) + " ";
  CHECK(text == ">2/2 %3/6 ~1/1 =txt:a/0 _/0 _-1/0 ,1.5/0 #t/0 (9/0 ");
}

TEST_CASE("reply parser: it resumes where the last piece ended") {
  ReplyParser parser(kSmallReplies);
  Bytes input = "*2\r\n*2\r\n:1\r\n+abc";
  CHECK(parser.skip_reply(&input) == ParseStatus::kIncomplete);
  CHECK(std::string(input) == "+abc");
  input = "+\r\nc\r\n:2\r\n:3\r\n";  // a second search of the four bytes would find a line end
  CHECK(parser.skip_reply(&input) == ParseStatus::kDone);
  CHECK(std::string(input) == ":3\r\n");
}
