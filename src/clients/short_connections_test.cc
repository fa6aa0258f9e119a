#include "clients/short_connections.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("short connections: further hosts count together, and known ones go on") {
  ShortConnections ended;
  for (size_t i = 0; i < ShortConnections::kHostsMax + 50; i++)
    ended.add("host" + std::to_string(i), {1, 2, 30});
  ended.add("host0", {1, 2, 30});
  CHECK_EQ(ended.hosts().size(), ShortConnections::kHostsMax + 1);
  CHECK_EQ(ended.hosts().at("host0").commands, 4);
  CHECK_EQ(ended.hosts().at("others").connections, 50);
}

}  // namespace
}  // namespace cobnut
