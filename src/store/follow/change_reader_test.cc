#include "store/follow/change_reader.h"

#include <doctest/doctest.h>

#include <string>

namespace cobnut::store {
namespace {

// The items of a stream that comes in pieces of so many bytes, each with a blank after it.
std::string items_of(Bytes stream, size_t piece_bytes = SIZE_MAX) {
  using enum StreamItem::Kind;
  ChangeReader reader;
  std::string items, unread;
  while (!stream.empty()) {
    const Bytes piece = stream.substr(0, piece_bytes);
    stream.remove_prefix(piece.size());
    Bytes rest = unread.append(piece);
    for (StreamItem item{}; (item = reader.next(&rest)).kind != kIncomplete;) {
      if (item.kind == kMalformed) return items + "malformed";
      items += item.kind == kKey       ? "key:"
               : item.kind == kAllKeys ? "all"
               : item.kind == kError   ? "-"
                                       : "+";
      items.append(item.text) += ' ';
    }
    unread.erase(0, unread.size() - rest.size());
  }
  return items;
}

std::string push_of(const std::string& keys) { return ">2\r\n$10\r\ninvalidate\r\n" + keys; }

}  // namespace

TEST_CASE("a stream gives the same items however it is cut") {
  const std::string hello = "%2\r\n+proto\r\n:3\r\n+modules\r\n*1\r\n%1\r\n+name\r\n+PONG\r\n";
  const std::string stream = hello + "+OK\r\n" + push_of("*2\r\n$0\r\n\r\n$7\r\n+PONG\r\n\r\n") +
                             ">2\r\n+other\r\n*1\r\n$1\r\nx\r\n" + push_of("*0\r\n") +
                             push_of("_\r\n") + push_of("*-1\r\n") + "+PONG\r\n-ERR gone\r\n";
  for (size_t bytes = 1; bytes <= stream.size(); bytes++)
    CHECK(items_of(stream, bytes) == "+ +OK key: key:+PONG\r\n all all +PONG -ERR gone ");
}

TEST_CASE("an invalidation that cannot be understood is never passed over") {
  for (const char* keys : {"$1\r\na\r\n", "*1\r\n:7\r\n", "*1\r\n_\r\n", "*1\r\n*0\r\n", "*-2\r\n",
                           "*1\r\n$1048577\r\n", "*1\r\n$1\r\nab\r\n", "*4294967297\r\n", "\r\n"})
    CHECK(items_of(push_of(keys)) == "malformed");
  CHECK(items_of(">1\r\n+invalidate\r\n") == "malformed");
  CHECK(items_of(std::string(ReplyLimits().line_bytes_max, '+')) == "malformed");
}

}  // namespace cobnut::store
