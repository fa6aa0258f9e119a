#include "search_service/index_catalog.h"

#include <doctest/doctest.h>

#include "search_service/synonym_record.h"

namespace cobnut::search_service {
namespace {

CatalogEntry entry_of(const std::string& name, uint64_t version, const char* type = "TAG") {
  return {version, {}, {name, "SCHEMA", "f", type}};
}

// Logs and dumps hold this text.
TEST_CASE("catalog: the stored form of an entry") {
  constexpr Bytes kText =
      "*7\r\n$2\r\n42\r\n$1\r\n1\r\n$2\r\na\n\r\n$1\r\ni\r\n$6\r\nSCHEMA\r\n$1\r\nf\r\n$"
      "3\r\nTAG\r\n";
  const std::optional<CatalogEntry> entry = CatalogEntry::decode(kText);
  REQUIRE(entry.has_value());
  CHECK_EQ(entry->version, 42);
  CHECK(entry->aliases == std::vector<std::string>{"a\n"});
  CHECK(entry->definition()->name == "i");
  CHECK(entry->encode() == kText);
  for (size_t size = 0; size < kText.size(); size++)
    CHECK_FALSE(CatalogEntry::decode(kText.substr(0, size)).has_value());
  for (const Bytes bad : {"1\n", "-1 0\n", "1 -1\n", "1 2 alias\n", "x 0\n"})
    CHECK_FALSE(CatalogEntry::decode(bad).has_value());
}

TEST_CASE("catalog: nodes that merge in any order end up equal, also when it is full") {
  std::vector<std::pair<std::string, CatalogEntry>> changes = {
      {"tie", entry_of("tie", 5)},      {"tie", entry_of("tie", 5, "TEXT")}, {"back", {3000}},
      {"back", entry_of("back", 3001)}, {"gone", entry_of("gone", 7)},       {"gone", {3002}}};
  for (uint64_t i = 0; i < IndexCatalog::kIndexesMax; i++)
    changes.emplace_back("old" + std::to_string(i), CatalogEntry{100 + i});
  const auto digest_after_changes = [&] {
    Server server(Options{}, 1);
    IndexCatalog catalog(server);
    for (const auto& [name, entry] : changes) REQUIRE(catalog.merge(name, entry).ok());
    CHECK_EQ(catalog.entries().size(), IndexCatalog::kIndexesMax);
    CHECK(catalog.find("back") != nullptr);
    CHECK(catalog.find("gone") == nullptr);
    return IndexCatalog(server).digest();
  };
  const uint64_t forwards = digest_after_changes();
  std::ranges::reverse(changes);
  CHECK_EQ(digest_after_changes(), forwards);
}

TEST_CASE("catalog: a merge unites synonyms, but not those of an earlier index") {
  const auto with_term = [](uint64_t version, uint64_t origin, const char* term) {
    CatalogEntry entry = entry_of("i", version);
    entry.synonyms = SynonymRecord{origin, {{"g", term}}}.encode();
    return entry;
  };
  const CatalogEntry changes[] = {with_term(2, 1, "old"), with_term(5, 4, "b"),
                                  with_term(6, 4, "a")};
  size_t order[] = {0, 1, 2};
  do {
    Server server(Options{}, 1);
    IndexCatalog catalog(server);
    for (const size_t i : order) REQUIRE(catalog.merge("i", changes[i]).ok());
    CHECK_EQ(IndexCatalog(server).find("i")->version, 6);
    CHECK(IndexCatalog(server).find("i")->synonyms ==
          "*5\r\n$1\r\n4\r\n$1\r\ng\r\n$1\r\na\r\n$1\r\ng\r\n$1\r\nb\r\n");
  } while (std::ranges::next_permutation(order).found);
  for (const Bytes bad : {"", "x\n", "1 g\n", "1 g b g a\n", "1 g a g a\n", "*3\r\n"})
    CHECK_FALSE(SynonymRecord::decode(bad).has_value());
}

TEST_CASE("catalog: a refresh names only what others have changed") {
  Server server(Options{}, 1);
  IndexCatalog own(server);
  for (const std::string name : {"stays", "goes", "changes"})
    REQUIRE(own.put(name, {1, {name + "!"}, entry_of(name, 1).argv}).ok());
  CHECK_EQ(own.take_changed().size(), 3);
  IndexCatalog other(server);
  other.drop("goes");
  REQUIRE(other.put("changes", entry_of("changes", 2, "TEXT")).ok());
  own.refresh(nullptr);
  CHECK(own.take_changed() == IndexCatalog::Names{"changes", "goes"});
  CHECK_EQ(own.digest(), other.digest());
  CHECK(own.find("stays!") != nullptr);
  CHECK(own.find("goes!") == nullptr);
  CHECK(own.find("changes!") == nullptr);
}

}  // namespace
}  // namespace cobnut::search_service
