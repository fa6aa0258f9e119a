// What commands do differently in cluster mode, and how MIGRATE reads its arguments.
#include <doctest/doctest.h>

#include "cluster/key_migration/slot_control.h"
#include "commands/testing/test_server.h"
#include "server_state/testing/test_fixed_cluster.h"

namespace cobnut::testing {
namespace {

// It serves the slots of "a" (15495) and "b" (3300).
struct NodeWithTwoSlots {
  NodeWithTwoSlots() {
    cluster.shown->nodes.resize(1);
    enable_cluster(node.server, cluster);
    for (const Bytes key : {"a", "b"}) {
      cluster.shown->owners[key_slot(key)] = 0;
      node.server.cluster.slots.set(key_slot(key), SlotState::kServed);
    }
    set_serving(node.server, false, INT64_MAX);
    node.client.routed = true;
  }
  void expect_starts(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      const std::string reply = node.run(step.request);
      CHECK_MESSAGE(reply.starts_with(step.reply), std::string(step.request) << ": " << reply);
    }
  }

  FixedCluster cluster;
  TestServer node;
};

TEST_CASE_FIXTURE(NodeWithTwoSlots, "cluster mode: one database, and one slot for each command") {
  expect_starts({
      {"select 0", "+OK"},
      {"select 1", "-ERR SELECT is not allowed"},
      {"swapdb 0 1", "-ERR SWAPDB is not allowed"},
      {"move a 1", "-ERR MOVE is not allowed"},
      {"copy a {a}2 db 1", "-ERR Copying to another database"},
      {"sort a by {a}* get # get {a}*->f", "[]"},
      {"sort a by {b}*", "-ERR BY option"},
      {"sort a get a*", "-ERR GET option"},
      {R"(eval "redis.call('sort','a','store','b') " 0)", "-ERR Command 'sort' in script"},
      {"mget a b", "-CROSSSLOT"},
      {"ssubscribe a b", "-CROSSSLOT"},
  });
}

TEST_CASE_FIXTURE(NodeWithTwoSlots,
                  "cluster mode: the flags of a script say which slots it may use") {
  expect_starts({
      {R"(eval "return 1" 2 a b)", "-CROSSSLOT"},
      {R"(eval "return redis.call('get','b') " 1 a)", "nil"},
      {R"(eval "return redis.call('get','c') " 0)", "-ERR Script attempted to access a slot not"},
      {R"(eval "#!lua\nreturn redis.call('get','b') " 1 a)",
       "-ERR Script attempted to access keys"},
      {R"(eval "#!lua flags=allow-cross-slot-keys\nreturn redis.call('get','b') " 1 a)", "nil"},
      {R"(eval "#!lua flags=no-cluster\nreturn 1" 0)", "-ERR Can not run script on cluster"},
  });
}

TEST_CASE_FIXTURE(NodeWithTwoSlots, "CLUSTER tells of the keys in slots") {
  expect_starts({
      {"set {a}1 v", "+OK"},
      {"cluster keyslot {a}1", ":15495"},
      {"cluster countkeysinslot 15495", ":1"},
      {"cluster countkeysinslot 16384", "-ERR Invalid slot"},
      {"cluster getkeysinslot 15495 9", R"(["{a}1"])"},
      {"cluster getkeysinslot 15495 -1", "-ERR Invalid slot or number of keys"},
      {"cluster slot-stats slotsrange 0 4000", R"([[:3300, ["key-count", :0]]])"},
      {"cluster slot-stats slotsrange 2 1", "-ERR Start slot"},
      {"cluster slot-stats orderby key-count limit 1", R"([[:15495, ["key-count", :1]]])"},
      {"cluster slot-stats orderby key-count asc", "[[:3300"},
      {"cluster slot-stats orderby key-count limit 0", "-ERR Limit"},
      {"cluster slot-stats orderby key-count asc desc", "-ERR Multiple"},
      {"cluster slot-stats orderby cpu-usec", "-ERR Unrecognized"},
  });
}

TEST_CASE_FIXTURE(NodeWithTwoSlots, "MIGRATE finds its keys among its options") {
  expect_starts({
      {"command getkeys migrate 127.0.0.1 0 a 0 1 auth keys copy", R"(["a"])"},
      {R"(command getkeys migrate 127.0.0.1 0 "" 0 1 auth2 u keys keys a b)", R"(["a", "b"])"},
      {R"(migrate 127.0.0.1 0 "" 0 1 keys a b)", "-CROSSSLOT"},
      {"migrate 127.0.0.1 0 a 0 1 keys a", "-ERR When using MIGRATE KEYS"},
      {"migrate 127.0.0.1 0 a 0 1 auth2 u", "-ERR syntax error"},
      {"migrate 127.0.0.1 65536 a 0 1", "-ERR value is not an integer"},
  });
}

}  // namespace
}  // namespace cobnut::testing
