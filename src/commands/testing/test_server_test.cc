// What the harness of test_server.h must get right itself.
#include "commands/testing/test_server.h"

#include <doctest/doctest.h>

TEST_CASE("the harness splits lines and decodes replies") {
  using cobnut::testing::decode_reply;
  const auto argv = cobnut::testing::split_line("set \"\" \"a \\x00\\\"\" b");
  REQUIRE(argv.size() == 4);
  CHECK(argv[1].empty());
  CHECK(argv[2] == std::string("a \0\"", 4));
  CHECK(decode_reply("*2\r\n$1\r\n\x01\r\n*-1\r\n") == "[\"\\x01\", nil]");
  CHECK(decode_reply("%1\r\n+a\r\n:1\r\n") == "{+a: :1}");
}
