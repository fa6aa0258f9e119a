#include <doctest/doctest.h>

#include <atomic>
#include <random>
#include <set>
#include <thread>

#include "search/index/contents.h"
#include "search/index/overlay.h"
#include "search/match/listings.h"
#include "search/testing/test_fixture.h"
#include "search/testing/test_model.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

constexpr Bytes kSchema =
    "title TEXT WEIGHT 2 SORTABLE INDEXEMPTY tag TAG INDEXMISSING INDEXEMPTY body TEXT "
    "n NUMERIC INDEXMISSING at GEO v VECTOR FLAT 6 TYPE INT8 DIM 3 DISTANCE_METRIC L2";
enum : FieldNumber { kTitle, kTag, kBody, kNumber, kPoint, kVector };
constexpr uint32_t kKeys = 80;

class Generator {
 public:
  explicit Generator(uint32_t seed) : random_(seed + 1) { random_.discard(2); }

  uint32_t below(size_t end) { return random_() % end; }
  std::string vector() { return {char(below(9)), char(below(9)), char(below(9))}; }

  // A key has only three sets of values, so it often keeps them or returns to them.
  std::vector<Document> batch() {
    std::vector<Document> documents(below(6) == 0 ? below(40) : 1 + below(3));
    for (Document& document : documents) {
      const uint32_t key = below(below(2) == 0 ? 6 : kKeys);
      document = IndexFixture::removal(key);
      const uint32_t kind = below(12);
      if (kind == 0) document.kind = Document::Kind::kFailed;
      if (kind > 2) document = IndexFixture::document(key, Generator(3 * key + below(3)).values());
      if (below(3) == 0) document.expiry_ms = below(10);
    }
    return documents;
  }

  // In a form, Q stands for a query, W for a word, and D for a digit.
  std::string query(int depth) {
    static constexpr Bytes kLeaves[] = {"W",
                                        "W",
                                        "@title:W",
                                        "@body:(W W)",
                                        "\"W W\"",
                                        "W*",
                                        "*ing",
                                        "%W%",
                                        "w'r?n*'",
                                        "@title:\"\"",
                                        "@tag:{W | W}",
                                        "@tag:{W*}",
                                        "@tag:{\"\"}",
                                        "@n:[D 1D]",
                                        "@n:[-inf (D]",
                                        "@at:[D D D50 km]",
                                        "ismissing(@tag)",
                                        "ismissing(@n)",
                                        "@v:[vector_range DD $v]",
                                        "W|W|W|W|W|W|W|W|W|W|W|W|W|W|W|W|W|W"};
    static constexpr Bytes kGroups[] = {"Q Q",
                                        "Q | Q",
                                        "Q | Q | Q",
                                        "-Q",
                                        "Q ~Q",
                                        "~Q",
                                        ("-Q -@n:[D] -@n:[1D] -@n:[2D] ~Q (~W)=>{$weight: D} "
                                         "~W ~W ~W ~W ~W ~W ~W ~W ~W ~W ~W"),
                                        "Q=>{$weight: D}",
                                        "(W Q)=>{$slop: D}",
                                        "(W W W)=>{$slop: D}",
                                        "(Q W)=>{$inorder: true}",
                                        "(W Q W)=>{$slop: D; $inorder: true}"};
    std::string text;
    for (const char c : depth == 0 ? pick(kLeaves) : pick(kGroups)) {
      if (c == 'Q') text += '(' + query(below(depth)) + ')';
      if (c == 'W') text += word();
      if (c != 'Q' && c != 'W') text += c == 'D' ? char('0' + below(10)) : c;
    }
    return text;
  }

 private:
  Bytes pick(std::span<const Bytes> choices) { return choices[below(choices.size())]; }
  Bytes word() {
    static constexpr Bytes kWords[] = {"run",  "runs",    "Running",   "ring", "cat",
                                       "cats", "catalog", "catalogue", "dog",  "über"};
    return pick(kWords);
  }
  std::string words(uint32_t most, char separator) {
    std::string text;
    for (uint32_t i = below(most + 1); i > 0; i--) text.append(word()).append(i > 1, separator);
    return text;
  }

