#include "http/cluster/node_report.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

TEST_CASE("node report: another program lacks Cobnut's fields") {
  const NodeReport report = parse_node_report(
      "# Server\r\nredis_version:7.2.4\r\nvalkey_version:9.1.0\r\n\r\nused_memory:12\r\n"
      "used_memory_rss:99\r\nmaxmemory:-1\r\ndb0:keys=3,expires=1\r\ndb1:keys=4");
  CHECK(report.version == "Valkey 9.1.0");
  CHECK(report.keys == 7);
  CHECK(report.memory_bytes == 12);
  CHECK(report.maxmemory == 0);
  CHECK(report.serves);
  CHECK(!report.console_port);
}

TEST_CASE("node report: the load leaves out redirects and the console's own commands") {
  const NodeReport before = parse_node_report(
      "server_time_usec:1000000\r\ntotal_commands_processed:10\r\nerrorstat_ERR:count=100\r\n");
  NodeReport after = parse_node_report(
      "server_time_usec:3000000\r\ntotal_commands_processed:31\r\nerrorstat_ERR:count=102\r\n"
      "errorstat_MOVED:count=50\r\nerrorstat_OOM:count=6\r\nused_cpu_sys:0.25\r\n"
      "used_cpu_user:0.75\r\n");
  const NodeLoad load = load_between(before, after, 1).value_or(NodeLoad());
  CHECK(load.commands_per_s == 10.0F);
  CHECK(load.errors_per_s == 4.0F);
  CHECK(load.commonest_error == "OOM");
  CHECK(load.cores == 0.5F);
  CHECK(!load_between(before, before, 1));
  after.run_id = "restarted";
  CHECK(!load_between(before, after, 1));
}

}  // namespace
}  // namespace cobnut::http
