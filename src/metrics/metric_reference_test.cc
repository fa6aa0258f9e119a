#include "metrics/metric_reference.h"

#include <doctest/doctest.h>

#include <sstream>

#include "base/markdown.h"
#include "metrics/prometheus.h"

namespace cobnut {
namespace {

TEST_CASE("metric reference: it lists each metric of a scrape once") {
  ServerStats stats{.replica = ServerStats::Replica{.syncs = true}};
  stats.cluster_enabled = true;
  stats.replicas.emplace_back();
  stats.maps.emplace_back().store = StoreStats{.follow = FollowStats{}, .mirror = MirrorStats{}};
  stats.commands_run.emplace_back();
  stats.tier.state = TierState::kFull;
  stats.archive.state = ArchiveState::kOk;
  const std::string reference = metric_tables_markdown();
  std::istringstream scrape(prometheus_text(stats, {.cluster_info = "cluster_size:3\r\n"}));
  for (std::string line; std::getline(scrape, line);) {
    if (!line.starts_with("# TYPE ")) continue;
    const std::string cell = "| `" + line.substr(7, line.rfind(' ') - 7) + "` |";
    const size_t first = reference.find(cell);
    REQUIRE_MESSAGE(first != std::string::npos, line);
    CHECK_MESSAGE(reference.find(cell, reference.find('\n', first)) == std::string::npos, line);
  }
}

TEST_CASE("metric reference: the text of a cell is not taken for markup") {
  CHECK(markdown_row({"a|b <db> * __x_y", "`<n>*|`"}) ==
        "| a\\|b \\<db> \\* \\_\\_x_y | `<n>*\\|` |\n");
}

}  // namespace
}  // namespace cobnut
