// Every command with kShares runs on several threads at once, on one key of each encoding. Each
// reply must be that of a holder of the shard. The thread sanitizer finds any other write.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/hash.h"
#include "command_api/command_rows.h"
#include "command_api/table.h"
#include "commands/testing/test_reader.h"
#include "commands/testing/test_server.h"
#include "compression/testing/test_records.h"
#include "keyspace/compression/compressor.h"
#include "metrics/counters.h"

namespace cobnut::testing {
namespace {

// K stands for the key. A request with ~ draws at random, so only the size of its reply is
// compared. For that, all members of a key have the same length.
constexpr const char* kSharingSamples[] = {
    "bf.card K",
    "bf.debug K",
    "bf.exists K 101",
    "bf.info K",
    "bf.mexists K 101 999",
    "bitcount K",
    "bitcount K 1 -2 bit",
    "bitfield_ro K get u8 3",
    "bitpos K 1",
    "digest K",
    "exists K h:none K",
    "expiretime K",
    "ft.sugget K 11 fuzzy withscores withpayloads",
    "ft.suglen K",
    "geodist K 101 102",
    "geohash K 101",
    "geopos K 101 999",
    "georadius_ro K -180 -85 100 km asc count 3",
    "georadiusbymember_ro K 101 100 km count 3",
    "geosearch K frommember 101 byradius 100 km count 3",
    "get K",
    "getbit K 9",
    "getrange K 1 -2",
    "hexists K 101",
    "hget K 101",
    "hgetall K",
    "hkeys K",
    "hlen K",
    "hmget K 101 999",
    "~hrandfield K 2 withvalues",
    "~hrandfield K -2",
    "hscan K 0",
    "hstrlen K 101",
    "hvals K",
    "json.arrindex K $..a 2",
    "json.arrlen K $..a",
    "json.debug memory K",
    "json.get K $.a[?@=~$.s]",
    "json.mget K h:json $.a",
    "json.objkeys K",
    "json.objlen K",
    "json.resp K a",
    "json.strlen K s",
    "json.type K $.*",
    "lindex K -2",
    "llen K",
    "lrange K 1 -1",
    "mget K h:none h:int K",
    "pexpiretime K",
    "pttl K",
    "scard K",
    "sinter K h:intset",
    "sintercard 2 K h:set",
    "sismember K 101",
    "smembers K",
    "smismember K 101 999",
    "~srandmember K 2",
    "~srandmember K -2",
    "sscan K 0",
    "strlen K",
    "substr K 0 3",
    "touch K h:none",
    "ttl K",
    "type K",
    "zcard K",
    "zcount K 0 (103",
    "zlexcount K - [102",
    "zmscore K 101 999",
    "~zrandmember K 2 withscores",
    "~zrandmember K -2",
    "zrange K 0 -1 withscores",
    "zrangebylex K - + limit 1 2",
    "zrangebyscore K 101 +inf limit 1 2",
    "zrank K 102 withscore",
    "zrevrange K 0 2",
    "zrevrangebylex K + - limit 0 2",
    "zrevrangebyscore K +inf -inf limit 0 2",
    "zrevrank K 102",
    "zscan K 0",
    "zscore K 101",
};

// " 100 101 ...", each number `times` times.
std::string numbers(int count, int times = 1) {
  std::string text;
  for (int i = 0; i < count * times; i++) text += " " + std::to_string(100 + i / times);
  return text;
}

std::string json_with(const std::string& text) {
  return "json.set K $ " + in_quotes(R"({"a":[1,2,"xy"],"s":"x.","t":")" + text + "\"}");
}

std::vector<std::string> suggestions(int count) {
  std::vector<std::string> requests(count, "ft.sugadd K ");
  for (int i = 0; i < count; i++) requests[i] += std::to_string(100 + i) + " 1 payload p";
  return requests;
}

struct HotKey {
  std::string name;
  std::vector<std::string> requests;  // that make it
  const char* encoding;
};

std::vector<HotKey> hot_keys() {
  return {
      {"h:none", {}, nullptr},
      {"h:int", {"set K 12345"}, "int"},
      {"h:embstr", {"set K short ex 9000"}, "embstr"},
      {"h:raw", {"set K " + std::string(300, 'r')}, "raw"},
      {"h:lent", {"set K " + std::string(17'000, 'l')}, "raw"},
      {"h:" + std::string(300, 'w'), {"set K of-a-wide-key"}, "embstr"},
      {"h:hash-pack", {"hset K" + numbers(5, 2)}, "listpack"},
      {"h:hash", {"hset K" + numbers(40, 2)}, "hashtable"},
      {"h:hash-ttl", {"hset K" + numbers(5, 2), "hexpire K 9000 fields 1 101"}, "hashtable"},
      {"h:intset", {"sadd K" + numbers(5)}, "intset"},
      {"h:set-pack", {"sadd K abc" + numbers(5)}, "listpack"},
      {"h:set", {"sadd K abc" + numbers(40), "sexpire K 9000 members 1 101"}, "hashtable"},
      {"h:list-pack", {"rpush K" + numbers(5)}, "listpack"},
      {"h:list", {"rpush K" + numbers(40)}, "quicklist"},
      {"h:zset-pack", {"zadd K" + numbers(5, 2)}, "listpack"},
      {"h:zset", {"zadd K" + numbers(200, 2), "zexpire K 9000 members 1 101"}, "skiplist"},
      {"h:stream", {"xadd K 1-1 f v"}, "stream"},
      {"h:json", {json_with("short")}, "raw"},
      {"h:json-branch", {json_with(std::string(17'000, 'j'))}, "raw"},
      {"h:bloom", {"bf.madd K" + numbers(200)}, "raw"},
      {"h:suggestions", suggestions(40), "raw"},
  };
}

std::vector<std::string> args_for(std::string_view line, const std::string& key) {
  std::vector<std::string> argv = split_line(line.substr(line.starts_with('~') ? 1 : 0));
  std::ranges::replace(argv, std::string("K"), key);
  return argv;
}

class HotKeys {
 public:
  explicit HotKeys(const std::vector<std::string>& settings) {
    node.server.tracking.prepare();
    expect_no_error(
        split_line("config set hash-max-listpack-entries 8 set-max-listpack-entries 8 "
                   "zset-max-listpack-entries 8 list-max-listpack-size 8"));
    for (const std::string& setting : settings) expect_no_error(split_line(setting));
    for (const HotKey& key : hot_keys()) add(key);
  }

  void read_on_threads() {
    const uint64_t hits = read_alone(), hits_before = hits_of_shards();
    std::vector<std::string> faults(kThreads);
    std::vector<LoopCounters> counters(kThreads);
    std::vector<std::thread> threads;
    threads.reserve(kThreads);
    for (size_t i = 0; i < kThreads; i++)
      threads.emplace_back([&, i] { faults[i] = read_all(i, counters[i]); });
    for (std::thread& thread : threads) thread.join();
    for (size_t i = 0; i < kThreads; i++) {
      CHECK_EQ(faults[i], "");
      CHECK_EQ(counters[i].readers.hits.get(), hits);
    }
    CHECK_EQ(hits_of_shards(), hits_before);
  }

  static constexpr size_t kThreads = 4;
  TestServer node;
  bool tracks = false;

 private:
  struct Expected {
    std::vector<std::string> request;
    std::string reply;
    bool varies;
  };

  void expect_no_error(const std::vector<std::string>& request) {
    const std::string reply = node.run(request);
    REQUIRE_MESSAGE(!reply.starts_with('-'), request[0], " ", request[1], " ", reply);
  }
  uint64_t hits_of_shards() const {
    uint64_t hits = 0;
    for (const Shard* shard : node.server.shards) hits += shard->keyspace.stats().hits.get();
    return hits;
  }
  void add(const HotKey& key) {
    for (const std::string& line : key.requests) expect_no_error(args_for(line, key.name));
    if (key.encoding != nullptr)
      CHECK_EQ(node.run("object encoding " + key.name), in_quotes(key.encoding));
    names_.push_back(key.name);
  }

  // Notes the replies that a holder gives. Returns how many hits it has counted.
  uint64_t read_alone() {
    const uint64_t hits_before = hits_of_shards();
    for (const std::string& name : names_) {
      for (const char* line : kSharingSamples) {
        const std::vector<std::string> request = args_for(line, name);
        expected_.push_back({request, node.run(request), line[0] == '~'});
      }
    }
    return hits_of_shards() - hits_before;
  }

  // Returns the first wrong reply. The clocks of the threads differ, and move on with the requests.
  // So the header of the key changes all the time. The last thread has NO-TOUCH.
  std::string read_all(size_t thread, LoopCounters& counters) {
    TestReader reader(node, counters);
    reader.client = {
        .id = 100 + thread, .no_touch = thread == kThreads - 1, .tracks_reads = tracks};
    for (const Expected& each : expected_) {
      reader.ahead_ms += 100 * static_cast<int64_t>(thread + 1);
      const std::string reply = reader.run(each.request);
      if (each.varies ? reply.size() != each.reply.size() : reply != each.reply)
        return each.request[0] + " " + each.request[1] + ": " + reply + " instead of " + each.reply;
    }
    return "";
  }

  std::vector<std::string> names_;
  std::vector<Expected> expected_;
};

}  // namespace

TEST_CASE("reader: each command that shares has a sample, and a row that allows it") {
  const TestServer node;
  std::set<std::string> sampled;
  for (const char* line : kSharingSamples) {
    const std::vector<std::string> argv = args_for(line, "k");
    sampled.emplace(command_table().resolve(std::vector<Bytes>(argv.begin(), argv.end()))->name);
  }
  for (const CommandSpec& spec : command_table().rows()) {
    INFO(std::string(spec.name));
    const bool shares = (spec.flags & kShares) != 0;
    CHECK_EQ(sampled.contains(std::string(spec.name)), shares);
    if (shares) CHECK(may_share(spec));
  }
}

TEST_CASE("reader: threads share hot keys under each policy") {
  const std::vector<std::string> policies[] = {
      {},
      {"config set maxmemory 1gb maxmemory-policy allkeys-lru"},
      {"config set maxmemory 1gb maxmemory-policy allkeys-lfu lfu-log-factor 0"},
      {"config set maxmemory 1gb maxmemory-policy volatile-lrm"},
      {"map.set h:* max-idle 1h ttl 5h"},
      {"map.set h:* max-size 1000 eviction lru"},
      {"map.set h:* max-size 1000 eviction lfu max-idle 1h"},
  };
  for (const std::vector<std::string>& policy : policies) {
    INFO((policy.empty() ? std::string() : policy[0]));
    HotKeys(policy).read_on_threads();
  }
}

TEST_CASE("reader: threads share hot keys that are compressed") {
  HotKeys keys({"config set compression yes compression-sample 8"});
  for (uint32_t i = 0; i < 8; i++) keys.node.run({"set", "sample", record_of_shape(i)});
  for (Shard* shard : keys.node.server.shards) shard->repacker.compress_loaded();
  Compressor::set_compresses_all(true);
  keys.node.run({"set", "h:raw", record_of_shape(9)});
  keys.node.run({"set", "h:lent", std::string(17'000, 'l')});
  Compressor::set_compresses_all(false);
  const Key key("h:raw");
  REQUIRE(keys.node.server.shards.of(key.position).keyspace.peek(0, key)->is_compressed());
  keys.read_on_threads();
}

TEST_CASE("reader: threads share hot keys that their clients track") {
  for (const std::string limit : {"0", "3"}) {
    HotKeys keys({"config set appendfsync always tracking-table-max-keys " + limit,
                  "map.set h:* appendfsync no", "client tracking on optin"});
    keys.tracks = true;
    keys.read_on_threads();
    const Tracking& tracking = keys.node.server.tracking;
    if (limit == "0") {
      CHECK_EQ(tracking.keys(), hot_keys().size());
      CHECK_EQ(tracking.readers(), HotKeys::kThreads * hot_keys().size());
    } else {
      CHECK_LT(tracking.keys(), hot_keys().size());
    }
    keys.node.run("client tracking off");
  }
}

}  // namespace cobnut::testing
