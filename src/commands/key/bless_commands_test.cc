#include <doctest/doctest.h>

#include "commands/testing/test_server.h"

namespace cobnut::testing {
namespace {

// The replies of BLESS are those of the reference of Redis 8.12.
constexpr Step kSteps[] = {
    {"SET a 1", "+OK"},
    {"SET b 1", "+OK"},
    {"BLESS GET a", "[]"},
    {"BLESS SET a NO-EVICT", ":1"},
    {"BLESS SET a no-evict", ":0"},
    {"BLESS GET a", "[\"NO-EVICT\"]"},
    {"BLESS SCAN 0 NO-EVICT", "[\"0\", [\"a\"]]"},
    {"BLESS SCAN 0 NO-EVICT COUNT 100", "[\"0\", [\"a\"]]"},
    {"BLESS SCAN 0 NO-EVICT MATCH a", "-ERR syntax error"},
    {"BLESS SCAN 0 OTHER", "-ERR syntax error"},
    {"BLESS SCAN x NO-EVICT", "-ERR invalid cursor"},
    {"SET a 2", "+OK"},
    {"BLESS GET a", "[\"NO-EVICT\"]"},
    {"BLESS CLEAR a NO-EVICT", ":1"},
    {"BLESS CLEAR a NO-EVICT", ":0"},
    {"BLESS SET a OTHER", "-ERR syntax error"},
    {"BLESS SET none NO-EVICT", "-ERR no such key"},
    {"BLESS CLEAR none NO-EVICT", "-ERR no such key"},
    {"BLESS GET none", "-ERR no such key"},
    {"STICK a b none", ":2"},
    {"STICK a b", ":0"},
    {"DEL a", ":1"},
    {"SET a 1", "+OK"},
    {"BLESS GET a", "[]"},
};

TEST_CASE("BLESS and STICK") {
  TestServer server;
  replay(server, kSteps);
}

}  // namespace
}  // namespace cobnut::testing
