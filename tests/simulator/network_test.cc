#include "tests/simulator/network.h"

#include <doctest/doctest.h>

#include "cluster/nodes_text.h"

namespace cobnut::cluster {

TEST_CASE("simulator: a seed repeats its run") {
  const auto run = [](uint64_t seed) {
    Network network(2, seed, {.node_timeout_ms = 1000});
    network.start(0);
    network.start(1);
    network.administer(0, admin_request::Meet{network[1].ip, kFirstPort + 1, kFirstPort + 1});
    network.run_for(3000);
    return nodes_reply(network.view(0));
  };
  CHECK(run(1) == run(1));
  CHECK(run(1) != run(2));
}

}  // namespace cobnut::cluster
