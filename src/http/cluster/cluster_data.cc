#include "http/cluster/cluster_data.h"

#include <algorithm>
#include <functional>

#include "base/clock.h"
#include "config/console_address.h"
#include "server_state/cluster.h"

namespace cobnut::http {
namespace {

const char* bus_state_of(const NodeView& node) {
  if (node.has(node_flag::kFailed)) return "failed";
  if (node.has(node_flag::kSuspected)) return "suspected";
  return node.has(node_flag::kHandshake) ? "joining" : "up";
}

// `console` says who can open it. A loopback address of another machine gets no link, since that
// would lead to some server on the browser's machine.
void add_console_link(const NodeView& node, const NodeReport& report, const NodeView& myself,
                      Json::Members& members) {
  if (!report.console_port) return;
  const std::string url = console_url(report.console_ip, *report.console_port, node.ip);
  const IpScope scope = scope_of_ip(report.console_ip);
  const bool has_loopback_ip = scope_of_ip(node.ip) == IpScope::kLoopback;
  const bool is_local =
      scope == IpScope::kLoopback || (scope == IpScope::kAllAddresses && has_loopback_ip);
  members.emplace_back("console", url.empty() ? "off" : is_local ? "local" : "network");
  if (!url.empty() && (!is_local || has_loopback_ip || node.ip == myself.ip))
    members.emplace_back("url", url);
}

void add_node_report(const NodeReport& report, Json::Members& members) {
  members.emplace_back("version", report.version);
  members.emplace_back("keys", report.keys);
  members.emplace_back("memory", report.memory_bytes);
  members.emplace_back("maxmemory", report.maxmemory);
  members.emplace_back("clients", report.clients);
  members.emplace_back("missing", report.replicas_missing);
  if (report.slot_migrations > 0) members.emplace_back("migrates", true);
  if (!report.serves) members.emplace_back("isDown", true);
  if (report.lacks_master_link) members.emplace_back("lacksLink", true);
}

void add_node_load(const NodeLoad& load, Json::Members& members) {
  members.emplace_back("operations", load.commands_per_s);
  members.emplace_back("errors", load.errors_per_s);
  members.emplace_back("cores", load.cores);
  if (!load.commonest_error.empty()) members.emplace_back("error", load.commonest_error);
}

Json surveyed_node_json(const NodeView& node, const ClusterSurvey& survey, const NodeView& myself) {
  const NodeStatus& status = survey.status_of(node);
  constexpr const char* kStates[] = {"asking", "up", "unreachable", "refuses", "busy"};
  const auto range = [](const SlotRange& each) { return Json::array({each.first, each.last}); };
  const std::string& host = node.hostname.empty() ? node.ip : node.hostname;
  Json::Members members = {{"id", node.id},
                           {"address", host_and_port(host, node.port_for(false))},
                           {"name", node.name},
                           {"role", node.has(node_flag::kReplica) ? "replica" : "master"},
                           {"master", node.master_id},
                           {"bus", bus_state_of(node)},
                           {"state", kStates[static_cast<size_t>(status.state)]},
                           {"offset", node.offset},
                           {"slots", Json::array(node.slots, range)}};
  if (!status.problem.empty()) members.emplace_back("problem", status.problem);
  if (status.report) {
    add_node_report(*status.report, members);
    add_console_link(node, *status.report, myself, members);
  }
  if (const std::vector<std::string> names = survey.differences_of(node.id); !names.empty())
    members.emplace_back("differences", Json::array(names, std::identity()));
  if (status.load) add_node_load(*status.load, members);
  return Json::object(members);
}

// Only the owners of slots count for the data. A replica has the same keys again, and so has a
// former master that does not know of its failover yet.
Json cluster_sums_json(const ClusterView& view, const ClusterSurvey& survey) {
  NodeReport owners, all;
  NodeLoad load;
  for (const NodeView& node : view.nodes) {
    const NodeStatus& status = survey.status_of(node);
    if (!status.report) continue;
    all.memory_bytes += status.report->memory_bytes;
    all.clients += status.report->clients;
    if (!node.slots.empty()) {
      owners.keys += status.report->keys;
      owners.memory_bytes += status.report->memory_bytes;
      owners.replicas_missing += status.report->replicas_missing;
    }
    if (!status.load) continue;
    load.commands_per_s += status.load->commands_per_s;
    load.errors_per_s += status.load->errors_per_s;
    load.cores += status.load->cores;
  }
  Json::Members members = {{"keys", owners.keys},
                           {"memory", owners.memory_bytes},
                           {"memoryOfAll", all.memory_bytes},
                           {"clients", all.clients},
                           {"missing", owners.replicas_missing}};
  add_node_load(load, members);
  return Json::object(members);
}

Json own_backups_json(const Server& server, const ServerStats& stats) {
  const BackupStats backups = server.backups.stats();
  const Options& options = server.options.current();
  const auto replica = [](const BackupStats::Copy& each) {
    return Json::object({{"id", each.id}, {"behind", each.behind_bytes}});
  };
  return Json::object({{"wanted", options.backup_count},
                       {"wantedAsync", options.async_backup_count},
                       {"unbacked", stats.cluster.replies_without_backup},
                       {"isCaughtUp", backups.is_whole},
                       {"replicas", Json::array(backups.copies, replica)},
                       {"waitsFor", Json::array(backups.waits_for, std::identity())}});
}

Json surveyed_cluster_json(Server& server, const ServerStats& stats, ClusterSurvey& survey) {
  if (!server.cluster.shows_slots()) return {};
  const std::shared_ptr<const ClusterView> view = server.cluster.cluster->view();
  survey.look(*view, stats, monotonic_clock_ms());
  const auto node = [&](const NodeView& each) {
    return surveyed_node_json(each, survey, view->myself());
  };
  const auto slot = [](const OpenSlot& open) { return open.slot; };
  return Json::object({{"nodes", Json::array(view->nodes, node)},
                       {"sums", cluster_sums_json(*view, survey)},
                       {"migrating", Json::array(view->open_slots, slot)},
                       {"own", own_backups_json(server, stats)}});
}

Json failover_group_json(const ServerStats& stats) {
  if (!stats.failover) return {};
  constexpr size_t kSentenceBytesMax = 2048;  // It may name seven peers.
  const auto peer = [](const PeerStats& each) {
    return Json::object({{"address", each.address},
                         {"id", each.id},
                         {"role", each.role_name()},
                         {"isMyself", each.is_myself},
                         {"isMember", each.is_member},
                         {"isReachable", each.is_reachable},
                         {"refuses", !each.refusal.empty()},
                         {"isInSync", each.is_in_sync},
                         {"behind", each.lag_bytes ? Json(*each.lag_bytes) : Json()},
                         {"differences", Json::array(each.differences, std::identity())}});
  };
  const FailoverStats& group = *stats.failover;
  return Json::object({{"state", group.state},
                       {"master", group.master},
                       {"epoch", group.epoch},
                       {"members", group.members},
                       {"majority", group.majority},
                       {"canLoseOne", group.can_lose_one},
                       {"isReady", group.is_ready},
                       {"waitsFor", Json::long_text(group.waits_for, kSentenceBytesMax)},
                       {"peers", Json::array(group.peers, peer)}});
}

Json own_master_json(const ServerStats& stats) {
  if (!stats.replica) return {};
  const ServerStats::Replica& link = *stats.replica;
  const char* const state = link.syncs ? "full sync" : link.link_is_up ? "up" : "no link";
  return Json::object(
      {{"address", host_and_port(link.master_host, link.master_port)},
       {"state", state},
       {"behind", std::max<int64_t>(link.read_offset - stats.replication_offset, 0)}});
}

}  // namespace

Json cluster_view_json(Server& server, const ServerStats& stats, ClusterSurvey& survey) {
  const auto replica = [&](const ServerStats::OwnReplica& each) {
    return Json::object({{"address", host_and_port(each.address, each.port)},
                         {"state", each.state == "online" ? "up" : "full sync"},
                         {"behind", std::max<int64_t>(stats.replication_offset - each.offset, 0)}});
  };
  return Json::object({{"cluster", surveyed_cluster_json(server, stats, survey)},
                       {"group", failover_group_json(stats)},
                       {"master", own_master_json(stats)},
                       {"replicas", Json::array(stats.replicas, replica)}});
}

}  // namespace cobnut::http
