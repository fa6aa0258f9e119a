#include "replication/replica/incoming_stream.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <utility>

namespace cobnut::replication {
namespace {

std::string text_of(std::initializer_list<Bytes> argv) {
  std::string text = "*" + std::to_string(argv.size()) + "\r\n";
  for (const Bytes arg : argv)
    text.append("$" + std::to_string(arg.size()) + "\r\n").append(arg).append("\r\n");
  return text;
}

// Each request in a line, with the offset after it.
std::string shown(const StreamPart& part) {
  std::string text;
  for (const StreamPart::Request& request : part.requests) {
    for (const Bytes arg : part.argv_of(request)) text.append(arg).append(" ");
    text += std::to_string(request.end) + "\n";
  }
  return text;
}

TEST_CASE("requests come with the offsets after them") {
  IncomingStream stream;
  stream.begin(100);
  CHECK(!stream.take());
  const std::string first = text_of({"SET", "k", ""}), second = text_of({"PING"});
  stream.add(first + second.substr(0, 5));
  auto part = stream.take();
  REQUIRE(part);
  CHECK(*part->bytes == first);
  CHECK(shown(*part) == "SET k  " + std::to_string(100 + first.size()) + "\n");
  CHECK(!stream.take());
  stream.add(second.substr(5) + "\n\n");
  const StreamPart moved = std::move(*stream.take());  // a short text moves with its object
  const size_t end = 100 + first.size() + second.size();
  CHECK(shown(moved) == "PING " + std::to_string(end) + "\n");
  CHECK(moved.end == static_cast<int64_t>(end + 2));
  CHECK(stream.received() == moved.end);
}

TEST_CASE("a transaction comes as a whole") {
  IncomingStream stream;
  stream.begin(0);
  const std::string before = text_of({"INCR", "n"}), multi = text_of({"multi"});
  stream.add(before + multi + text_of({"SET", "a", "1"}));
  CHECK(stream.take()->requests.size() == 1);
  CHECK(!stream.take());
  stream.add(text_of({"EXEC"}) + text_of({"SET", "b", "1"}));
  CHECK(stream.take()->requests.size() == 4);
}

TEST_CASE("a part can be kept short, but splits no transaction") {
  IncomingStream stream;
  stream.begin(0);
  const std::string set = text_of({"SET", "a", "1"});
  stream.add(set + text_of({"MULTI"}) + set + text_of({"EXEC"}) + set +
             text_of({"REPLCONF", "GETACK", "*"}));
  const StreamPart first = std::move(*stream.take(1));
  CHECK(*first.bytes == set);
  CHECK(first.asked_at == -1);
  CHECK(stream.take(1)->requests.size() == 3);
  const StreamPart last = std::move(*stream.take());
  CHECK(last.requests.size() == 2);
  CHECK(last.asked_at > 0);
  CHECK(last.end == stream.received());
}

TEST_CASE("a question of the master ends a part") {
  IncomingStream stream;
  stream.begin(7);
  const std::string set = text_of({"SET", "a", "1"});
  stream.add(set + text_of({"REPLCONF", "GETACK", "*"}) + set);
  const auto part = stream.take();
  CHECK(part->requests.size() == 2);
  CHECK(part->asked_at == static_cast<int64_t>(7 + set.size()));
  const auto rest = stream.take();
  CHECK(rest->requests.size() == 1);
  CHECK(rest->asked_at == -1);
}

TEST_CASE("what is no request ends the stream") {
  for (const char* text : {"*1\r\n:3\r\n", "SET a 'b'\r\n", "*1\r\n$-5\r\n"}) {
    IncomingStream stream;
    stream.begin(0);
    stream.add(text);
    CHECK(!stream.take());
    CHECK(!stream.problem().empty());
  }
}

TEST_CASE("however the bytes are cut, the requests are the same") {
  std::mt19937_64 generator(1);
  const auto below = [&](size_t most) { return static_cast<size_t>(generator() % most); };
  std::string text;
  for (int i = 0; i < 300; i++) {
    if (i % 20 == 0) text += text_of({"MULTI"});
    text += text_of({"SET", std::string(below(40), 'k'), std::string(below(5000), 'v')});
    if (i % 20 == 7) text += text_of({"EXEC"});
    if (i % 50 == 9) text += "\n";
  }
  IncomingStream whole;
  whole.begin(0);
  whole.add(text);
  const std::string expected = shown(*whole.take());
  IncomingStream pieces;
  pieces.begin(0);
  std::string got;
  for (size_t at = 0; at < text.size();) {
    const size_t size = std::min(text.size() - at, 1 + below(9000));
    pieces.add(Bytes(text).substr(at, size));
    at += size;
    if (below(3) != 0) continue;
    if (const auto part = pieces.take()) got += shown(*part);
  }
  while (const auto part = pieces.take()) got += shown(*part);
  CHECK(got == expected);
}

}  // namespace
}  // namespace cobnut::replication
