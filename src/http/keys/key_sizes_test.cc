#include "http/keys/key_sizes.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

size_t prefixes_below(const PrefixNode& prefix) {
  size_t count = prefix.children.size();
  for (const PrefixNode& child : prefix.children) count += prefixes_below(child);
  return count;
}

TEST_CASE("key sizes: ids in a prefix count as one") {
  KeySizes sizes;
  for (const char* key : {"user:17:cart", "user:3fa85fab:cart", "user:v2:cart", "user:1", "plain"})
    sizes.add(key, 0, "string", 10);
  REQUIRE(sizes.all().children.size() == 1);
  const PrefixNode& user = sizes.all().children[0];
  CHECK(user.bytes == 40);
  REQUIRE(user.children.size() == 2);
  CHECK(user.children[0].name == "*");
  CHECK(user.children[0].keys == 2);
  CHECK(user.children[1].name == "v2");
}

TEST_CASE("key sizes: many keys take limited room, and all are counted") {
  KeySizes sizes;
  constexpr int kKeys = 26 * 26 * 26;
  for (int i = 0; i < kKeys; i++) {
    std::string key;
    for (const int digit : {i, i / 26, i / 676}) key += {static_cast<char>('a' + digit % 26), ':'};
    sizes.add(key, 0, "string", static_cast<uint64_t>(i * 7 % kKeys));
  }
  CHECK(sizes.all().keys == kKeys);
  CHECK(prefixes_below(sizes.all()) == KeySizes::kPrefixesMax);
  REQUIRE(sizes.largest().size() == KeySizes::kLargestMax);
  CHECK(sizes.largest().front().bytes == kKeys - 1);
  CHECK(sizes.largest().back().bytes == kKeys - KeySizes::kLargestMax);
}

}  // namespace
}  // namespace cobnut::http
