// The work for a victim of a small group does not depend on the keys outside of that group.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "commands/testing/test_server.h"
#include "keyspace/eviction/evictor.h"
#include "tier/testing/test_disk.h"

namespace cobnut::testing {
namespace {

struct SmallGroupCase {
  const char* name;
  std::vector<const char*> settings;
  const char* set_options = "";
  bool fills_memory = false;  // maxmemory limits the group, and no max-size does
};

// The group has about 100 keys that begin with "u:". The other keys begin with "other:".
class SmallGroupServer : tier::FakeTier {
 public:
  SmallGroupServer(const SmallGroupCase& test, uint32_t shards, int others)
      : FakeTier(128), test_(test), t_(shards) {
    t_.server.use_tier(tier);
    const Status named = t_.server.options.update([](Options& options) -> Status {
      options.tier_dir = "fake";
      options.tier_size = uint64_t{2} << 30;
      options.maxmemory_eviction_tenacity = 100;
      return Ok{};
    });
    REQUIRE(named.ok());
    for (const char* setting : test.settings) REQUIRE(t_.run(setting) == "+OK");
    for (int first = 0; first < others; first += 1000) {
      std::vector<std::string> request{"mset"};
      for (int i = first; i < first + 1000; i++)
        request.insert(request.end(), {"other:" + std::to_string(i), "1"});
      REQUIRE(t_.run(request) == "+OK");
    }
    write(100);
    if (!test.fills_memory) return;
    for (Shard* shard : t_.server.shards) shard->publish_all_memory();
    REQUIRE(t_.run("config set maxmemory " + std::to_string(t_.server.used_memory())) == "+OK");
  }

  uint64_t lines_for_each_write() {
    constexpr int kWrites = 200;
    write(kWrites);
    const uint64_t before = lines_searched();
    write(kWrites);
    return (lines_searched() - before) / kWrites;
  }

 private:
  void write(int count) {
    const std::string rest = " " + std::string(1000, 'v') + test_.set_options;
    for (int i = 0; i < count; i++) {
      REQUIRE(t_.run("set u:" + std::to_string(written_++) + rest) == "+OK");
      await_writes();
    }
  }
  uint64_t lines_searched() const {
    uint64_t lines = 0;
    for (const Shard* shard : t_.server.shards) lines += shard->keyspace.evictor().lines_searched();
    return lines;
  }

  const SmallGroupCase& test_;
  TestServer t_;
  int written_ = 0;
};

}  // namespace

TEST_CASE("small groups: a victim costs no more beside many other keys") {
  constexpr int kOthers = 20'000;  // They fill 3,000 lines.
  const SmallGroupCase cases[] = {
      {"a map", {"map.set u:* max-size 100kb eviction lru"}},
      {"a map by count", {"map.set u:* max-size 100 eviction lfu"}},
      {"the TTLs of a map", {"map.set * eviction ttl"}, " ex 1000", true},
      {"the tier", {"map.set u:* tier yes max-size 130kb eviction none"}},
      {"volatile-lru", {"config set maxmemory-policy volatile-lru"}, " ex 1000", true},
      {"volatile-ttl", {"config set maxmemory-policy volatile-ttl"}, " ex 1000", true},
      {"the keys outside of a map",
       {"map.set other:* eviction none", "config set maxmemory-policy allkeys-random"},
       "",
       true}};
  for (const SmallGroupCase& test : cases) {
    const std::string name = test.name;
    CAPTURE(name);
    const uint64_t alone = SmallGroupServer(test, 2, 0).lines_for_each_write();
    const uint64_t beside = SmallGroupServer(test, 2, kOthers).lines_for_each_write();
    CHECK(beside > 0);
    CHECK(beside <= 2 * alone);
  }
}

}  // namespace cobnut::testing
