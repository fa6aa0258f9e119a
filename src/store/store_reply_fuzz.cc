// No bytes from a store may crash the reader of its replies. A reply does not depend on what
// follows it, and each of its beginnings is incomplete.
#include <algorithm>
#include <iterator>
#include <string>

#include "base/assert.h"
#include "store/store_reply.h"

using namespace cobnut;
using namespace cobnut::store;

// Random bytes never make a reply: most of them stand for a piece of one.
static std::string replies_of(Bytes input) {
  constexpr Bytes kPieces[] = {"*0\r\n",      "*1\r\n",       "*2\r\n",  "*-1\r\n",   "$-1\r\n",
                               "$1\r\nx\r\n", "$2\r\n",       ":-7\r\n", "+OK\r\n",   "-ERR\r\n",
                               "\r\n",        "*1048576\r\n", "$-2\r\n", "$0\r\n\r\n"};
  std::string text;
  for (const char each : input.substr(0, 200)) {
    const auto byte = static_cast<uint8_t>(each);
    text += byte < 224 ? kPieces[byte % std::size(kPieces)] : Bytes(&each, 1);
  }
  return text;
}

static int depth_of(const StoreReply& reply) {
  int depth = 0;
  for (const StoreReply& element : reply.elements) depth = std::max(depth, depth_of(element));
  return depth + reply.is(StoreReply::Kind::kArray);
}

static void check(Bytes input) {
  for (StoreReply reply;;) {
    const Bytes before = input;
    if (parse_reply(&input, &reply) != Parsed::kDone) {
      ASSERT(input == before);
      return;
    }
    ASSERT(input.size() < before.size() && depth_of(reply) <= kReplyDepthMax);
    const size_t size = before.size() - input.size();
    for (size_t cut = size - std::min<size_t>(size, 32); cut <= size; cut++) {
      Bytes part = before.substr(0, cut);
      ASSERT(parse_reply(&part, &reply) == (cut == size ? Parsed::kDone : Parsed::kIncomplete));
    }
  }
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  check(input);
  check(replies_of(input));
  return 0;
}
