// The rules of keyspace/read_context.h, with the real commands and one reader at a time.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/hash.h"
#include "cluster/key_migration/slot_control.h"
#include "commands/testing/test_effects.h"
#include "commands/testing/test_reader.h"
#include "commands/testing/test_server.h"
#include "executor/stores/outbox_records.h"
#include "executor/testing/test_stores.h"
#include "keyspace/eviction/duel.h"
#include "keyspace/table/segment.h"
#include "server_state/testing/test_fixed_cluster.h"
#include "shard/mailbox.h"

namespace cobnut::testing {
namespace {

struct Shared {
  void set_up(const std::vector<std::string>& requests) {
    for (const std::string& request : requests) {
      const std::string reply = node.run(request);
      REQUIRE_MESSAGE(!reply.starts_with('-'), request, " ", reply);
    }
  }
  Shard& shard_of(const char* key) { return server.shards.of(key_position(key)); }
  uint8_t eviction_byte(const char* key) {
    const Spot spot = Spot::of(shard_of(key).keyspace.stored(0, Key(key)).slot);
    return spot.line->eviction[spot.index];
  }
  // "hits/misses" of INFO, or of a map.
  std::string counts() {
    const std::string info = node.run("info stats");
    return number_after(info, "keyspace_hits:") + "/" + number_after(info, "keyspace_misses:");
  }
  std::string counts_of(const std::string& map) {
    const std::string stats = node.run("map.stats " + map);
    return number_after(stats, "\"hits\", :") + "/" + number_after(stats, "\"misses\", :");
  }
  static std::string number_after(const std::string& text, const std::string& name) {
    REQUIRE(text.find(name) != std::string::npos);
    return std::to_string(std::stoll(text.substr(text.find(name) + name.size())));
  }

