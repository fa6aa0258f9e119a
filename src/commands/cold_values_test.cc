// Commands on a server with a fake tier. COBNUT_SEED=7 runs the walk with that seed.
#include <doctest/doctest.h>

#include <cstdlib>
#include <deque>
#include <map>
#include <random>

#include "commands/testing/test_requests.h"
#include "commands/testing/test_views.h"
#include "executor/tier/read_ahead.h"
#include "executor/tier/tier_collector.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/testing/test_maps.h"
#include "tier/testing/test_disk.h"

namespace cobnut::testing {
namespace {

// The map "*" may take 100 KB of memory, and never evicts.
struct TieredServer : tier::FakeTier {
  explicit TieredServer(size_t segments) : FakeTier(segments) {
    t.server.use_tier(tier);
    collector.emplace(t.server);
    const Status named = t.server.options.update([](Options& options) -> Status {
      options.tier_dir = "fake";
      options.tier_size = uint64_t{2} << 30;
      return Ok{};
    });
    REQUIRE(named.ok());
    REQUIRE(t.run("map.set * tier yes max-size 100kb eviction none") == "+OK");
  }

  std::string run(const Strings& argv) {
    std::string reply = t.run(argv);
    await_writes();
    return reply;
  }
  void fill(size_t first, size_t end) {
    for (size_t i = first; i < end; i++) REQUIRE(run({"set", key_of(i), text_of(i)}) == "+OK");
  }
  bool collect() {
    if (!collector->begin_segment()) return false;
    collector->help(t.server.shards.all());
    await_writes();
    return collector->end_segment();
  }
  // The key whose record is the first of the file.
  size_t first_cold() {
    for (size_t i = 0;; i++) {
      const Found found = found_in(t, key_of(i));
      if (found->is_cold() && found->stub().address == 0) return i;
    }
  }
  static std::string key_of(size_t number) { return "k" + std::to_string(number); }
  static std::string text_of(size_t number) { return key_of(number) + std::string(480, '.'); }

  TestServer t{2};
  std::optional<TierCollector> collector;
};

// Commands, flushes, SWAPDB, what snapshots keep, reads ahead and the collector, against a map.
class ColdWalk : TieredServer {
 public:
  explicit ColdWalk(uint64_t seed) : TieredServer(48), random_(seed) {}

  void walk(int steps) {
    for (int step = 0; step < steps; step++) {
      CAPTURE(step);
      t.client.db = static_cast<int>(below(2));
      t.now_ms += 50;
      if (step % 1500 == 1499) flush();
      if (below(100) == 0) swap_databases();
      if (below(10) == 0) keep_stub();
      run_command();
      step_collector();
      reader_->reap();
      reader_->submit();
      check_counts();
    }
    for (; !kept_.empty(); kept_.pop_front()) check_kept();
    CHECK(tier->stats.copied_bytes > 0);
    CHECK(tier->stats.reads > static_cast<uint64_t>(steps) / 10);
    CHECK(tier->stats.read_errors == 0);
  }

 private:
  struct Kept {
    PinnedStub stub;
    std::string value;
    ReadAhead ahead;
  };

  size_t below(size_t n) { return random_() % n; }
  std::map<std::string, std::string>& model() { return models_[t.client.db]; }
  std::string wanted(const std::string& key) {
    return model().contains(key) ? in_quotes(model()[key]) : "nil";
  }
  std::string new_value() {  // also around the least and the largest size that goes down
    const size_t bytes = below(4) == 0    ? 120 + below(16)
                         : below(30) == 0 ? 4090 + below(12)
                                          : below(3000);
    return (std::to_string(random_()) + std::string(bytes, 'v')).substr(0, bytes);
  }

  void run_command() {
    const std::string key = key_of(below(200)), other = key_of(below(200));
    const size_t choice = below(20);
    if (choice < 9) {
      REQUIRE(run({"set", key, model()[key] = new_value()}) == "+OK");
    } else if (choice < 11) {
      REQUIRE(run({"append", key, "+"}) == ":" + std::to_string((model()[key] += "+").size()));
    } else if (choice < 12) {
      REQUIRE(run({"del", key}) == ":" + std::to_string(model().erase(key)));
    } else if (choice < 13 && model().contains(key) && key != other) {
      REQUIRE(run({"rename", key, other}) == "+OK");
      model()[other] = model().extract(key).mapped();
    } else if (choice < 14) {
      REQUIRE(run({"expire", key, "100000"}) == ":" + std::to_string(model().count(key)));
    } else {
      REQUIRE(run({"mget", key, other, key}) ==
              "[" + wanted(key) + ", " + wanted(other) + ", " + wanted(key) + "]");
    }
  }

  // A pinned table keeps its stubs, as during BGSAVE.
  void flush() {
    for (Shard* shard : t.server.shards) shard->keyspace.pin_tables();
    REQUIRE(t.run("flushdb") == "+OK");
    t.run_background();
    for (Shard* shard : t.server.shards) {
      shard->keyspace.pinned_reader(t.client.db).for_each([&](Bytes key, const Entry& entry) {
        TextBuffer buffer;
        REQUIRE(MaterializedEntry(shard->keyspace, entry)->text(buffer) ==
                model().at(std::string(key)));
      });
      shard->keyspace.unpin_tables();
    }
    t.run_background();
    model().clear();
  }

  void swap_databases() {
    REQUIRE(t.run("swapdb 0 1") == "+OK");
    std::swap(models_[0], models_[1]);
  }

