#include "http/nodes_data.h"

#include <algorithm>
#include <functional>

namespace cobnut::http {
namespace {

std::string endpoint_text(const std::string& host, int64_t port) {
  const bool is_ip6 = host.find(':') != std::string::npos;
  return (is_ip6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

const char* state_of_node(const NodeView& node) {
  if (node.has(node_flag::kFailed)) return "failed";
  if (node.has(node_flag::kSuspected)) return "silent";
  return node.has(node_flag::kHandshake) ? "joining" : "up";
}

Json node_json(const NodeView& node) {
  const auto range = [](const SlotRange& each) { return Json::array({each.first, each.last}); };
  return Json::object({{"id", node.id},
                       {"address", endpoint_text(node.hostname.empty() ? node.ip : node.hostname,
                                                 node.port_for(false))},
                       {"name", node.name},
                       {"master", node.master_id},
                       {"state", state_of_node(node)},
                       {"offset", node.offset},
                       {"slots", Json::array(node.slots, range)}});
}

Json cluster_json(const ClusterView& cluster) {
  const auto slot = [](const OpenSlot& open) { return open.slot; };
  return Json::object({{"nodes", Json::array(cluster.nodes, node_json)},
                       {"moving", Json::array(cluster.open_slots, slot)}});
}

Json master_json(const ServerStats::Replica& link, int64_t applied) {
  const char* const state = link.syncs ? "sends all keys" : link.link_is_up ? "up" : "no link";
  return Json::object({{"address", endpoint_text(link.master_host, link.master_port)},
                       {"state", state},
                       {"behind", std::max<int64_t>(link.read_offset - applied, 0)}});
}

}  // namespace

Json nodes_json(const ServerStats& stats, const ClusterView* cluster) {
  const auto replica = [&](const ServerStats::OwnReplica& each) {
    return Json::object({{"address", endpoint_text(each.address, each.port)},
                         {"state", each.state == "online" ? "up" : "gets all keys"},
                         {"behind", std::max<int64_t>(stats.replication_offset - each.offset, 0)}});
  };
  return Json::object(
      {{"cluster", cluster != nullptr ? cluster_json(*cluster) : Json()},
       {"master", stats.replica ? master_json(*stats.replica, stats.replication_offset) : Json()},
       {"replicas", Json::array(stats.replicas, replica)}});
}

Json backups_json(const ServerStats& stats, const BackupStats& backups, const Options& options) {
  const auto copy = [](const BackupStats::Copy& each) {
    return Json::object({{"id", each.id}, {"behind", each.behind_bytes}});
  };
  return Json::object({{"wanted", options.backup_count},
                       {"wantedAsync", options.async_backup_count},
                       {"missing", backups.backups_missing},
                       {"unbacked", stats.cluster.replies_without_backup},
                       {"isWhole", backups.is_whole},
                       {"copies", Json::array(backups.copies, copy)},
                       {"waitsFor", Json::array(backups.waits_for, std::identity())}});
}

}  // namespace cobnut::http