  FieldValues values() {
    FieldValues values;
    for (FieldNumber field = kTitle; field <= kVector; field++) {
      if (below(10) == 0) values.add_null(field);
      for (uint32_t i = below(3) == 0 ? below(3) : 1; i > 0; i--) {
        if (field == kTitle || field == kBody) values.add(field, words(5, ' '));
        if (field == kTag) values.add(field, words(3, ','));
        if (field == kNumber) values.add_number(field, below(25));
        if (field == kVector) values.add(field, vector());
        if (field != kPoint) continue;
        const double longitude = below(10);
        values.add_point(field, longitude, below(10));
      }
    }
    return values;
  }

  std::minstd_rand random_;
};

ModelDocuments changed(ModelDocuments all, const std::vector<Document>& batch,
                       const Definition& definition) {
  for (const Document& document : batch) {
    const auto added = std::make_shared<const ModelDocument>(document, definition);
    const auto old =
        std::find_if(all.begin(), all.end(), [&](auto& other) { return other->id == document.id; });
    if (old != all.end() && (*old)->kind == document.kind && (*old)->hash == document.hash) {
      *old = added;
      continue;
    }
    if (old != all.end()) all.erase(old);
    if (document.kind != Document::Kind::kRemoved) all.push_back(added);
  }
  return all;
}

// Compares what a snapshot answers to one random query with the model.
class Comparison {
 public:
  enum Strictness { kMatches, kScores, kScoresAndOrder };

  Comparison(const IndexFixture& index, const ModelDocuments& documents, Generator& random,
             int64_t now_ms)
      : index_(index), documents_(documents), random_(random), options_{now_ms} {
    options_.scorer = Scorer::kBm25Std;
    options_.measure = [this](const VectorQuery& query, std::span<Neighbour> candidates) {
      for (Neighbour& near : candidates) near.distance = distance(query, near.match.id());
    };
    if (random.below(8) == 0) options_.slots = &slots_;
    if (random.below(8) == 0) options_.keys.emplace();
    for (uint32_t i = 0; i < kKeys; i++) {
      slots_.set(slot_of(IndexFixture::id(random.below(kKeys)).position));
      if (options_.keys) options_.keys->push_back(IndexFixture::id(random.below(kKeys)));
    }
  }

  void check(const IndexSnapshot& snapshot, Strictness strictness) {
    const std::string text = random_.below(10) == 0 ? "*" : random_.query(random_.below(4));
    CAPTURE(text);
    const Query query = index_.parse('(' + text + ")=>[KNN 1 @v $v]", random_.vector());
    ask_model(query.root);
    Budget budget;
    {
      Matcher matcher(snapshot, query.root, options_, budget);
      std::vector<KeyId> found;
      matcher.for_each([&](const Match& match) {
        found.push_back(match.id());
        check_match(match, strictness);
      });
      REQUIRE(std::is_permutation(found.begin(), found.end(), order_.begin(), order_.end()));
      if (strictness == kScoresAndOrder) REQUIRE(found == order_);
      check_nearest(matcher, *query.knn, strictness);
      if (documents_.empty()) return;
      const Document& any = *documents_[random_.below(documents_.size())];
      REQUIRE(matcher.test(any) == expected_.contains(any.id));
    }
    REQUIRE(budget.bytes() == 0);
    check_listings(snapshot);
  }

 private:
  struct Expected {
    const ModelDocument* document;
    double score;
  };

  bool is_visible(const Document& document) const {
    return document.kind == Document::Kind::kIndexed && options_.now_ms <= document.expiry_ms &&
           (options_.slots == nullptr || slots_[slot_of(document.id.position)]);
  }

