#include "cluster/runtime/nodes_file.h"

#include <doctest/doctest.h>

#include "base/testing/test_system_root.h"
#include "cluster/bus_state.h"

namespace cobnut::cluster {
namespace {

ClusterView new_node(uint64_t seed) {
  return BusState({.port = 7001, .bus_port = 17001}, seed, nullptr).view();
}

TEST_CASE("nodes.conf serves one node at a time, and a save that fails leaves it as it was") {
  const SystemRoot directory;
  const std::string path = directory.path() + "/nodes.conf";
  {
    NodesFile file(path);
    CHECK(!file.open()->has_value());
    CHECK(file.save(new_node(1)).ok());
    CHECK(NodesFile(path).open().error().starts_with("another node uses " + path));
    std::filesystem::create_directory(path + ".new");
    CHECK(file.save(new_node(2)).error() == "cannot write " + path + ": Is a directory");
  }
  CHECK(NodesFile(path).open()->value().myself().id == new_node(1).myself().id);
}

TEST_CASE("an empty nodes.conf makes a new node, and a malformed one is an error") {
  const SystemRoot directory;
  const std::string path = directory.path() + "/nodes.conf";
  directory.write("/nodes.conf", "");
  CHECK(!NodesFile(path).open()->has_value());
  directory.write("/nodes.conf", "port 7001\n");
  CHECK(NodesFile(path).open().error().starts_with(path + ": "));
  CHECK(NodesFile(path + "/below").open().error().starts_with("cannot lock"));
}

}  // namespace
}  // namespace cobnut::cluster
