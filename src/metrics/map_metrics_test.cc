#include "metrics/map_metrics.h"

#include <doctest/doctest.h>

#include "metrics/prometheus.h"

namespace cobnut {
namespace {

std::string maps_section(const ServerStats& stats) {
  const std::string_view sections[] = {"maps"};
  return info_text(stats, info_sections(sections));
}

TEST_CASE("map metrics: INFO and /metrics have each metric of each map") {
  ServerStats stats;
  CHECK(maps_section(stats) == "# Maps\r\nmaps:0\r\nmaps_digest:\r\nmaps_differ_from_master:0\r\n");
  CHECK(prometheus_text(stats, {}).find("cobnut_map_") == std::string::npos);

  stats.maps = {{"page:*", 1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, {.name = "db:3"}};
  stats.maps_digest = "ab12";
  stats.maps_differ_from_master = true;
  CHECK(maps_section(stats).starts_with(
      "# Maps\r\nmaps:2\r\nmaps_digest:ab12\r\nmaps_differ_from_master:1\r\n"
      "map0:name=page:*,keys=1,bytes=2,max_keys=3,max_bytes=4,hits=5,misses=6,evicted=7,expired=8,"
      "refused=9,keys_to_sort=10\r\nmap1:name=db:3,keys=0,"));
  const std::string text = prometheus_text(stats, {});
  CHECK(text.find("# TYPE cobnut_map_bytes gauge\ncobnut_map_bytes{map=\"page:*\"} 2\n"
                  "cobnut_map_bytes{map=\"db:3\"} 0\n") != std::string::npos);
  CHECK(text.find("# TYPE cobnut_map_hits_total counter\n"
                  "cobnut_map_hits_total{map=\"page:*\"} 5\n") != std::string::npos);
}

TEST_CASE("map metrics: a name is never syntax") {
  ServerStats stats;
  stats.maps = {{.name = "a,b=\"% \r\n\u2028*"}, {.name = "\n*"}, {.name = "\\n*"}};
  CHECK(maps_section(stats).find("map0:name=a%2Cb%3D%22%25%20%0D%0A%E2%80%A8*,keys=0,") !=
        std::string::npos);
  const std::string text = prometheus_text(stats, {});
  for (const std::string label : {R"(a,b=\"% \\r\\n\\u2028*)", R"(\\n*)", R"(\\\\n*)"})
    CHECK_MESSAGE(text.find("\ncobnut_map_keys{map=\"" + label + "\"} 0\n") != std::string::npos,
                  label);
}

}  // namespace
}  // namespace cobnut
