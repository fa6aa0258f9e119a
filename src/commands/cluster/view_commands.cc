#include "commands/cluster/view_commands.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "base/format.h"
#include "cluster/nodes_text.h"
#include "command_api/arguments.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

using Nodes = std::vector<const NodeView*>;

Cluster& cluster_of(const Context& cx) { return *cx.server.cluster.cluster; }

const NodeView* node_argument(Context& cx, const ClusterView& view, Bytes id) {
  const NodeView* const node = view.find(id);
  if (node == nullptr) cx.reply.error_format(err::kUnknownNode, shown_size(id), id.data());
  return node;
}

// Sorted by id, so that all nodes give the same reply.
Nodes sorted_nodes(const ClusterView& view) {
  Nodes nodes;
  for (const NodeView& node : view.nodes) nodes.push_back(&node);
  std::ranges::sort(nodes, {}, &NodeView::id);
  return nodes;
}

// ---- INFO

void add_line(std::string& text, const std::string& name, uint64_t value) {
  text += formatted("{}:{}\r\n", name, value);
}

void add_message_counts(std::string& text, const BusMessageCounts& counts, const std::string& way) {
  const std::string prefix = "cluster_stats_messages_";
  for (size_t type = 0; type < counts.size(); type++) {
    if (counts[type] == 0) continue;
    add_line(text, std::string(prefix).append(kBusMessageNames[type]).append("_" + way),
             counts[type]);
  }
  add_line(text, prefix + way, std::accumulate(counts.begin(), counts.end(), uint64_t{0}));
}

// ---- SLOTS and SHARDS

// A replica has no offset before its first sync has ended.
bool is_loading(const NodeView& node) { return node.has(node_flag::kReplica) && node.offset == 0; }

// The last element has the names of the node that the first one does not show.
void reply_slots_node(Reply& reply, const NodeView& node, EndpointType type, bool tls) {
  reply.array(4);
  type == EndpointType::kUnknown ? reply.null() : reply.bulk(endpoint_of(node, type));
  reply.integer(node.port_for(tls));
  reply.bulk(node.id);
  const bool shows_ip = type != EndpointType::kIp;
  const bool shows_hostname = type != EndpointType::kHostname && !node.hostname.empty();
  reply.map(size_t{shows_ip} + size_t{shows_hostname});
  if (shows_ip) reply_pair(reply, "ip", node.ip);
  if (shows_hostname) reply_pair(reply, "hostname", node.hostname);
}

void reply_shards_node(Reply& reply, const NodeView& node, EndpointType type) {
  const bool shows_tls = node.tls_port != 0, shows_plain = node.port != 0 || !shows_tls;
  reply.map(6 + size_t{shows_plain} + size_t{shows_tls} + size_t{!node.hostname.empty()});
  reply_pair(reply, "id", node.id);
  if (shows_plain) reply_pair(reply, "port", node.port);
  if (shows_tls) reply_pair(reply, "tls-port", node.tls_port);
  reply_pair(reply, "ip", node.ip);
  reply_pair(reply, "endpoint", endpoint_of(node, type));
  if (!node.hostname.empty()) reply_pair(reply, "hostname", node.hostname);
  reply_pair(reply, "role", node.has(node_flag::kReplica) ? "replica" : "master");
  reply_pair(reply, "replication-offset", node.offset);
  const Bytes health = node.has(node_flag::kFailed) ? "fail"
                       : is_loading(node)           ? "loading"
                                                    : "online";
  reply_pair(reply, "health", health);
}

void reply_group(Reply& reply, Nodes nodes, EndpointType type) {
  std::stable_partition(nodes.begin(), nodes.end(),
                        [](const NodeView* node) { return !node->slots.empty(); });
  reply.map(2);
  reply.bulk("slots");
  reply.array(2 * nodes.front()->slots.size());
  for (const SlotRange range : nodes.front()->slots) {
    reply.integer(range.first);
    reply.integer(range.last);
  }
  reply.bulk("nodes");
  reply.array(nodes.size());
  for (const NodeView* node : nodes) reply_shards_node(reply, *node, type);
}

// Each group has at most one master with slots. Redis 7.0 sends no id of its group, so a replica
// goes by its master. A master that was replaced stays with its successor by the group's id.
std::map<Bytes, Nodes> groups_of(const ClusterView& view) {
  std::map<Bytes, Bytes> serving;  // the id of a master with slots, by that of its group
  for (const NodeView& node : view.nodes) {
    if (!node.slots.empty() && !node.replica_set_id.empty())
      serving.emplace(node.replica_set_id, node.id);
  }
  std::map<Bytes, Nodes> groups;
  for (const NodeView* node : sorted_nodes(view)) {
    if (node->has(node_flag::kHandshake)) continue;
    const NodeView* master = view.find(node->master_id);
    if (master == nullptr) master = node;
    const auto successor =
        master->slots.empty() ? serving.find(master->replica_set_id) : serving.end();
    groups[successor == serving.end() ? Bytes(master->id) : successor->second].push_back(node);
  }
  return groups;
}

}  // namespace

void cmd_cluster_myid(Context& cx, Args) { cx.reply.bulk(cluster_of(cx).view()->myself().id); }

