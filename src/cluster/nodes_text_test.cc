#include "cluster/nodes_text.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_samples.h"

namespace cobnut::cluster {
namespace {

TEST_CASE("nodes.conf: the files of real servers are read") {
  const auto samples = bus_samples(".conf");
  CHECK(samples.size() == 3);
  for (const auto& sample : samples) {
    CAPTURE(sample.first);
    Result<ClusterView> view = read_nodes_conf(sample.second);
    REQUIRE(view.ok());
    CHECK(view->nodes.size() == 3);
    CHECK(view->myself().hostname == "node0.example");
    CHECK(view->owner_of(100) == nullptr);
    const std::string other = view->owner_of(16383)->id;
    CHECK(node_line(*view, view->myself())
              .ends_with(" 0-99 200 [7->-" + other + "] [300-<-" + other + "]"));
    const std::string written = write_nodes_conf(*view);
    CHECK(write_nodes_conf(*read_nodes_conf(written)) == written);
  }
}

TEST_CASE("nodes.conf: an error names the line and the fault") {
  const std::string id(40, 'a');
  const std::string line = id + " ::1:7000@17000 myself,master - 0 0 1 connected";
  const auto error = [](const std::string& text) { return read_nodes_conf(text).error(); };
  CHECK(read_nodes_conf(line + "\r\n\nvars future 1")->myself().ip == "::1");
  CHECK(error("") == "no line has the flag myself");
  CHECK(error(id + " :0@0") == "line 1: a node needs at least 8 fields");
  CHECK(error(line + " 5-16384") == "line 1: '5-16384' is not a valid range of slots");
  CHECK(error(line + " 5-4") == "line 1: '5-4' is not a valid range of slots");
  CHECK(error(line + " 1-5 5") == "line 1: slot 5 has an owner already");
  CHECK(error(line + " [5->-") == "line 1: '[5->-' is not a valid migrating slot");
  CHECK(error(line + " [5->-b]") == "slot 5 is migrating to or from a node that no line describes");
  CHECK(error(line + "\n" + line) == "line 2: a second node has the flag myself");
  CHECK(error(line + "\nvars currentEpoch x") == "line 2: 'x' is not a valid epoch");
  CHECK(error(line + "\nvars copy x,1,1") == "line 2: 'x,1,1' is not a valid replication state");
  CHECK(error(line + "\nvars copy " + id + ",1,3").ends_with("is not a valid replication state"));
  CHECK(error(line + "\nvars witness " + id + ",1,1").ends_with("is not a valid witness state"));
}

}  // namespace

}  // namespace cobnut::cluster
