#include "search/index/index.h"

#include <doctest/doctest.h>

#include <random>
#include <set>

#include "search/index/key_table.h"
#include "search/index/overlay.h"
#include "search/match/matcher.h"
#include "search/testing/test_fixture.h"

namespace cobnut::search {
namespace {

std::vector<Document> tagged(uint32_t first, uint32_t end) {
  std::vector<Document> documents;
  for (uint32_t key = first; key < end; key++) {
    documents.push_back(IndexFixture::document(key, {"all,k" + std::to_string(key)}));
  }
  return documents;
}

std::vector<Document> removals(uint32_t first, uint32_t end) {
  std::vector<Document> documents;
  for (uint32_t key = first; key < end; key++) documents.push_back(IndexFixture::removal(key));
  return documents;
}

size_t count(const IndexFixture& index, Bytes text, int64_t now_ms = 0) {
  Budget budget;
  size_t matches = 0;
  Matcher(index.snapshot(), index.parse(text).root, {now_ms}, budget).for_each([&](const Match&) {
    matches++;
  });
  return matches;
}

}  // namespace

TEST_CASE("removals and new expiry times add no segment") {
  IndexFixture index("t TAG");
  std::vector<Document> documents = tagged(0, 10);
  index.write(documents);
  documents[3].expiry_ms = 5;
  index.write(documents);
  index.write(removals(9, 20));
  CHECK(index.stats().segments == 1);
  CHECK(index.stats().last_serial == 10);
  CHECK(count(index, "*", 5) == 9);
  CHECK(count(index, "*", 6) == 8);
  CHECK(index.contains(IndexFixture::id(3)));
  CHECK(!index.contains(IndexFixture::id(9)));
}

TEST_CASE("a renewal changes the expiry of the document before it, and privately in an overlay") {
  const auto renewal = [](uint32_t key) {
    return Document{.id = IndexFixture::id(key), .kind = Document::Kind::kRenewed, .expiry_ms = 5};
  };
  IndexFixture index("t TAG");
  const std::vector<Document> all = tagged(0, 4);
  index.write(tagged(0, 3));
  const std::vector<Document> changes = {renewal(0), renewal(1), all[1],
                                         all[3],     renewal(3), renewal(9)};
  Budget budget;
  const IndexSnapshot overlay = Overlay(index, index.snapshot()).add(changes, budget);
  std::set<KeyId> left;
  Matcher(overlay, index.parse("*").root, {6}, budget).for_each([&](const Match& match) {
    left.insert(match.id());
  });
  CHECK(left == std::set{all[1].id, all[2].id});
  CHECK(count(index, "*", 6) == 3);
  index.write(changes);
  CHECK(count(index, "*", 5) == 4);
  CHECK(count(index, "*", 6) == 2);
  CHECK(count(index, "@t:{k1 | k2}", 6) == 2);
}

TEST_CASE("a document that seemed unchanged is indexed if an earlier batch replaces it") {
  IndexFixture index("t TAG");
  Budget budget;
  index.write(tagged(0, 2));
  const BuiltBatch later = index.build(tagged(0, 2), budget);
  index.write({IndexFixture::document(0, {"other"}), IndexFixture::removal(1)});
  index.publish(later);
  CHECK(count(index, "@t:{all}") == 2);
  CHECK(count(index, "@t:{other}") == 0);
}

TEST_CASE("a merge whose documents all die meanwhile leaves nothing") {
  IndexFixture index("t TAG");
  const uint64_t bytes_empty = index.stats().bytes;
  for (uint32_t key = 0; key < 800; key += 100) index.write(tagged(key, key + 100));
  InterruptedBudget budget([&](Budget&) {
    index.write(removals(0, 800));
    CHECK(!index.needs_maintenance());
  });
  CHECK(index.maintain(budget));
  CHECK(index.stats().segments == 0);
  CHECK(index.stats().bytes == bytes_empty);
}

TEST_CASE("an index has few segments, also without maintenance and with uneven batches") {
  for (const bool is_maintained : {false, true}) {
    IndexFixture index("t TAG");
    uint32_t keys = 0;
    for (int batch = 0; batch < 1000; batch++) {
      const uint32_t size = batch % 8 == 0 ? 60 : 1;
      index.write(tagged(keys, keys + size));
      keys += size;
      if (is_maintained) index.settle();
      REQUIRE(index.stats().segments <= (is_maintained ? 32 : 64));
    }
    CHECK(count(index, "@t:{all}") == keys);
    CHECK(count(index, "@t:{k5|k300|k3000|k8000} @t:{all}") == 4);
  }
}

TEST_CASE("one large dead document counts with its size, and makes its segment be rewritten") {
  IndexFixture index("t TAG");
  std::vector<Document> documents = tagged(1, 100);
  documents.push_back(IndexFixture::document(0, {std::string(200'000, 'x')}));
  index.write(documents);
  CHECK(!index.needs_maintenance());
  index.write(removals(0, 1));
  const IndexStats before = index.stats();
  CHECK(before.dead_bytes == doctest::Approx(200'000).epsilon(0.1));
  index.settle();
  CHECK(index.stats().dead_bytes == 0);
  CHECK(before.bytes - index.stats().bytes >= 200'000);
}

TEST_CASE("a large batch is built in steps, as several segments, and may be abandoned") {
  IndexFixture index("t TAG");
  const std::vector<Document> documents = tagged(0, 10'000);
  int yields = 0;
  InterruptedBudget counting([&](Budget&) { yields++; });
  const BuiltBatch built = index.build(documents, counting);
  CHECK(yields > 100);
  for (int left : {1, yields / 2, yields - 1}) {
    InterruptedBudget budget([&](Budget& self) {
      if (--left == 0) self.fail("late");
    });
    CHECK(index.build(documents, budget) == nullptr);
  }
  index.publish(built);
  CHECK(index.stats().segments == 2);
  CHECK(count(index, "@t:{all}") == documents.size());
}

TEST_CASE("the table of an index's keys keeps colliding ids apart while it grows and shrinks") {
  const auto id = [](Serial serial) { return KeyId{0, uint32_t(serial / 2 * 2654435761)}; };
  std::minstd_rand random(1);
  KeyTable table;
  std::set<Serial> present;
  for (int i = 0; i < 20'000; i++) {
    const Serial serial = 1 + random() % 500;
    REQUIRE(table.find(id(serial), [&](Serial other) { return other == serial; }) ==
            present.contains(serial));
    if (i / 2000 % 2 == 0) {
      if (present.insert(serial).second) table.add(id(serial), serial);
    } else if (present.erase(serial) == 1) {
      table.remove(id(serial), serial);
    }
  }
}

}  // namespace cobnut::search