  double distance(const VectorQuery& query, KeyId id) const {
    for (const auto& document : documents_) {
      if (document->id == id) return distance_of(*index_.definition, query, *document);
    }
    return NAN;
  }

  void ask_model(const QueryNode& root) {
    const Model model(*index_.definition, documents_);
    const auto& keys = options_.keys;
    for (const auto& document : documents_) {
      if (keys && std::count(keys->begin(), keys->end(), document->id) == 0) continue;
      const auto hit = is_visible(*document) ? model.test(root, *document) : std::nullopt;
      if (!hit) continue;
      order_.push_back(document->id);
      expected_[document->id] = {document.get(), hit->score};
    }
  }

  void check_match(const Match& match, Strictness strictness) const {
    REQUIRE(expected_.contains(match.id()));
    const Expected& expected = expected_.at(match.id());
    if (strictness != kMatches) REQUIRE(match.score == doctest::Approx(expected.score));
    std::optional<double> number;
    std::optional<std::string> title;
    for (const FieldValue value : expected.document->values) {
      if (!value.is_null && value.field == kNumber && !number) number = value.number();
      if (!value.is_null && value.field == kTitle && !title) title = lowered(value.bytes);
    }
    REQUIRE(match.hash() == expected.document->hash);
    REQUIRE(match.number(kNumber) == number);
    REQUIRE(match.sort_text(kTitle) == title);
  }

  void check_nearest(Matcher& matcher, const VectorQuery& knn, Strictness strictness) {
    std::multimap<double, KeyId> nearest;
    for (const auto& id : order_) {
      const double own = distance_of(*index_.definition, knn, *expected_[id].document);
      if (!std::isnan(own)) nearest.emplace(own, id);
    }
    const size_t k = random_.below(8);
    const std::vector<Neighbour> found = matcher.nearest(knn, k);
    REQUIRE(found.size() == std::min(k, nearest.size()));
    auto expected = nearest.begin();
    for (const Neighbour& neighbour : found) {
      check_match(neighbour.match, strictness);
      REQUIRE(neighbour.distance == expected->first);
      if (strictness == kScoresAndOrder) REQUIRE(neighbour.match.id() == expected->second);
      ++expected;
    }
  }

  void check_listings(const IndexSnapshot& snapshot) const {
    std::set<std::string> tags;
    std::vector<KeyId> failed;
    for (const auto& document : documents_) {
      if (document->kind == Document::Kind::kFailed && options_.now_ms <= document->expiry_ms) {
        failed.push_back(document->id);
      }
      if (!is_visible(*document)) continue;
      for (const ModelDocument::Term& tag : document->tags) tags.insert(tag.text);
    }
    Budget budget;
    REQUIRE(tag_values(snapshot, kTag, options_.now_ms, options_.slots, budget) ==
            std::vector(tags.begin(), tags.end()));
    const std::vector<KeyId> found = failed_documents(snapshot, options_.now_ms, budget);
    REQUIRE(std::is_permutation(found.begin(), found.end(), failed.begin(), failed.end()));
  }

  const IndexFixture& index_;
  const ModelDocuments& documents_;
  Generator& random_;
  Slots slots_;
  MatchOptions options_;
  std::vector<KeyId> order_;
  std::map<KeyId, Expected> expected_;
};

class Simulation {
 public:
  explicit Simulation(uint32_t seed) : random_(seed), builds_out_of_order_(seed % 2 == 1) {}

  void step() {
    write();
    if (random_.below(4) == 0) maintain();
    compare(documents_)
        .check(index_.snapshot(),
               builds_out_of_order_ ? Comparison::kScores : Comparison::kScoresAndOrder);
    if (random_.below(5) == 0) check_overlays();
    if (random_.below(10) == 0) check_old_snapshot();
  }

 private:
  Comparison compare(const ModelDocuments& documents) {
    return {index_, documents, random_, random_.below(12)};
  }

