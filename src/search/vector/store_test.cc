#include "search/vector/store.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <thread>

#include "search/testing/test_vectors.h"
#include "search/vector/directory.h"

namespace cobnut::search {
namespace {

using VectorPlan = VectorSearch::Plan;

constexpr VectorOptions kSmallGraph{.algorithm = VectorAlgorithm::kHnsw,
                                    .dimensions = 8,
                                    .m = 8,
                                    .ef_construction = 32,
                                    .ef_runtime = 32};
constexpr VectorOptions kSmallFlat{.dimensions = 8};

// What a snapshot shows.
struct ShownVectors {
  VectorPin pin;
  std::map<uint64_t, std::string> vectors;
};

// A store beside a model of it.
struct ModelledStore {
  explicit ModelledStore(const VectorOptions& field) : options(field), store(field) {}

  void add(const std::string& vector) {
    serial += 1 + dice.below(2);
    store.add(serial, store.encode(vector));
    now.vectors[serial] = vector;
  }
  // Removes the oldest, adds random ones, and commits.
  void change(size_t removals, size_t additions) {
    for (; removals > 0; removals--) store.remove(now.vectors.extract(now.vectors.begin()).key());
    for (; additions > 0; additions--) add(dice.vector(options));
    now.pin = store.commit();
  }
  // Only four elements vary, so these lie close together. Each type can hold them.
  std::string close_vector() {
    std::vector<double> numbers(options.dimensions, 120);
    for (size_t i = 0; i < 4; i++) numbers[i] = dice.below(7);
    return vector_of(options.type, numbers);
  }
  void add_close(size_t count) {
    for (; count > 0; count--) add(close_vector());
    change(0, 0);
  }
  void refine_all() {
    for (auto at = now.vectors.rbegin(); at != now.vectors.rend(); ++at)
      store.refine(at->first, at->second);
    store.confirm_refining();
  }
  void settle() {
    for (Budget budget; store.needs_maintenance();) REQUIRE(store.maintain(budget));
  }

  // The filter matches every serial that `one_in` divides.
  std::vector<uint64_t> candidates(const ShownVectors& shown, const VectorSearch& search,
                                   size_t one_in = 1) const {
    VectorFilter filter{
        [&](uint64_t at) { return at % one_in == 0 && shown.vectors.contains(at); }};
    std::vector<uint64_t> matches, found;
    if (one_in > 1) {
      for (uint64_t at = 0; at <= shown.vectors.rbegin()->first; at += one_in)
        matches.push_back(at);
      filter.match_count = shown.vectors.size() / one_in;
      filter.list_matches = [&] { return matches; };
    }
    Budget budget;
    for (const VectorCandidate& one : store.search(search, filter, budget)) {
      ASSERT(filter.admits(one.serial) && std::count(found.begin(), found.end(), one.serial) == 0);
      const double exact = exact_distance(options, search.vector, shown.vectors.at(one.serial));
      ASSERT(one.lower <= exact && exact <= one.upper);
      found.push_back(one.serial);
    }
    return found;
  }

  // How many of the 10 nearest a KNN search finds, and of the 50 nearest a range: the lower share.
  double recall_of(const ShownVectors& shown, Bytes query, VectorPlan plan,
                   size_t one_in = 1) const {
    std::vector<std::pair<double, uint64_t>> all;
    for (const auto& [at, vector] : shown.vectors) {
      if (at % one_in == 0) all.emplace_back(exact_distance(options, query, vector), at);
    }
    std::partial_sort(all.begin(), all.begin() + 50, all.end());
    const auto share = [&](size_t count, std::optional<double> radius) {
      const auto found = candidates(
          shown, {.vector = query, .count = count, .radius = radius, .plan = plan}, one_in);
      double hits = 0;
      for (size_t i = 0; i < count; i++)
        hits += std::count(found.begin(), found.end(), all[i].second);
      return hits / count;
    };
    return std::min(share(10, std::nullopt), share(50, all[49].first));
  }
  double recall(VectorPlan plan = VectorPlan::kWalk, size_t one_in = 1) {
    double sum = 0;
    for (int i = 0; i < 16; i++) sum += recall_of(now, dice.vector(options), plan, one_in);
    return sum / 16;
  }

