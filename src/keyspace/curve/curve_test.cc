#include "keyspace/curve/curve.h"

#include <doctest/doctest.h>

#include <cmath>
#include <list>
#include <random>
#include <unordered_map>

#include "keyspace/eviction/eviction.h"

namespace cobnut::curve {
namespace {

using Kind = SampleEvent::Kind;

SampleEvent sample_event(Kind kind, uint64_t key, double weight = 1) {
  uint64_t hash = (key + 1) * 0x9e3779b97f4a7c15;
  hash = (hash ^ hash >> 32) * 0xd6e8feb86659fd93;
  return {.position = hash ^ hash >> 32, .kind = kind, .weight = Rounded(weight)};
}

// It samples all keys, and its models have room for 16 to 256 of them.
struct WholeSimulation : Simulation {
  explicit WholeSimulation(Rule rule) : Simulation({&rule, 1}, 1024) {
    set_rooms({16.5, 32.5, 64.5, 128.5, 256.5});
  }
  void send(Kind kind, uint64_t first, uint64_t count = 1) {
    for (uint64_t key = first; key < first + count; key++) {
      next.position = sample_event(kind, key).position;
      next.kind = kind;
      play(next);
    }
  }
  // Reads the key, and returns a letter for each model: a hit or a miss.
  std::string outcomes(uint64_t key, Kind kind = Kind::kMiss) {
    fade(0);
    send(kind, key);
    std::string letters;
    for (size_t point = 0; point < kCurvePoints; point++)
      letters += misses(0, point) > 0 ? 'm' : 'h';
    return letters;
  }

