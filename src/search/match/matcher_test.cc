#include "search/match/matcher.h"

#include <doctest/doctest.h>

#include <cmath>
#include <random>

#include "search/testing/test_fixture.h"

namespace cobnut::search {
namespace {

std::vector<double> scores(const IndexFixture& index, Bytes query, Bytes scorer, Budget& budget) {
  std::vector<double> all;
  Matcher(index.snapshot(), index.parse(query).root, {.scorer = *find_scorer(scorer)}, budget)
      .for_each([&](const Match& match) { all.push_back(match.score); });
  return all;
}

// Key k lies at k on a line. `measure` finds the keys below `first_key` gone.
struct Line {
  explicit Line(const std::string& algorithm)
      : index("t TEXT v VECTOR " + algorithm + " 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2") {
    for (uint32_t key = 0; key < 200; key++) {
      index.write({IndexFixture::document(
          key, {key % 2 == 0 ? "even one" : "odd one", std::string(1, char(key))})});
    }
    index.settle();
    options.measure = [this](const VectorQuery&, std::span<Neighbour> candidates) {
      for (Neighbour& near : candidates) {
        const uint32_t key = IndexFixture::key(near.match.id());
        if (key >= first_key) near.distance = key * key;
        measured++;
      }
    };
  }
  Query from_zero(Bytes text) const { return index.parse(text, std::string(1, '\0')); }

  IndexFixture index;
  MatchOptions options{.scorer = Scorer::kTfIdf};
  uint32_t first_key = 0, measured = 0;
};

}  // namespace

TEST_CASE("each scorer follows its formula") {
  IndexFixture index("text TEXT NOSTEM tag TAG");
  index.write({IndexFixture::document(0, {"The quick brown fox jumps over the lazy dog", "a"})});
  Document second = IndexFixture::document(1, {"quick quick c d e f g h i j k l m dog", "a"});
  second.score = 0.5;
  index.write({second});
  const struct {
    const char *query, *scorer;
    double first, second;
  } cases[] = {
      {"quick", "bm25std", 0.211109, 0.114602},
      {"quick", "BM25STD.NORM", 1, 0.542857},
      {"quick", "BM25STD.TANH", std::tanh(0.211109 / 4), std::tanh(0.114602 / 4)},
      {"quick", "BM25", 1 / 7.9, 0.22471909420069797 / 2},
      {"quick", "TFIDF", 1, 0.5},
      {"quick", "TFIDF.DOCNORM", 1.0 / 7, 1.0 / 14},
      {"quick", "DOCSCORE", 1, 0.5},
      {"quick dog", "DISMAX", 2, 3},
      {"quick | dog", "DISMAX", 1, 2},
      {"quick ~brown", "TFIDF", 3, 0.5},
      {"quick dog", "TFIDF", 2.0 / 6, 0.75 / 12},
      {"*", "TFIDF", 1, 0.25},
      {"@tag:{a}", "BM25STD", 0.211109, 0.080222},
      {"@tag:{a}", "BM25STD.NORM", 1, 0.38},
      {"-missing", "BM25STD.NORM", 0, 0},
  };
  for (const auto& each : cases) {
    CAPTURE(&each - cases);
    Budget budget;
    const std::vector<double> found = scores(index, each.query, each.scorer, budget);
    REQUIRE(found.size() == 2);
    CHECK(found[0] == doctest::Approx(each.first));
    CHECK(found[1] == doctest::Approx(each.second));
  }
  CHECK(!find_scorer("HAMMING"));
}

TEST_CASE("a prefix with too many terms fails its query") {
  IndexFixture index("t TAG");
  std::string tags = "aa";
  for (int i = 0; i < 100'000; i++) tags.append(",aab").append(std::to_string(i));
  index.write({IndexFixture::document(0, {tags})});
  Budget budget;
  CHECK(scores(index, "@t:{aab*}", "TFIDF", budget).size() == 1);
  CHECK(scores(index, "@t:{aa*}", "TFIDF", budget).empty());
  CHECK(budget.error() == "ERR a prefix or pattern matches more than 100000 terms");
}

TEST_CASE(
    "a circle finds the same points when it leads and when it is probed, all over the earth") {
  std::minstd_rand random(1);
  const auto within = [&](int limit) {
    return static_cast<int>(random() % (2 * limit + 1)) - limit;
  };
  IndexFixture index("at GEO");
  std::vector<Document> documents;
  for (uint32_t key = 0; key < 500; key++) {
    FieldValues values;
    const int longitude = within(180);
    values.add_point(0, longitude, within(85));
    documents.push_back(IndexFixture::document(key, values));
  }
  index.write(documents);
  for (int i = 0; i < 1000; i++) {
    std::string circle = "@at:[";
    for (const int number : {within(180), within(85), (13'000 + within(12'000)) >> i % 6}) {
      circle.append(std::to_string(number)).append(" ");
    }
    circle += "km]";
    CAPTURE(circle);
    Budget budget;
    REQUIRE(scores(index, circle, "DISMAX", budget).size() +
                scores(index, '-' + circle, "DISMAX", budget).size() ==
            documents.size());
  }
}

TEST_CASE("KNN takes the next neighbours for keys that are gone") {
  for (const char* algorithm : {"FLAT", "HNSW"}) {
    Line line(algorithm);
    line.first_key = 50;
    const Query query = line.from_zero("odd=>[KNN 2 @v $v]");
    Budget budget;
    Matcher matcher(line.index.snapshot(), query.root, line.options, budget);
    const std::vector<Neighbour> found = matcher.nearest(*query.knn, 2);
    REQUIRE(found.size() == 2);
    CHECK(found[0].distance == 51 * 51);
    CHECK(found[1].distance == 53 * 53);
    line.first_key = 200;
    CHECK(matcher.nearest(*query.knn, UINT64_MAX).empty());
  }
}

TEST_CASE("a vector range reads only the keys that pass the rest of the query") {
  Line line("FLAT");
  const Query query = line.from_zero("@v:[VECTOR_RANGE 81 $v]=>{$YIELD_DISTANCE_AS: d} odd");
  Budget budget;
  Matcher matcher(line.index.snapshot(), query.root, line.options, budget);
  std::vector<double> distances;
  matcher.for_each([&](const Match& match) {
    distances.push_back(*matcher.distance(*query.root.children[0].vector, match));
  });
  CHECK(distances == std::vector<double>{1, 9, 25, 49, 81});
  CHECK(line.measured == 5);
}

TEST_CASE("a matcher ends cleanly wherever its budget fails") {
  const Line line("HNSW");
  const Query query =
      line.from_zero("((\"odd one\" | -ev*) ~*ne @v:[VECTOR_RANGE 400 $v] | even)=>[KNN 5 @v $v]");
  for (size_t units = 0, found = 0; found == 0; units += 37) {
    size_t yields = units / 2000;
    InterruptedBudget budget([&](Budget& self) {
      if (yields-- == 0) self.fail("late");
    });
    budget.step(2000 - units % 2000);
    found = Matcher(line.index.snapshot(), query.root, line.options, budget)
                .nearest(*query.knn, 5)
                .size();
    REQUIRE(budget.bytes() == 0);
    REQUIRE((found == 5 || !budget.ok()));
  }
}

}  // namespace cobnut::search