  void keep_stub() {
    const std::string key = key_of(below(200));
    const Found found = found_in(t, key);
    if (!found || !found->is_cold()) return;
    const Keyspace& keyspace = t.server.shards[0]->keyspace;
    kept_.push_back({PinnedStub(keyspace, *found.entry), model()[key], {}});
    if (below(2) == 0) {
      kept_.back().ahead.add(keyspace, *found.entry);
      reader_->add(kept_.back().ahead.group(), SIZE_MAX);
    }
    if (kept_.size() <= 2) return;
    check_kept();
    kept_.pop_front();
  }

  void check_kept() {
    const Kept& kept = kept_.front();
    for (; !kept.ahead.empty() && !kept.ahead.signal()->has_fired(); reader_->submit())
      reader_->reap();
    const MaterializedEntry whole(t.server.shards[0]->keyspace, kept.stub.entry());
    REQUIRE(whole.fault() == tier::Fault::kNone);
    REQUIRE(whole->bytes() == kept.value);
  }

  // Commands run between the read of a segment and the work in each shard.
  void step_collector() {
    if (!next_shard_) {
      if (collector->begin_segment()) next_shard_ = 0;
      return;
    }
    collector->help(t.server.shards.all().subspan((*next_shard_)++, 1));
    await_writes();
    if (*next_shard_ < t.server.shards.size()) return;
    collector->end_segment();
    next_shard_.reset();
  }

  // T2. Kept stubs, reads under way, the collector and the open buffer of each lane have a pin.
  void check_counts() {
    const tier::Geometry& geometry = tier->geometry;
    std::vector<size_t> named(geometry.segments), counted;
    for (Shard* shard : t.server.shards) {
      for (const int db : {0, 1}) {
        shard->keyspace.reader(db).for_each([&](Bytes, const Entry& entry) {
          if (entry.is_cold())
            named[entry.stub().address / geometry.segment_bytes] += entry.stub().record_bytes();
        });
      }
      if (below(20) == 0) REQUIRE(fault_in_maps(shard->keyspace) == std::string());
    }
    size_t pins = 0, unused = 0;
    for (size_t i = 0; i < geometry.segments; i++) {
      counted.push_back(tier->segments.stub_bytes_in(i));
      pins += tier->segments.pins_of(i);
      unused += counted.back() + tier->segments.pins_of(i) == 0;
    }
    size_t reads = 0;  // some may not have begun
    for (const Kept& kept : kept_)
      reads += !kept.ahead.empty() && !kept.ahead.signal()->has_fired();
    const size_t lanes = size_t{unused < geometry.segments} + size_t{tier->stats.copied_bytes > 0};
    REQUIRE(counted == named);
    REQUIRE(pins >= kept_.size() + lanes + size_t{next_shard_.has_value()});
    REQUIRE(pins <= kept_.size() + reads + lanes + size_t{next_shard_.has_value()});
    REQUIRE(unused == tier->segments.free_count());
  }

  std::mt19937_64 random_;
  std::map<std::string, std::string> models_[2];
  std::unique_ptr<tier::DiskReader> reader_ = std::move(*tier->open_reader(true));
  std::deque<Kept> kept_;
  // The shard that the collector visits next, or nullopt while the collector has no segment.
  std::optional<size_t> next_shard_;
};

TEST_CASE("cold values: a random walk keeps each value, and the counts of segments") {
  const char* const seed = std::getenv("COBNUT_SEED");
  ColdWalk(seed != nullptr ? std::strtoull(seed, nullptr, 10) : 1).walk(4000);
}

TEST_CASE("cold values: a read borrows, the second one promotes, and neither is a change") {
  TieredServer s(64);
  s.fill(0, 800);
  const size_t number = s.first_cold();
  const std::string key = s.key_of(number);
  REQUIRE(s.run({"watch", key}) == "+OK");
  while (s.t.server.maps.stats()[0].bytes < (99 << 10)) s.run({"append", "filler", "0123456789"});
  s.t.events();
  for (const bool stays_cold : {true, false}) {
    CHECK(s.run({"get", key}) == in_quotes(s.text_of(number)));
    CHECK(found_in(s.t, key)->is_cold() == stays_cold);
  }
  CHECK(s.t.events().empty());
  s.run({"multi"});
  CHECK(s.run({"exec"}) == "[]");
}

TEST_CASE("cold values: a damaged value is an error, or is evicted if its policy allows") {
  TieredServer s(64);
  s.fill(0, 800);
  const std::string key = s.key_of(s.first_cold());
  s.disk->flip_bit(100);
  CHECK(s.run({"get", key}).starts_with("-TIER"));
  CHECK(s.run({"eval", "return redis.pcall('get', ARGV[1])", "0", key}).starts_with("-TIER"));
  CHECK(s.run({"exists", key}) == ":1");
  REQUIRE(s.t.run("map.set * eviction lru") == "+OK");
  s.t.events();
  CHECK(s.run({"get", key}) == "nil");
  CHECK(s.t.events() == "evicted:" + key);
}

TEST_CASE("cold values: a segment that cannot be parsed stays until its stubs are gone") {
  TieredServer s(32);
  s.fill(0, 500);
  const size_t kept = s.first_cold();
  s.disk->flip_bit(3);  // damages the first length in the file
  std::minstd_rand random;
  for (int i = 0; i < 5000; i++) {
    if (const size_t number = random() % 500; number != kept) s.fill(number, number + 1);
    s.collect();
  }
  CHECK(s.tier->stats.copied_bytes > 0);
  REQUIRE(s.first_cold() == kept);
  CHECK(s.run({"getdel", s.key_of(kept)}) == in_quotes(s.text_of(kept)));
  CHECK(s.tier->segments.stub_bytes_in(0) + s.tier->segments.pins_of(0) == 0);
}

}  // namespace
}  // namespace cobnut::testing