  RandomVectors dice;
  const VectorOptions options;
  VectorStore store;
  ShownVectors now;
  uint64_t serial = 0;
};

// Runs a function at each checkpoint, as a search thread serves its queues there.
struct InterruptedBudget : Budget {
  void checkpoint() override { interrupt(); }
  std::function<void()> interrupt;
};

}  // namespace

TEST_CASE("vector store: the directory agrees with a map") {
  RandomVectors dice;
  ann::Directory directory;
  std::map<uint64_t, ann::Slot> model;
  for (const size_t removals : {0, 12000, 19000, 14000}) {
    for (ann::Slot slot = 0; slot < 12000; slot++) {
      directory.add(directory.end() + dice.below(3), slot);
      model[directory.end() - 1] = slot;
    }
    for (size_t i = 0; i < removals; i++) {
      const auto at = model.lower_bound(dice.below(model.rbegin()->first));
      REQUIRE(directory.remove(at->first) == at->second);
      REQUIRE(directory.remove(model.extract(at).key()) == ann::kNoSlot);
    }
    ann::DirectoryCursor all = directory.from(0), some = directory.from(0);
    for (auto at = model.begin(); at != model.end(); ++at, all.next())
      REQUIRE(all.slot() == at->second);
    CHECK(all.at_end());
    for (uint64_t at = 0; at < directory.end(); at += dice.below(50))
      REQUIRE(some.seek(at) == model.contains(at));
    CHECK(directory.bytes() < 16 * model.size() + 50'000);
  }
}

TEST_CASE("vector store: a scan finds the exact result, and few others") {
  for (const DistanceMetric metric :
       {DistanceMetric::kL2, DistanceMetric::kIp, DistanceMetric::kCosine}) {
    for (const uint32_t dimensions : {5, 100}) {
      ModelledStore it({.metric = metric, .dimensions = dimensions});
      const std::string query = it.dice.vector(it.options);
      CHECK(it.candidates(it.now, {.vector = query, .count = 10}).empty());
      it.change(0, 400);
      it.change(100, 100);
      CHECK(it.recall() == 1);
      CHECK(it.recall(VectorPlan::kCheapest, 3) == 1);
      CHECK(it.candidates(it.now, {.vector = query, .count = 10}).size() < 30);
      CHECK(it.candidates(it.now, {.vector = query, .count = SIZE_MAX}).size() == 400);
      CHECK(it.candidates(it.now, {.vector = query}).empty());
    }
  }
}

TEST_CASE("vector store: the graph keeps its recall and its size through turnovers") {
  ModelledStore it(kSmallGraph);
  it.change(0, 1500);
  CHECK(it.store.stats().tail == 1500);
  CHECK(it.recall() == 1);
  it.settle();
  CHECK(it.store.stats().tail == 0);
  const size_t bytes = it.store.stats().bytes;
  for (int i = 0; i < 45; i++) {
    it.settle();
    it.change(100, 100);
  }
  CHECK(it.store.stats().bytes < 1.4 * bytes);
  CHECK(it.recall() > 0.95);
  CHECK(it.recall(VectorPlan::kWalk, 4) > 0.95);
  CHECK(it.recall(VectorPlan::kCheapest, 20) == 1);
  it.change(600, 0);
  it.settle();
  CHECK(it.recall() > 0.95);
}

TEST_CASE("vector store: a graph whose nodes have all died serves new ones") {
  ModelledStore it(kSmallGraph);
  for (int i = 0; i < 3; i++) {
    it.change(it.now.vectors.size(), 150);
    it.settle();
    CHECK(it.recall() > 0.95);
  }
}

TEST_CASE("vector store: equal vectors share a node") {
  ModelledStore it(kSmallGraph);
  it.change(0, 200);
  it.settle();
  for (const auto& [serial, vector] : ShownVectors(it.now).vectors) it.add(vector);
  const std::string common = it.now.vectors.begin()->second;
  for (int i = 0; i < 600; i++) it.add(common);
  it.change(200, 0);
  CHECK(it.store.stats().tail == 0);
  it.settle();
  CHECK(it.store.stats().bytes_dead == 0);
  CHECK(it.candidates(it.now, {.vector = common, .count = 5, .plan = VectorPlan::kWalk}).size() ==
        5);
  it.change(500, 100);
  it.settle();
  CHECK(it.candidates(it.now, {.vector = common, .radius = 0, .plan = VectorPlan::kWalk}).size() ==
        300);
}

TEST_CASE("vector store: a pin keeps removed vectors, and then a half-empty store shrinks") {
  for (const VectorOptions& options : {kSmallFlat, kSmallGraph}) {
    ModelledStore it(options);
    it.change(0, 2000);
    ShownVectors old = it.now;
    it.store.remove(0);
    it.change(1900, 100);
    it.settle();
    const VectorStats before = it.store.stats();
    CHECK(before.vectors == 200);
    CHECK(before.bytes_dead > 0.4 * before.bytes);
    CHECK(it.recall_of(old, it.dice.vector(options), VectorPlan::kScan) == 1);
    old = {};
    it.settle();
    CHECK(it.store.stats().bytes < before.bytes / 2);
    CHECK(it.store.stats().bytes_dead == 0);
    CHECK(it.recall() > 0.95);
  }
}

TEST_CASE("vector store: slots are reused without maintenance") {
  for (const VectorOptions& options : {kSmallFlat, kSmallGraph}) {
    ModelledStore it(options);
    for (int i = 0; i < 50; i++) it.change(it.now.vectors.size(), 100);
    CHECK(it.store.stats().bytes < 100'000);
  }
}

TEST_CASE("vector store: maintenance may be interrupted by writes, or fail") {
  ModelledStore it(kSmallGraph);
  it.change(0, 100);
  for (int round = 0; round < 60; round++) {
    InterruptedBudget budget;
    budget.interrupt = [&] {
      const size_t count = it.dice.below(20) == 0 ? 50 : 1;
      it.change(count, count);
      if (it.dice.below(20) == 0) budget.fail("stop");
    };
    it.store.maintain(budget);
  }
  it.settle();
  CHECK(it.store.stats().tail == 0);
  CHECK(it.recall() > 0.9);
}

TEST_CASE("vector store: close vectors of each type and metric get floats") {
  for (int type = 0; type < 6; type++) {
    CAPTURE(type);
    ModelledStore it({.type = static_cast<VectorType>(type),
                      .metric = static_cast<DistanceMetric>(type % 3),
                      .dimensions = 65});
    it.add_close(1000);
    it.settle();
    const std::string query = it.close_vector();
    const size_t candidates = it.candidates(it.now, {.vector = query, .count = 10}).size();
    REQUIRE(it.store.begin_refining());
    it.refine_all();
    it.settle();
    CHECK(it.store.codes() == VectorCodes::kFloats);
    CHECK(it.candidates(it.now, {.vector = query, .count = 10}).size() < candidates / 5);
    CHECK(it.recall_of(it.now, query, VectorPlan::kScan) == 1);
  }
}

TEST_CASE(
    "vector store: equal and zero vectors keep bytes, and searches reveal a late close part") {
  ModelledStore it({.metric = DistanceMetric::kCosine, .dimensions = 65});
  const std::string common = it.dice.vector(it.options), zero(it.options.bytes(), '\0');
  for (int i = 0; i < 400; i++) it.add(i % 2 == 0 ? common : zero);
  it.change(0, 800);
  it.settle();
  it.add_close(250);
  it.settle();
  CHECK(it.store.codes() == VectorCodes::kBytes);
  for (int i = 0; i < 25; i++) it.candidates(it.now, {.vector = it.close_vector(), .count = 10});
  it.settle();
  CHECK(it.store.codes() == VectorCodes::kTooCoarse);
  it.change(it.now.vectors.size(), 1500);
  it.settle();
  CHECK(it.store.codes() == VectorCodes::kBytes);
}

TEST_CASE("vector store: a walk widens among close vectors that no audit has seen") {
  VectorOptions options = kSmallGraph;
  options.dimensions = 65;
  options.metric = DistanceMetric::kIp;
  ModelledStore it(options);
  it.change(0, 300);
  it.add_close(200);
  it.settle();
  CHECK(it.store.codes() == VectorCodes::kBytes);
  for (int i = 0; i < 5; i++)
    CHECK(it.recall_of(it.now, it.close_vector(), VectorPlan::kWalk) >= 0.9);
}

TEST_CASE("vector store: refining can be abandoned, and waits for pins but not for writes") {
  VectorOptions options = kSmallGraph;
  options.dimensions = 65;
  ModelledStore it(options);
  const auto bytes_live = [&] { return it.store.stats().bytes - it.store.stats().bytes_dead; };
  it.add_close(1000);
  it.settle();
  const size_t before = bytes_live(), wanted = it.store.stats().bytes_wanted;
  REQUIRE(it.store.begin_refining());
  it.refine_all();
  CHECK(bytes_live() == before + wanted);
  REQUIRE(it.store.abandon_refining());
  it.settle();
  CHECK(it.store.stats().bytes == before);

  REQUIRE(it.store.begin_refining());
  const std::string late = it.close_vector();
  const EncodedVector encoded = it.store.encode(late);
  ShownVectors old = it.now;
  it.change(50, 0);
  it.refine_all();
  it.change(50, 50);
  it.settle();
  CHECK(it.store.codes() == VectorCodes::kRefining);
  CHECK(it.recall_of(old, late, VectorPlan::kWalk) == 1);
  old = {};
  it.settle();
  CHECK(it.store.codes() == VectorCodes::kFloats);
  it.store.add(++it.serial, encoded);
  it.now.vectors[it.serial] = late;
  CHECK(it.recall_of(it.now, late, VectorPlan::kWalk) >= 0.9);
  CHECK(it.store.stats().vectors == 951);
}

TEST_CASE("vector store: records hold the longest floats") {
  ann::Records records(sizeof(float) * VectorOptions::kDimensionsMax + 8);
  for (int i = 0; i < 20; i++) *records.at(records.allocate()) = static_cast<char>(i);
  for (int i = 0; i < 20; i++) CHECK(*records.at(i) == i);
}

TEST_CASE("vector store: readers run beside a writer and two maintainers") {
  for (const VectorOptions& options : {kSmallFlat, kSmallGraph}) {
    ModelledStore it(options);
    it.change(0, 200);
    std::mutex mutex;
    ShownVectors latest = it.now;
    std::atomic<bool> is_done{false};
    const auto read = [&] {
      const ShownVectors shown = [&] {
        const std::lock_guard lock(mutex);
        return latest;
      }();
      const Bytes query = shown.vectors.begin()->second;
      ASSERT(it.recall_of(shown, query, VectorPlan::kScan) == 1);
      ASSERT(
          it.candidates(shown, {.vector = query, .count = 9, .plan = VectorPlan::kWalk}).size() >=
          9);
    };
    std::thread reader([&] {
      while (!is_done) read();
    });
    std::thread maintainer([&] {
      for (Budget budget; !is_done;) {
        if (!it.store.maintain(budget)) read();
      }
    });
    for (int round = 0; round < 60; round++) {  // each burst leads to a rebuild
      it.add(it.now.vectors.rbegin()->second);
      it.change(it.now.vectors.size() - 180, round % 30 == 10 ? 1500 : 20);
      Budget budget;
      for (int i = 0; i < 4; i++) it.store.maintain(budget);
      const std::lock_guard lock(mutex);
      latest = it.now;
    }
    is_done = true;
    reader.join();
    maintainer.join();
    it.settle();
    CHECK(it.store.stats().vectors == 200);
  }
}

}  // namespace cobnut::search
