#include "commands/cluster/bus_faults.h"

#include <algorithm>
#include <climits>

#include "base/text.h"
#include "command_api/arguments.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void change_faults(Context& cx, Bytes arg, void (*change)(BusFaults&, int)) {
  if (!cx.server.cluster.has_bus()) return cx.reply.error(err::kDebugNeedsCluster);
  const std::optional<int64_t> number = integer_argument(cx, arg);
  if (!number) return;
  const auto value = static_cast<int>(std::clamp<int64_t>(*number, INT_MIN, INT_MAX));
  cx.server.cluster.cluster->change_faults([&](BusFaults& faults) { change(faults, value); });
  cx.reply.ok();
}

}  // namespace

// CLUSTERLINK KILL <TO | FROM | ALL> <node>
void debug_clusterlink(Context& cx, Args args) {
  if (!equal_ignore_case(args[2], "kill")) return reply_subcommand_syntax(cx, args);
  if (!cx.server.cluster.has_bus()) return cx.reply.error(err::kDebugNeedsCluster);
  Cluster& cluster = *cx.server.cluster.cluster;
  const Bytes way = args[3], node = args[4];
  if (cluster.view()->find(node) == nullptr)
    return cx.reply.error_format(err::kUnknownNode, shown_size(node), node.data());
  const bool both = equal_ignore_case(way, "all"), outgoing = equal_ignore_case(way, "to");
  if (!both && !outgoing && !equal_ignore_case(way, "from"))
    return cx.reply.error_format(err::kUnknownDirection, shown_size(way), way.data());
  cluster.close_links([&](const BusStats::Link& link) {
    return link.node == node && (both || link.is_outgoing == outgoing);
  });
  cx.reply.ok();
}

void debug_drop_cluster_packets(Context& cx, Args args) {
  change_faults(cx, args[2], [](BusFaults& faults, int type) { faults.dropped_type = type; });
}

void debug_close_cluster_link_on_drop(Context& cx, Args args) {
  change_faults(cx, args[2],
                [](BusFaults& faults, int on) { faults.closes_link_on_drop = on != 0; });
}

void debug_disable_cluster_random_ping(Context& cx, Args args) {
  change_faults(cx, args[2], [](BusFaults& faults, int on) { faults.pings_at_random = on == 0; });
}

}  // namespace cobnut