void cmd_cluster_myshardid(Context& cx, Args) {
  cx.reply.bulk(cluster_of(cx).view()->myself().replica_set_id);
}

void cmd_cluster_nodes(Context& cx, Args) {
  cx.reply.verbatim(cluster::nodes_reply(*cluster_of(cx).newest_view(), has_tls(cx.client.info)),
                    "txt");
}

void cmd_cluster_replicas(Context& cx, Args args) {
  const auto view = cluster_of(cx).view();
  const NodeView* const master = node_argument(cx, *view, args[2]);
  if (master == nullptr) return;
  if (master->has(node_flag::kReplica)) return cx.reply.error(err::kNodeIsNoMaster);
  Nodes replicas = sorted_nodes(*view);
  std::erase_if(replicas, [&](const NodeView* node) { return node->master_id != master->id; });
  cx.reply.array(replicas.size());
  for (const NodeView* replica : replicas)
    cx.reply.bulk(cluster::node_line(*view, *replica, has_tls(cx.client.info)));
}

void cmd_cluster_count_failure_reports(Context& cx, Args args) {
  const auto view = cluster_of(cx).newest_view();
  const NodeView* const node = node_argument(cx, *view, args[2]);
  if (node != nullptr) cx.reply.integer(static_cast<int64_t>(node->failure_reports));
}

// The state is the one by which commands are checked. That of the view may be a moment ahead.
std::string cluster_info_text(const Server& server) {
  Cluster& cluster = *server.cluster.cluster;
  std::string text =
      server.cluster.is_down.load() ? "cluster_state:fail\r\n" : "cluster_state:ok\r\n";
  const auto view = cluster.newest_view();
  add_line(text, "cluster_slots_assigned", view->slots_assigned);
  add_line(text, "cluster_slots_ok",
           view->slots_assigned - view->slots_suspected - view->slots_failed);
  add_line(text, "cluster_slots_pfail", view->slots_suspected);
  add_line(text, "cluster_slots_fail", view->slots_failed);
  add_line(text, "cluster_known_nodes", view->nodes.size());
  add_line(text, "cluster_size", view->size);
  add_line(text, "cluster_current_epoch", view->current_epoch);
  add_line(text, "cluster_my_epoch", view->myself().config_epoch);
  add_message_counts(text, view->sent, "sent");
  add_message_counts(text, view->received, "received");
  add_line(text, "total_cluster_links_buffer_limit_exceeded", cluster.bus_stats().overflows);
  return text;
}

void cmd_cluster_info(Context& cx, Args) { cx.reply.verbatim(cluster_info_text(cx.server), "txt"); }

void cmd_cluster_links(Context& cx, Args) {
  std::vector<BusStats::Link> links = cluster_of(cx).bus_stats().links;
  std::erase_if(links, [](const BusStats::Link& link) { return link.node.empty(); });
  std::ranges::stable_sort(links, {}, [](const BusStats::Link& link) {
    return std::pair(Bytes(link.node), !link.is_outgoing);
  });
  cx.reply.array(links.size());
  for (const BusStats::Link& link : links) {
    cx.reply.map(6);
    reply_pair(cx.reply, "direction", link.is_outgoing ? "to" : "from");
    reply_pair(cx.reply, "node", link.node);
    reply_pair(cx.reply, "create-time", link.created_ms);
    reply_pair(cx.reply, "events", link.queued_bytes > 0 ? "rw" : "r");
    reply_pair(cx.reply, "send-buffer-allocated", link.queued_bytes);
    reply_pair(cx.reply, "send-buffer-used", link.queued_bytes);
  }
}

void cmd_cluster_slots(Context& cx, Args) {
  const auto view = cluster_of(cx).view();
  const EndpointType type = cx.server.options.current().cluster_preferred_endpoint_type;
  std::map<Bytes, Nodes> replicas;  // by the id of their master
  std::vector<SlotRange> ranges;
  for (const NodeView* node : sorted_nodes(*view)) {
    ranges.insert(ranges.end(), node->slots.begin(), node->slots.end());
    if (!node->master_id.empty() && !node->has(node_flag::kFailed) && !is_loading(*node))
      replicas[node->master_id].push_back(node);
  }
  std::ranges::sort(ranges, {}, &SlotRange::first);
  cx.reply.array(ranges.size());
  for (const SlotRange range : ranges) {
    const NodeView& master = *view->owner_of(range.first);
    const Nodes& its_replicas = replicas[master.id];
    cx.reply.array(3 + its_replicas.size());
    cx.reply.integer(range.first);
    cx.reply.integer(range.last);
    const bool tls = has_tls(cx.client.info);
    reply_slots_node(cx.reply, master, type, tls);
    for (const NodeView* replica : its_replicas) reply_slots_node(cx.reply, *replica, type, tls);
  }
}

void cmd_cluster_shards(Context& cx, Args) {
  const auto view = cluster_of(cx).view();
  const EndpointType type = cx.server.options.current().cluster_preferred_endpoint_type;
  const std::map<Bytes, Nodes> groups = groups_of(*view);
  cx.reply.array(groups.size());
  for (const auto& [master, nodes] : groups) reply_group(cx.reply, nodes, type);
}

}  // namespace cobnut
