#include "search/segment/terms.h"

#include <doctest/doctest.h>

#include <random>
#include <set>

#include "base/hash.h"

namespace cobnut::search {

TEST_CASE("a reader of postings seeks across skip entries") {
  const auto occurrences_of = [](DocId doc_id) { return std::string(1 + doc_id % 3, '\7'); };
  std::minstd_rand random(1);
  for (const size_t count : {1, 128, 129, 256, 257, 5000}) {
    std::set<DocId> doc_ids;
    while (doc_ids.size() < count) doc_ids.insert(random() % (4 * count));
    PostingsWriter writer;
    for (const DocId doc_id : doc_ids) writer.add(doc_id, occurrences_of(doc_id));
    std::string bytes;
    writer.move_to(bytes);
    const char* at = bytes.data();
    const Bytes list = take_sized(at);
    CHECK(at == bytes.data() + bytes.size());

    doc_ids.insert(kNoDocId);
    for (DocId stride = 1; stride < 20'000; stride += 1 + stride / 8) {
      PostingsReader reader(list, true);
      for (DocId target = 0; !reader.ended(); target += stride) {
        REQUIRE(reader.occurrences().compare(occurrences_of(reader.doc_id())) == 0);
        REQUIRE(reader.seek(target) <= SkipEntry::kPostings);
        REQUIRE(reader.doc_id() == *doc_ids.lower_bound(target));
      }
    }
  }
}

TEST_CASE("a segment's dictionary finds each term and each prefix, and no other") {
  std::minstd_rand random(1);
  const auto any_term = [&] {
    std::string text(random() % 10, ' ');
    for (char& c : text) c = "a\xff"[random() % 3];
    return TermSpace::tags(random() % 2 * 1000).term(text);
  };
  for (const size_t count : {0, 1, 8, 9, 1000}) {
    std::set<std::string> all;
    while (all.size() < count) all.insert(any_term());
    TermsWriter writer(0);
    for (const std::string& term : all) {
      writer.add_posting(crc16(term), {});
      writer.end_term(term);
    }
    Budget budget;
    const Terms terms = writer.finish(budget);
    for (int i = 0; i < 500; i++) {
      const std::string term = any_term();
      const Bytes found = terms.find(term, keyed_hash(term));
      REQUIRE(found.empty() != all.contains(term));
      if (!found.empty()) REQUIRE(PostingsReader(found, false).doc_id() == crc16(term));
      TermsReader reader(terms, term);
      for (auto next = all.lower_bound(term); next != all.end() && next->starts_with(term);
           ++next) {
        REQUIRE((!reader.ended() && reader.term() == *next));
        reader.next();
      }
      REQUIRE(reader.ended());
    }
  }
}

}  // namespace cobnut::search
