// Converts the node table to and from text, for the reply of CLUSTER NODES and for nodes.conf. The
// functions have no state, so any thread may call them.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "server_state/cluster_view.h"

namespace cobnut::cluster {

// These return whether an IP or hostname, or the name of a node, can stand in a line without
// breaking its format. The node table accepts only such text.
bool is_host_text(Bytes text);
bool is_name_text(Bytes text);

// Returns one line of CLUSTER NODES or CLUSTER REPLICAS, without the newline. If `tls` is true, the
// client uses TLS and is shown the TLS ports.
std::string node_line(const ClusterView& view, const NodeView& node, bool tls = false);
std::string nodes_reply(const ClusterView& view, bool tls = false);

std::string write_nodes_conf(const ClusterView& view);
// Parses a nodes.conf of Cobnut, Redis or Valkey. An error names the line. A text without a line
// for this node is an error, so the caller must treat an empty file as a missing one.
Result<ClusterView> read_nodes_conf(Bytes text);

}  // namespace cobnut::cluster
