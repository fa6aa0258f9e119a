#include "cluster/backups/witnessing.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_ids.h"

namespace cobnut::cluster {
namespace {

TEST_CASE("witness: its promise to one replica brings no other replica a vote") {
  Node master, allowed, rival;
  master.replica_set = id_of('0');
  allowed.id = id_of('1');
  rival.id = id_of('2');
  allowed.master = rival.master = &master;
  BusContext bus;
  CHECK_FALSE(bypasses_witness(bus, rival, 5));  // nothing is known of the replica set

  WitnessedReplicaSet& replica_set = bus.witnessed[master.replica_set];
  replica_set.has_backups = true;
  CHECK(bypasses_witness(bus, allowed, 5));
  REQUIRE(replica_set.witness.allow(5, {}));
  replica_set.allowed = allowed.id;
  CHECK_FALSE(bypasses_witness(bus, allowed, 5));
  CHECK(bypasses_witness(bus, rival, 5));
  CHECK(bypasses_witness(bus, allowed, 6));
}

}  // namespace
}  // namespace cobnut::cluster
