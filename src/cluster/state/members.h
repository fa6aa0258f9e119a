// Holds the table of nodes, and the ids that were forgotten on purpose. Owner: the bus thread.
//
// The first node is this one. A node keeps its place in memory until it is removed. The order of
// the nodes depends only on the calls, so a simulation can be repeated.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "cluster/state/node.h"

namespace cobnut::cluster {

class Members {
 public:
  using Nodes = std::span<const std::unique_ptr<Node>>;

  Nodes all() const { return nodes_; }
  Nodes others() const { return all().subspan(1); }
  // Returns the node with this id, or nullptr. It skips nodes in a handshake, whose ids are made
  // up.
  Node* find(Bytes id) const;
  // Returns the node with this id, also if it is in a handshake, or nullptr.
  Node* find_any(Bytes id) const;
  // Adds a node. Returns nullptr if the table is full, or already has this id.
  Node* add(Bytes id, uint16_t flags, int64_t now_ms);
  // Gives the node a new id, which also becomes the id of its replica set.
  void rename(Node& node, Bytes id);
  // REQUIRES: the node has no slots and no links.
  void remove(Node& node);

  // Sets the node's PFAIL or FAIL flag, or clears both. `health` is kSuspected, kFailed or 0.
  void set_health(Node& node, uint16_t health);
  const std::vector<Node*>& failing() const { return failing_; }

  // Gossip does not add a node while it is banned.
  void ban(const NodeId& id, int64_t until_ms);
  void end_bans(int64_t now_ms);
  bool is_banned(Bytes id) const { return is_node_id(id) && bans_.contains(NodeId(id)); }
  const std::map<NodeId, int64_t>& bans() const { return bans_; }

 private:
  std::vector<std::unique_ptr<Node>> nodes_;
  std::unordered_map<Bytes, Node*> by_id_;  // The keys point into the nodes.
  std::vector<Node*> failing_;
  // Maps each banned id to the end of its ban. It has at most kNodesMax entries.
  std::map<NodeId, int64_t> bans_;
};

}  // namespace cobnut::cluster