  void write() {
    std::vector<std::vector<Document>> batches(1 + random_.below(3) / 2);
    for (auto& batch : batches) {
      batch = random_.batch();
      documents_ = changed(documents_, batch, *index_.definition);
    }
    std::vector<BuiltBatch> built(batches.size());
    for (size_t i = 0; i < built.size(); i++) {
      const size_t at = builds_out_of_order_ ? built.size() - 1 - i : i;
      built[at] = index_.build(batches[at], budget_);
    }
    for (const BuiltBatch& batch : built) index_.publish(batch);
  }

  void maintain() {
    InterruptedBudget budget([this](Budget& self) {
      write();
      if (random_.below(3) == 0) index_.maintain(budget_);
      if (random_.below(10) == 0) self.fail("abandoned");
    });
    budget.step(random_.below(2000));  // so that the interruption may come at any point
    while (budget.ok() && index_.maintain(budget)) continue;
  }

  void check_overlays() {
    Overlay overlay(index_, index_.snapshot());
    ModelDocuments documents = documents_;
    for (uint32_t left = random_.below(5) == 0 ? 20 : 2; left > 0; left--) {
      const std::vector<Document> batch = random_.batch();
      Budget budget;
      const IndexSnapshot snapshot = overlay.add(batch, budget);
      documents = changed(documents, batch, *index_.definition);
      if (left <= 2) compare(documents).check(snapshot, Comparison::kScores);
    }
  }

  // Its expiry times may have changed, so it is asked at a time before all of them.
  void check_old_snapshot() {
    Comparison(index_, old_documents_, random_, 0).check(old_, Comparison::kScores);
    const std::vector<Document> batch = random_.batch();
    Comparison(index_, changed(old_documents_, batch, *index_.definition), random_, 0)
        .check(Overlay(index_, old_).add(batch, budget_), Comparison::kMatches);
    old_ = index_.snapshot();
    old_documents_ = documents_;
  }

  Generator random_;
  bool builds_out_of_order_;
  Budget budget_;
  IndexFixture index_{kSchema};
  ModelDocuments documents_, old_documents_;
  IndexSnapshot old_ = index_.snapshot();
};

}  // namespace

TEST_CASE("a search index answers as a model does, through merges, overlays and old snapshots") {
  constexpr uint32_t kSeeds = 4;
  for (uint32_t seed = 0; seed < kSeeds; seed++) {
    CAPTURE(seed);
    Simulation simulation(seed);
    for (int i = 0; i < 200; i++) simulation.step();
  }
}

TEST_CASE("threads build, publish, merge and query one search index") {
  IndexFixture index(kSchema);
  Generator random(1);
  std::vector<std::vector<Document>> batches(300);
  std::vector<ModelDocuments> versions(1);
  for (auto& batch : batches) {
    batch = random.batch();
    versions.push_back(changed(versions.back(), batch, *index.definition));
  }
  std::atomic<uint32_t> taken = 0, published = 0;
  const auto work = [&](uint32_t seed) {
    Generator own(seed);
    Budget budget;
    for (uint32_t at = taken++; at < batches.size(); at = taken++) {
      const BuiltBatch built = index.build(batches[at], budget);
      for (uint32_t seen = published; seen != at; seen = published) published.wait(seen);
      index.publish(built);
      published++;
      published.notify_all();
      const IndexSnapshot snapshot = index.snapshot();
      if (index.needs_maintenance()) index.maintain(budget);
      Comparison(index, versions[snapshot->version], own, 0).check(snapshot, Comparison::kScores);
      CHECK(index.stats().documents <= kKeys);
    }
  };
  std::thread threads[] = {std::thread(work, 2), std::thread(work, 3), std::thread(work, 4)};
  for (std::thread& thread : threads) thread.join();
  for (int64_t now_ms = 0; now_ms < 12; now_ms++) {
    Comparison(index, versions.back(), random, now_ms).check(index.snapshot(), Comparison::kScores);
  }
}

}  // namespace cobnut::search
