#include "rdb/foreign_indexes.h"

#include <doctest/doctest.h>

#include "rdb/testing/test_foreign_indexes.h"

namespace cobnut::rdb {
namespace {

using Indexes = std::vector<ForeignIndex>;

Indexes indexes_in(const ModuleData& data) {
  const std::string bytes = data.bytes() + "after";
  Reader in(bytes);
  REQUIRE(has_foreign_indexes(in));
  Indexes indexes;
  read_foreign_indexes(
      in, [] {}, indexes);
  CHECK(in.raw(in.left()) == "after");
  return indexes;
}

TEST_CASE("foreign indexes: RediSearch gives names and aliases") {
  CHECK(indexes_in(ModuleData(kRediSearch23).number(1).number(0)).empty());
  CHECK(indexes_in(two_redisearch_indexes()) == Indexes{{"a\nb", {"x", "y"}}, {"plain"}});
}

TEST_CASE("foreign indexes: valkey-search gives names, and its other sections are no indexes") {
  CHECK(indexes_in(two_valkey_indexes()) == Indexes{{"one"}, {"two"}});
}

TEST_CASE("foreign indexes: another layout gives only their number") {
  CHECK(indexes_in(two_redisearch_indexes().number(7)) == Indexes(2));
  CHECK(indexes_in(ModuleData(kRediSearch23).number(1).number(3).text("packed")) == Indexes(3));
  CHECK(indexes_in(ModuleData(kRediSearch23).number(1).text("packed")) == Indexes(1));
  CHECK(indexes_in(ModuleData(kRediSearch23).number(1).number(UINT64_MAX)).size() ==
        ForeignIndex::kIndexesMax);
}

TEST_CASE("foreign indexes: truncated data fail the reader") {
  for (const std::string& bytes :
       {two_redisearch_indexes().bytes(), two_valkey_indexes().bytes()}) {
    for (size_t size = ModuleData::kIdBytes; size < bytes.size(); size++) {
      Reader in(Bytes(bytes).substr(0, size));
      Indexes indexes;
      read_foreign_indexes(
          in, [] {}, indexes);
      CHECK(in.failed());
    }
  }
}

}  // namespace
}  // namespace cobnut::rdb
