// Tests how slot states and a master's lease affect commands. The slot of "a" is 15495.
#include "executor/admission/redirects.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_cluster.h"

namespace cobnut::testing {
namespace {

using enum SlotState;
constexpr const char* kMovedA = "-MOVED 15495 127.0.0.1:7002\r\n";
constexpr const char* kAskA = "-ASK 15495 127.0.0.1:7002\r\n";

TEST_CASE_FIXTURE(ClusterHarness, "slots: the first row that fits counts") {
  CHECK_EQ(ask("mput a 1 {a}2 2"), "+OK\r\n");
  set_serving(server, true, INT64_MAX);
  CHECK_EQ(ask("mput c 1 a 1"), "-CLUSTERDOWN Hash slot not served\r\n");
  CHECK(ask("mput a 1 b 1").starts_with("-CROSSSLOT"));
  CHECK_EQ(ask("get a"), "-CLUSTERDOWN The cluster is down\r\n");
  CHECK_EQ(ask("count"), ":2\r\n");
  REQUIRE(server.options.update([](Options& options) -> Status {
    options.cluster_allow_reads_when_down = true;
    options.cluster_preferred_endpoint_type = EndpointType::kHostname;
    return Ok{};
  }));
  CHECK_EQ(ask("get a"), "$1\r\n1\r\n");
  CHECK(ask("put a 2").ends_with("only accepts read commands\r\n"));
  set_slot("a", kElsewhere);
  CHECK_EQ(ask("get a"), "-MOVED 15495 ?:7002\r\n");
}

TEST_CASE_FIXTURE(ClusterHarness, "slots: one that moves is served where its keys are") {
  ask("put a 1");
  set_slot("a", kMigrating);
  CHECK_EQ(ask("put a 2"), "+OK\r\n");
  CHECK_EQ(ask("put {a}2 2"), kAskA);
  CHECK(ask("mput a 1 {a}2 2").starts_with("-TRYAGAIN"));
  CHECK(ask("multi\nput {a}2 2\nexec").ends_with(kAskA));

  set_slot("a", kImporting);
  client->set_asking(true);
  CHECK(ask("mput a 1 {a}2 2").starts_with("-TRYAGAIN"));
  client->set_asking(true);
  CHECK_EQ(ask("put {a}2 2\nget a"), "+OK\r\n" + std::string(kMovedA));
  client->set_asking(true);
  CHECK(ask("multi\nput a 3\nput {a}2 3\nexec").ends_with("*2\r\n+OK\r\n+OK\r\n"));
  CHECK_EQ(ask("get a"), kMovedA);
}

TEST_CASE_FIXTURE(ClusterHarness, "slots: a replica answers reads after READONLY") {
  set_slot("a", kOfMaster);
  CHECK_EQ(ask("get a"), kMovedA);
  client->set_reads_replica(true);
  CHECK_EQ(ask("get a"), "$-1\r\n");
  CHECK_EQ(ask("put a 1"), kMovedA);
}

TEST_CASE_FIXTURE(ClusterHarness, "slots: EXEC is judged again, over all its keys") {
  ask("multi\nput a 1\nput b 1");
  CHECK(ask("exec").starts_with("-CROSSSLOT"));
  ask("multi\nput a 1");
  set_slot("a", kElsewhere);
  Intruder intruder(shard_of("a"));
  CHECK_EQ(ask("exec"), "");
  intruder.unlock();
  CHECK_EQ(turn(), kMovedA);
  CHECK_EQ(ask("count"), ":0\r\n");
}

TEST_CASE_FIXTURE(ClusterHarness,
                  "slots: clients that wait for a key hear that it is served no more") {
  CHECK_EQ(ask("await a"), "");
  set_slot("a", kMigrating);
  CHECK_EQ(turn(), "");
  set_slot("a", kElsewhere);
  CHECK_EQ(turn(), kMovedA);
  CHECK(shard_of("a").waits.empty());
  CHECK_EQ(ask("await b"), "");
  set_serving(server, true, INT64_MAX);
  CHECK_EQ(turn(), "-CLUSTERDOWN The cluster is down\r\n");
}

TEST_CASE_FIXTURE(ClusterHarness,
                  "slots: shard channels end when their slot leaves the replica set") {
  server.channels.subscribe(*client, ChannelKind::kShardChannel, "a");
  server.channels.subscribe(*client, ChannelKind::kShardChannel, "b");
  set_slot("b", kOfMaster);
  set_slot("a", kElsewhere);
  turn();
  CHECK_EQ(ask(""), "*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:1\r\n");
}

TEST_CASE_FIXTURE(ClusterHarness,
                  "slots: the keys of a lost one are dropped, but not during a pause") {
  ask("put b 1");
  for (int i = 0; i < 600; i++) ask("put {a}" + std::to_string(i) + " 1");
  server.pauses.begin(PauseReason::kClusterFailover);
  set_slot("a", kElsewhere, true);
  CHECK_EQ(ask("count"), ":601\r\n");
  server.pauses.end(PauseReason::kClusterFailover);
  SUBCASE("in slices") {
    const size_t shard = shard_of("a").lock.id();
    for (bool more = true; more;)
      with_shard(server, shard, [&] { more = drop_lost_keys(server, shard, nullptr, 100); });
  }
  SUBCASE("before it comes back") { set_slot("a", kImporting); }
  CHECK_EQ(ask("count"), ":1\r\n");
}

TEST_CASE_FIXTURE(ClusterHarness, "lease: commands with keys wait while it has run out") {
  set_serving(server, false, 0);
  CHECK_EQ(ask("echo x\nput a 1"), "$1\r\nx\r\n");
  SUBCASE("it is renewed") {
    set_serving(server, false, INT64_MAX);
    CHECK_EQ(turn(), "+OK\r\n");
  }
  SUBCASE("the slot has gone") {
    set_slot("a", kOfMaster);
    set_serving(server, false, INT64_MAX);
    CHECK_EQ(turn(), kMovedA);
  }
  SUBCASE("the cluster is down") {
    set_serving(server, true, 0);
    CHECK(turn().starts_with("-CLUSTERDOWN"));
  }
}

TEST_CASE_FIXTURE(ClusterHarness, "lease: a command in the queue of a shard waits too") {
  Intruder intruder(shard_of("a"));
  ask("put a 1");
  set_serving(server, false, 0);
  intruder.unlock();
  CHECK_EQ(turn(), "");
  CHECK_EQ(shard_of("a").keyspace.size(0), 0);
  SUBCASE("it is renewed") {
    set_serving(server, false, INT64_MAX);
    CHECK_EQ(turn(), "+OK\r\n");
  }
  SUBCASE("the process ends") { executor.deferred().drop_queued(); }
  CHECK(executor.deferred().empty());
}

TEST_CASE_FIXTURE(ClusterHarness, "lease: replies wait if it runs out during their turn") {
  const int64_t until_ms = monotonic_clock_ms();
  set_serving(server, false, until_ms);
  receive(*client, "put a 1\n");
  executor.run_turn(until_ms - 1);
  CHECK_EQ(shard_of("a").keyspace.size(0), 1);
  CHECK_EQ(turn(), "");
  bool is_lost = true;
  SUBCASE("it is renewed") { is_lost = false; }
  SUBCASE("the slot has gone") { set_slot("a", kOfMaster); }
  SUBCASE("the cluster was down") { set_serving(server, true, until_ms); }
  set_serving(server, false, INT64_MAX);
  CHECK_EQ(turn(), std::string(is_lost ? "" : "+OK\r\n"));
  CHECK_EQ(client->closing, is_lost);
}

TEST_CASE_FIXTURE(ClusterHarness, "slots: each counts the bytes of its commands") {
  REQUIRE(server.options.update([](Options& options) -> Status {
    options.cluster_slot_stats_enabled = true;
    return Ok{};
  }));
  ask("put a 1\necho x\nmulti\nget b\nexec");
  CHECK_EQ(server.cluster.use[key_slot("a")].bytes_in.load(), 27);
  CHECK_EQ(server.cluster.use[key_slot("a")].bytes_out.load(), 5);
  CHECK_EQ(server.cluster.use[key_slot("b")].bytes_in.load(), 15 + 20 + 14);
  CHECK_EQ(server.cluster.use[key_slot("b")].bytes_out.load(), 9);
}

}  // namespace
}  // namespace cobnut::testing
