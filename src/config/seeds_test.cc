#include "config/seeds.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("seeds: names and addresses, with and without a bus port") {
  const std::vector<Seed> expected = {
      {"a.example", 6379, 16379}, {"10.0.0.1", 60000, 7}, {"fd00::3", 1, 10001}};
  CHECK(*read_seeds(" a.example:6379, 10.0.0.1:60000@7 [fd00::3]:1") == expected);
  CHECK(read_seeds("")->empty());
}

TEST_CASE("seeds: a wrong word is named") {
  for (const std::string word : {"a", "a:", ":1", "a:0", "a:65536", "a:-1", "a:1@", "a:1@0",
                                 "a:1@2@3", "::1:1", "[a]:1", "[]:1", "[:1", "a/b:1"})
    CHECK(read_seeds("b:1 " + word).error() ==
          "'" + word + "' is not host:port or host:port@bus-port");
  CHECK(read_seeds("a:55536").error().starts_with("'a:55536' needs @bus-port"));
  std::string many;
  for (size_t i = 0; i < kSeedsMax; i++) many += "a:1,";
  CHECK(read_seeds(many).ok());
  CHECK(!read_seeds(many + "a:1").ok());
}

}  // namespace
}  // namespace cobnut
