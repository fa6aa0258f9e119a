#include "main/check/source.h"

#include <cstdlib>

namespace cobnut::check {

Status connect_source(const CommandLine& line, Source& source, Report& report) {
  Result<into::TargetUrl> url = into::TargetUrl::parse(line.check.source, "--check-redis");
  RETURN_IF_ERROR(url);
  if (const char* const password = getenv("REDISCLI_AUTH"); password && url->password.empty())
    url->password = password;
  auto tls = into::tls_of(*url, line.options);
  RETURN_IF_ERROR(tls);
  Node& node = source.masters.emplace_back(*url, *tls, line.check.rate);
  RETURN_IF_ERROR(node.connect());
  source.is_cluster = node.info("cluster_enabled") == "1";
  report.section("Servers").fine(node.address().text() + " answers.");
  return Ok{};
}

}  // namespace cobnut::check
