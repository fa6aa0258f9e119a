// A test fixture with an executor in cluster mode, but without a bus. It serves the slots of the
// hash tags {a} and {b}, knows one other node, and has one client.
#pragma once

#include "cluster/key_migration/key_migrator.h"
#include "cluster/key_migration/slot_control.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "executor/testing/test_executor.h"
#include "server_state/testing/test_fixed_cluster.h"

namespace cobnut::testing {

struct ClusterHarness : Harness {
  explicit ClusterHarness(uint16_t other_port = 7002) {
    cluster.shown->nodes = {{.ip = "127.0.0.1", .port = 7001},
                            {.ip = "127.0.0.1", .port = other_port}};
    enable_cluster(server, cluster);
    set_slot("a", SlotState::kServed);
    set_slot("b", SlotState::kServed);
    set_serving(server, false, INT64_MAX);
    client->client.routed = true;
    client->info().home = &executor.home();
    client->info().loop = &mailbox;
  }
  ~ClusterHarness() override {
    migrator.end();
    turn();
    executor.home().forget(*client);
    mailbox.discard_all();
  }

  void set_slot(Bytes tag, SlotState state, bool drops_keys = false) {
    const auto slot = static_cast<uint16_t>(key_slot(tag));
    const auto set = [&] {
      cluster.shown->owners[slot] = is_owned(state) ? 0 : 1;
      cluster.shown->open_slots = {{slot, state == SlotState::kImporting, 1}};
      const SlotChange change{slot, state, drops_keys};
      change_slots(server, {&change, 1}, nullptr);
    };
    REQUIRE(try_with_shards(server, server.shards.all(), set, between_commands(mailbox)));
  }
  std::string ask(const std::string& lines) { return run(*client, lines + "\n"); }
  // Runs the executor until it is idle, and returns what it has written to the client meanwhile.
  std::string turn() {
    do executor.run_turn(monotonic_clock_ms());
    while (executor.has_work());
    return std::exchange(written, {});
  }

  FixedCluster cluster;
  KeyMigrator migrator{server};
  const std::unique_ptr<Session> client = make_session();
};

}  // namespace cobnut::testing
