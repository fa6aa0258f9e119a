#include "http/keys/key_sizes.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

size_t prefixes_below(const PrefixNode& prefix) {
  size_t count = prefix.children.size();
  for (const auto& [name, child] : prefix.children) count += prefixes_below(child);
  return count;
}

TEST_CASE("key sizes: ids in a prefix count as one") {
  KeySizes sizes;
  for (const char* key : {"user:17:cart", "user:3fa85fab:cart", "user:v2:cart", "user:1", "plain"})
    sizes.add(key, 0, "string", 10);
  REQUIRE(sizes.all().children.size() == 1);
  const PrefixNode& user = sizes.all().children.at("user:");
  CHECK(user.bytes == 40);
  REQUIRE(user.children.size() == 2);
  CHECK(user.children.at("*:").keys == 2);
  CHECK(user.children.at("v2:").keys == 1);
}

// The names of the prefixes that a key counts for, between spaces.
std::string prefix_names_of(Bytes key) {
  KeySizes sizes;
  sizes.add(key, 0, "string", 1);
  std::string names;
  for (const PrefixNode* at = &sizes.all(); !at->children.empty();
       at = &at->children.begin()->second)
    names += at->children.begin()->first + " ";
  return names;
}

TEST_CASE("key sizes: all separators end a prefix, except inside an id") {
  CHECK(prefix_names_of("celery-task-meta-deadbeef-abcd-4abc-8def-0123456789ab") ==
        "celery- task- meta- ");
  CHECK(prefix_names_of(":1:django.contrib.sessions.cachek3j4") ==
        ": *: django. contrib. sessions. ");
  CHECK(prefix_names_of("rate_10.0.0.1/2024-01-05-hits") == "rate_ */ *- ");
  CHECK(prefix_names_of("https://a.b/") == "https:// a. b/ ");
  CHECK(prefix_names_of("17-") == "*- ");
  CHECK(prefix_names_of("").empty());
}

TEST_CASE("key sizes: a heavy prefix of light keys is found, however late it begins") {
  constexpr uint64_t kKeys = 20'000;
  for (const uint64_t first : {uint64_t{0}, kKeys / 2, kKeys * 9 / 10}) {
    KeySizes sizes;
    uint64_t heavy = 0;
    for (uint64_t i = 0; i < kKeys; i++) {
      std::string key;
      for (uint64_t rest = i; rest > 0; rest /= 26) key += static_cast<char>('a' + rest % 26);
      sizes.add(key + ":x:y:z", 0, "string", 100 + i % 50);
      if (i < first) continue;
      sizes.add("heavy:part:1", 0, "string", 40);
      heavy += 40;
    }
    const uint64_t counted = sizes.all().children.at("heavy:").children.at("part:").bytes;
    CHECK(counted <= heavy);
    CHECK(counted >= heavy - sizes.all().bytes / 100);
  }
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
  CHECK(prefixes_below(sizes.all()) <= KeySizes::kPrefixesMax);
  REQUIRE(sizes.largest().size() == KeySizes::kLargestMax);
  CHECK(sizes.largest().front().bytes == kKeys - 1);
  CHECK(sizes.largest().back().bytes == kKeys - KeySizes::kLargestMax);
}

}  // namespace
}  // namespace cobnut::http
