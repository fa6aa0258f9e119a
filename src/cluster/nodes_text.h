// The table of nodes as text: the reply of CLUSTER NODES, and nodes.conf. Any thread, no state.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "server_state/cluster_view.h"

namespace cobnut::cluster {

// Whether a line can hold this IP or hostname, or this name of a node. No other text enters the
// table.
bool is_host_text(Bytes text);
bool is_name_text(Bytes text);

// A line of CLUSTER NODES or CLUSTER REPLICAS, without its end. `tls`: the client has TLS, and gets
// such ports.
std::string node_line(const ClusterView& view, const NodeView& node, bool tls = false);
std::string nodes_reply(const ClusterView& view, bool tls = false);

std::string write_nodes_conf(const ClusterView& view);
// Also reads the files of Redis and Valkey. An error names the line. A text without a line for this
// node is an error, so the caller treats an empty file as no file.
Result<ClusterView> read_nodes_conf(Bytes text);

}  // namespace cobnut::cluster