  FixedCluster cluster;
  TestServer node;
  Server& server = node.server;
  TestReader reader{node, server.counters[0]};
};

}  // namespace

TEST_CASE_FIXTURE(Shared, "reader: an expired key needs an exclusive lock, and leaves no trace") {
  set_up({"set a 1", "set due 2 px 100"});
  node.now_ms += 100;
  CHECK_EQ(reader.run("pttl due"), ":0");
  node.now_ms += 5000;
  node.events();
  CHECK_EQ(reader.run("mget a none due"), kNeedsExclusiveReply);
  CHECK_EQ(reader.run("exists due"), kNeedsExclusiveReply);
  CHECK_EQ(node.events(), "");
  CHECK_EQ(counts(), "0/0");
  CHECK_EQ(node.run("object idletime a"), ":5");
  CHECK_EQ(node.run("mget a none due"), R"(["1", nil, nil])");
  CHECK_EQ(reader.run("mget a none due"), R"(["1", nil, nil])");
}

TEST_CASE_FIXTURE(Shared, "reader: a replica's expired key always needs an exclusive lock") {
  set_up({"set due v px 100"});
  shard_of("due").keyspace.leave_expiry_to_master(true);
  node.now_ms += 101;
  for (int i = 0; i < 2; i++) {
    CHECK_EQ(reader.run("get due"), kNeedsExclusiveReply);
    CHECK_EQ(node.run("get due"), "nil");
  }
  CHECK_EQ(node.run("dbsize"), ":1");
}

TEST_CASE_FIXTURE(Shared, "reader: an expired member needs an exclusive lock") {
  set_up({"hset h a 1 b 2", "hpexpire h 100 fields 1 a", "sadd s a b", "spexpire s 100 members 1 a",
          "zadd z 1 a 2 b", "zpexpire z 100 members 1 a"});
  const char* const requests[] = {"hlen h", "scard s", "zcard z"};
  node.now_ms += 100;
  for (const char* request : requests) CHECK_EQ(reader.run(request), ":2");
  node.now_ms += 1;
  for (const char* request : requests) CHECK_EQ(reader.run(request), kNeedsExclusiveReply);
  node.now_ms += 1000;
  node.run_background();
  for (const char* request : requests) CHECK_EQ(reader.run(request), ":1");
}

TEST_CASE_FIXTURE(Shared, "reader: a command sees what was written since the command before") {
  set_up({"set k short"});
  CHECK_EQ(reader.run("get k"), "\"short\"");
  set_up({"set k " + std::string(500, 'x')});
  CHECK_EQ(reader.run("strlen k"), ":500");
  set_up({"del k"});
  CHECK_EQ(reader.run("get k"), "nil");
}

TEST_CASE_FIXTURE(Shared, "reader: the fields of the shard stay as they are") {
  const KeptEffects listener(node);
  set_up({"map.set {k}*", "mset {k}a 1 {k}b 2", "hset {k}h f v", "hexpire {k}h 99 fields 1 f"});
  reader.run("get {k}a");  // raises the shard's clock to this second
  const auto fields = [&] {
    return std::string(reinterpret_cast<const char*>(&shard_of("k")), sizeof(Shard));
  };
  const std::string before = fields();
  for (const char* request : {"get {k}b", "mget {k}a {k}none", "hget {k}h f", "ttl {k}a"})
    CHECK_NE(reader.run(request), kNeedsExclusiveReply);
  CHECK(fields() == before);
}

TEST_CASE_FIXTURE(Shared, "reader: a command may name any number of keys") {
  std::string mget = "mget";
  for (int i = 0; i < 400; i++) {
    const std::string key = "k" + std::to_string(i % 300);
    if (i % 3 != 0) set_up({"set " + key + " " + key});
    mget += " " + key;
  }
  CHECK_EQ(reader.run(mget), node.run(mget));
  set_up({"set due v px 1"});
  node.now_ms += 2;
  CHECK_EQ(reader.run(mget + " due"), kNeedsExclusiveReply);
}

TEST_CASE_FIXTURE(Shared, "reader: a miss needs its shard alone while keymiss events are on") {
  set_up({"set k v", "config set notify-keyspace-events KEA"});
  CHECK_EQ(reader.run("get none"), "nil");
  set_up({"config set notify-keyspace-events Em"});
  CHECK_EQ(reader.run("get none"), kNeedsExclusiveReply);
  CHECK_EQ(reader.run("get k"), "\"v\"");
}

TEST_CASE_FIXTURE(Shared, "reader: what the store gate would act on needs its shard alone") {
  FakeStore& store = add_store(server, StoreWrite::kThrough, kStringColumns);
  store.progress.taken_over.store(0);
  RequestWait wait;
  node.request_wait = &wait;
  CHECK_EQ(reader.run("mget other m:k"), kNeedsExclusiveReply);
  CHECK(store.asked.empty());
  CHECK_EQ(reader.run("get other"), "nil");
  set_up({"set m:k v"});
  CHECK_EQ(reader.run("get m:k"),
           kNeedsExclusiveReply);  // the reply has to wait for the write-through
  remove_outbox_entry(server, Key("m:k"), nullptr);
  CHECK_EQ(reader.run("get m:k"), "\"v\"");
  store.progress.taken_over.store(UINT64_MAX);
  CHECK_EQ(reader.run("get m:k"), kNeedsExclusiveReply);
}

TEST_CASE_FIXTURE(Shared, "reader: a read is a use, unless the client has NO-TOUCH") {
  set_up({"set k v"});
  node.now_ms += 7000;
  CHECK_EQ(reader.run("exists k"), ":1");
  reader.client.no_touch = true;
  CHECK_EQ(reader.run("get k"), "\"v\"");
  CHECK_EQ(node.run("object idletime k"), ":7");
  CHECK_EQ(reader.run("touch k"), ":1");
  CHECK_EQ(node.run("object idletime k"), ":0");
  node.now_ms += 7000;
  reader.client.no_touch = false;
  CHECK_EQ(reader.run("get k"), "\"v\"");
  CHECK_EQ(node.run("object idletime k"), ":0");
}

TEST_CASE_FIXTURE(Shared, "reader: eviction counts its read as that of a holder") {
  set_up({"config set maxmemory 1gb maxmemory-policy allkeys-lfu lfu-log-factor 0",
          "mset {k}read v {k}held v"});
  const uint8_t of_new_key = eviction_byte("{k}read");
  for (int i = 0; i < 3; i++) {
    reader.run("get {k}read");
    node.run("get {k}held");
  }
  CHECK_EQ(node.run("object freq {k}read"), ":8");
  CHECK_EQ(node.run("object freq {k}held"), ":8");
  CHECK_NE(eviction_byte("{k}read"), of_new_key);
  CHECK_EQ(eviction_byte("{k}read"), eviction_byte("{k}held"));
}

TEST_CASE_FIXTURE(Shared, "reader: max-idle counts from its read, and ends as for a holder") {
  set_up({"map.set i:* max-idle 10s", "set i:k v"});
  node.now_ms += 9000;
  CHECK_EQ(reader.run("get i:k"), "\"v\"");
  node.now_ms += 10'999;
  CHECK_EQ(reader.run("exists i:k"), ":1");
  CHECK_EQ(node.run("exists i:k"), ":1");
  node.now_ms += 1;
  CHECK_EQ(reader.run("exists i:k"), kNeedsExclusiveReply);
  CHECK_EQ(node.run("exists i:k"), ":0");
}

TEST_CASE_FIXTURE(Shared, "reader: a use by a later clock neither ends a key nor is taken back") {
  set_up({"map.set i:* max-idle 10s"});
  node.now_ms += 60'000;
  set_up({"set i:k v"});
  reader.ahead_ms = 3000;
  CHECK_EQ(reader.run("get i:k"), "\"v\"");
  reader.ahead_ms = 0;
  CHECK_EQ(reader.run("get i:k"), "\"v\"");
  CHECK_EQ(node.run("exists i:k"), ":1");  // a holder with the earlier clock
  CHECK_EQ(shard_of("i:k").keyspace.clock_ms(), node.now_ms + 3000);
  node.now_ms += 3000;
  CHECK_EQ(node.run("object idletime i:k"), ":0");
}

TEST_CASE_FIXTURE(Shared, "reader: its hits and misses count, also for maps, until a reset") {
  set_up({"map.set m:*", "mset m:k v other v", "get m:k"});
  reader.run("mget m:k m:k m:none other none");
  reader.run("exists m:k m:none");
  CHECK_EQ(counts(), "4/2");
  CHECK_EQ(counts_of("m:*"), "3/1");
  set_up({"config resetstat"});
  CHECK_EQ(counts(), "0/0");
  CHECK_EQ(counts_of("m:*"), "0/0");
  reader.run("get m:k");
  set_up({"map.del m:*", "map.set next:*"});
  CHECK_EQ(counts_of("next:*"), "0/0");
}

TEST_CASE_FIXTURE(Shared, "reader: its hits and misses decide the duel of a map") {
  set_up({"map.set m:* max-size 256 eviction lru"});
  const Duel& duel = *server.maps.table()->policy_of(0, "m:").duel;
  const auto key = [](int number) { return "m:" + std::to_string(number); };
  int i = 1000;
  for (; !duel.favours_probation(); i++) {  // a scan among popular keys
    REQUIRE(i < 30'000);
    const std::string name = key(i % 3 == 0 ? i % 101 : i);
    if (reader.run("get " + name) != "\"v\"") node.run("set " + name + " v");
  }
  for (; duel.favours_probation(); i++) {  // sessions
    REQUIRE(i < 60'000);
    node.run("set " + key(i) + " v");
    reader.run("get " + key(i - 100));
  }
}

TEST_CASE_FIXTURE(Shared, "reader: its reply waits for what the shard and the key's map ask for") {
  const KeptEffects listener(node);
  set_up({"config set appendfsync always", "map.set weak:* appendfsync no"});
  shard_of("k").log_needs = AwaitedPositions::both(77);
  reader.run("get k");
  CHECK_EQ(reader.needs.disk, 77);
  CHECK_EQ(reader.awaits, kAwaitsAll);
  reader.run("get weak:k");
  CHECK_EQ(reader.awaits, kAwaitsBackups);
}

TEST_CASE_FIXTURE(Shared,
                  "reader: a tracked client is told when the key that it has read changes") {
  struct IdleMailbox final : Mailbox {
    void wake() override {}
  } mailbox;
  node.session.info().loop = &mailbox;
  server.tracking.prepare();
  set_up({"set k v", "set due v px 1", "client tracking on"});
  reader.client = node.client;
  node.now_ms += 2;
  CHECK_EQ(reader.run("mget k due"), kNeedsExclusiveReply);
  CHECK_EQ(server.tracking.keys(), 0);
  CHECK_EQ(reader.run("get k"), "\"v\"");
  CHECK_EQ(server.tracking.keys(), 1);
  CHECK(mailbox.idle());
  set_up({"set k w"});
  CHECK_EQ(server.tracking.keys(), 0);
  CHECK(!mailbox.idle());
  set_up({"config set tracking-table-max-keys 2"});
  for (const char* request : {"get {k}1", "get {k}2", "get {k}3"}) reader.run(request);
  CHECK_EQ(server.tracking.keys(), 2);
  set_up({"client tracking off"});
  mailbox.discard_all();
}

TEST_CASE_FIXTURE(Shared, "reader: the state of the slot binds it") {
  set_up({"set {k}here v", "set {k}due v px 1"});
  cluster.shown->nodes.resize(2);
  cluster.shown->owners[key_slot("k")] = 0;
  cluster.shown->open_slots.push_back({.slot = static_cast<uint16_t>(key_slot("k")), .node = 1});
  enable_cluster(server, cluster);
  set_serving(server, false, INT64_MAX);
  server.cluster.slots.set(key_slot("k"), SlotState::kMigrating);
  reader.client.routed = true;
  node.now_ms += 2;
  CHECK_EQ(reader.run("get {k}here"), "\"v\"");
  CHECK(reader.run("get {k}gone").starts_with("-ASK"));
  CHECK_EQ(reader.run("get {k}due"), kNeedsExclusiveReply);
}

}  // namespace cobnut::testing
