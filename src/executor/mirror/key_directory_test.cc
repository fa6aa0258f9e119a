#include "executor/mirror/key_directory.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

using KeyNames = std::vector<std::string>;

TEST_CASE("F19: a directory names each key of a slot once") {
  KeyDirectory directory(100);
  directory.add(7, "before the scan");
  directory.begin_scan(1);
  for (int i = 0; i < 1000; i++) directory.add(7, i % 2 == 0 ? "b" : "a");
  directory.add(8, "");
  CHECK(directory.state(1) == KeyDirectory::State::kListing);
  directory.finish_scan();
  directory.begin_scan(1);
  CHECK(directory.state(1) == KeyDirectory::State::kComplete);
  CHECK(directory.keys_in(7) == (KeyNames{"a", "b"}));
  CHECK(directory.keys_in(8) == KeyNames{""});
}

TEST_CASE("F19: a directory holds for one role") {
  KeyDirectory directory;
  directory.begin_scan(1);
  directory.add(7, "a");
  directory.finish_scan();
  CHECK(directory.state(2) == KeyDirectory::State::kMissing);
  directory.begin_scan(2);
  CHECK(directory.keys_in(7) == KeyNames{});
}

TEST_CASE("F19: a directory is listed again only if the table has fitted") {
  KeyDirectory directory(10);
  directory.begin_scan(1);
  directory.finish_scan();
  directory.add(7, "a long key");
  CHECK(directory.state(1) == KeyDirectory::State::kMissing);
  directory.begin_scan(1);
  directory.add(7, "a long key");
  directory.finish_scan();
  directory.begin_scan(1);
  CHECK(directory.state(1) == KeyDirectory::State::kTooMany);
}

}  // namespace
}  // namespace cobnut
