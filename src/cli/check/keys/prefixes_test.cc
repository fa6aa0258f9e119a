#include "cli/check/keys/prefixes.h"

#include <doctest/doctest.h>

#include <string>

namespace cobnut::cli::check {
namespace {

void add_keys(KeySample& sample, const std::string& prefix, int count, double bytes) {
  for (int i = 0; i < count; i++) sample.add({.name = prefix + std::to_string(i), .bytes = bytes});
}

std::string prefixes_of(const KeySample& sample) {
  std::string text;
  for (const KeyGroup& group : group_by_prefix(sample))
    text += group.prefix + (group.is_whole_name ? " " : "* ");
  return text;
}

TEST_CASE("key sample: it is bounded, has the huge key, and estimates the sum") {
  KeySample sample(1000);
  add_keys(sample, "small:", 50'000, 10);
  add_keys(sample, "huge:", 1, 1e6);
  add_keys(sample, "medium:", 5000, 100);
  REQUIRE(sample.keys().size() == 1000);
  double bytes = 0;
  for (const SampledKey& key : sample.keys()) bytes += key.weight(sample.threshold()) * key.bytes;
  CHECK(bytes == doctest::Approx(2e6).epsilon(0.1));
  CHECK(prefixes_of(sample).starts_with("huge:0 "));
}

TEST_CASE("key sample: long names count against its memory") {
  KeySample sample;
  add_keys(sample, std::string(KeySample::kTextBytesMax / 4, 'x'), 10, 1);
  CHECK(sample.keys().size() == 3);
}

TEST_CASE("prefixes: each large group gets its longest prefix") {
  KeySample sample;
  add_keys(sample, "app:job:", 1000, 300);
  add_keys(sample, "app:page.", 1000, 200);
  add_keys(sample, "app:rare:", 10, 1);
  add_keys(sample, "user:", 1000, 100);
  sample.add({.name = "", .bytes = 1});
  CHECK(prefixes_of(sample) == "app:job:* app:page.* user:* * ");
}

TEST_CASE("prefixes: many branches stay together, or go to the other keys") {
  KeySample tenants, roots;
  for (int i = 0; i < 20; i++) {
    add_keys(tenants, "tenant:" + std::to_string(i) + ":", 100, 10);
    add_keys(roots, std::to_string(i) + ":", 100, 10);
  }
  CHECK(prefixes_of(tenants) == "tenant:* ");
  CHECK(group_by_prefix(roots).size() == kKeyGroupsMax);
}

}  // namespace
}  // namespace cobnut::cli::check