  SampleEvent next = sample_event(Kind::kWrite, 0);
};

TEST_CASE("curve: a smaller model stores a key that the server hits, and all lose a deleted one") {
  WholeSimulation models(Rule::kRecency);
  models.send(Kind::kWrite, 0, 50);
  CHECK(models.outcomes(0, Kind::kHit) == "mmhhh");
  CHECK(models.outcomes(0, Kind::kHit) == "hhhhh");
  models.send(Kind::kDelete, 0);
  for (int i = 0; i < 2; i++) CHECK(models.outcomes(0) == "mmmmm");
}

TEST_CASE("curve: each rule chooses its own victims") {
  const auto after_reads_and_a_scan = [](Rule rule) {
    WholeSimulation models(rule);
    models.send(Kind::kWrite, 1000, 300);
    models.send(Kind::kWrite, 2000, 300);
    models.send(Kind::kWrite, 0);
    for (uint64_t key = 1; key < 12; key++) {
      models.send(Kind::kHit, 0);
      models.send(Kind::kHit, 0);
      models.send(Kind::kWrite, key);
    }
    models.send(Kind::kWrite, 100, 26);
    return models.outcomes(0);
  };
  CHECK(after_reads_and_a_scan(Rule::kRecency) == "mhhhh");
  CHECK(after_reads_and_a_scan(Rule::kLastWrite) == "mmhhh");
  CHECK(after_reads_and_a_scan(Rule::kProbation) == "hhhhh");

  WholeSimulation models(Rule::kDeadline);
  models.next.ttl_ms = Rounded(9000);
  models.send(Kind::kWrite, 0);
  models.next.ttl_ms = Rounded(1000);
  models.send(Kind::kWrite, 1, 500);
  CHECK(models.outcomes(0) == "hhhhh");
}

TEST_CASE("curve: pinned keys stay, and a model that is full of them refuses others") {
  WholeSimulation models(Rule::kRandom);
  models.next.is_pinned = true;
  models.next.weight = Rounded(2);
  models.send(Kind::kWrite, 0, 20);
  models.next.is_pinned = false;
  models.send(Kind::kWrite, 100, 900);
  CHECK(models.outcomes(0) == "hhhhh");
  CHECK(models.outcomes(19) == "mmhhh");
}

TEST_CASE("curve: a refill restarts the TTL only in the models that have missed") {
  WholeSimulation models(Rule::kRecency);
  models.next.ttl_ms = Rounded(1000);
  models.send(Kind::kWrite, 0, 100);
  models.next.clock_ms = 600;
  CHECK(models.outcomes(0) == "mmmhh");
  SUBCASE("SET with EX") { models.send(Kind::kWrite, 0); }
  SUBCASE("SET and EXPIRE") {
    models.next.ttl_ms = {};
    models.send(Kind::kWrite, 0);
    models.next.ttl_ms = Rounded(1000);
    models.send(Kind::kNewTtl, 0);
  }
  models.next.clock_ms = 1100;
  CHECK(models.outcomes(0) == "hhhmm");
  models.next.clock_ms = 1700;
  CHECK(models.outcomes(0) == "mmmmm");
}

TEST_CASE("curve: keys follow their database") {
  WholeSimulation models(Rule::kRecency);
  models.send(Kind::kWrite, 0);
  models.swap(0, 3);
  CHECK(models.outcomes(0) == "mmmmm");
  models.flush(0);
  models.next.db = 3;
  CHECK(models.outcomes(0) == "hhhhh");
  models.flush(3);
  CHECK(models.outcomes(0) == "mmmmm");
}

TEST_CASE("curve: random events leave no key and no weight behind, and a full sample thins out") {
  std::mt19937_64 random(1);
  for (const Rule rule : {Rule::kRecency, Rule::kProbation, Rule::kRandom, Rule::kDeadline}) {
    WholeSimulation models(rule);
    models.set_rooms({0, 50, 500, 2000, 20'000});
    for (int i = 0; i < 20'000; i++) {
      models.next.clock_ms = i;
      models.next.weight = Rounded(static_cast<double>(1 + random() % 20));
      models.next.ttl_ms = Rounded(static_cast<double>(random() % 3 * 2000));
      models.next.is_pinned = random() % 30 == 0;
      models.send(static_cast<Kind>(random() % 5), random() % 4000);
    }
    CHECK(models.rate() < 0.99);
    models.flush(0);
    for (size_t point = 0; point < kCurvePoints; point++) CHECK(models.model(point).keys() == 0);
    models.next = sample_event(Kind::kWrite, 0);
    models.send(Kind::kWrite, 0, 200);
    CHECK(models.model(1).keys() == static_cast<size_t>(50 * models.rate()));
  }
}

// A FIFO cache with a curve. Its client stores each key that it misses.
struct CacheWithCurve {
  static constexpr uint64_t kKeyBytes = 1024, kBudget = 200'000;

  explicit CacheWithCurve(uint64_t keys)
      : curve({keys * kKeyBytes, false, EvictionOrder::kLrm}, {}) {
    curve.update(now, kBudget);
  }
  void read(uint64_t key, bool stores = true) {
    const bool is_hit = has[key];
    (is_hit ? now.hits : now.misses)++;
    record(is_hit ? sample_event(Kind::kHit, key, kKeyBytes) : sample_event(Kind::kMiss, key, 0));
    if (!is_hit && stores) store(key);
    if ((now.hits + now.misses) % 1000 == 0) curve.update(now, kBudget);
  }
  void store(uint64_t key) {
    if (now.bytes == curve.limit().amount) {
      has[order.front()] = false;
      order.pop_front();
    }
    has[key] = true;
    order.push_back(key);
    now.keys = order.size();
    now.bytes = now.keys * kKeyBytes;
    record(sample_event(Kind::kWrite, key, kKeyBytes));
  }
  void record(const SampleEvent& event) {
    if (curve.samples(event.position)) curve.record(event);
  }
  double ratio(size_t point) const { return curve.stats().points[point].hit_ratio.value_or(-1); }

  Curve curve;
  Measurement now;
  std::list<uint64_t> order;
  std::unordered_map<uint64_t, bool> has;
};

TEST_CASE("curve: it predicts an even load, also beside a hot key in the sample") {
  constexpr uint64_t kKeys = 20'000;
  bool is_hot_key_stored = false;
  SUBCASE("the hot key always hits") { is_hot_key_stored = true; }
  SUBCASE("nobody stores the hot key") {}
  CacheWithCurve cache(kKeys / 5);
  uint64_t hot = kKeys;
  while (rank_of(sample_event(Kind::kHit, hot).position) > kRanks / 100) hot++;
  std::mt19937_64 random(1);
  for (int i = 0; i < 70'000; i++) {
    if (i == 3000) CHECK((cache.ratio(0) >= 0 && cache.ratio(3) < 0 && cache.ratio(4) < 0));
    cache.read(random() % kKeys);
    cache.read(hot, is_hot_key_stored);
  }
  for (size_t point = 0; point < kCurvePoints; point++) {
    const double expected = (kCurveFactors[point] / 5 + is_hot_key_stored) / 2;
    CHECK(std::abs(cache.ratio(point) - expected) < 0.02);
  }
}

TEST_CASE("curve: models that never fill settle, and old counts fade") {
  CacheWithCurve cache(1000);
  for (uint64_t i = 0; i < 10'000; i++) cache.read(i % 700);
  CHECK(cache.ratio(1) < 0.1);
  CHECK(cache.ratio(4) > 0.95);
  cache.now.misses += 1'000'000;
  cache.curve.update(cache.now, CacheWithCurve::kBudget);
  CHECK(cache.ratio(kMeasuredPoint) < 0.1);
  cache.now.hits += 1'000'000;
  cache.curve.update(cache.now, CacheWithCurve::kBudget);
  CHECK(cache.ratio(kMeasuredPoint) > 0.9);
}

TEST_CASE("curve: points that a health probe has settled are unknown again when traffic comes") {
  CacheWithCurve cache(4000);
  for (int i = 0; i < 10'000; i++) cache.read(0);
  CHECK(cache.ratio(4) > 0.99);
  for (uint64_t key = 0; key < 10'000; key++) cache.read(key);
  CHECK(cache.ratio(4) < 0);
}

TEST_CASE("curve: it stays within a budget that changes") {
  Curve curve({1 << 30, false, EvictionOrder::kLru}, {});
  for (size_t budget = 10'000'000; budget > 1000; budget = budget * 2 / 3) {
    curve.update({}, budget);
    CHECK(curve.stats().overhead_bytes <= budget);
    if (budget > 20'000) CHECK(curve.rank_bound() > 0);
  }
  CHECK(curve.rank_bound() == 0);
}

}  // namespace
}  // namespace cobnut::curve
