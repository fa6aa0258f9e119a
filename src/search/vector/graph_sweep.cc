#include "search/vector/graph_sweep.h"

#include <utility>

namespace cobnut::search::ann {

GraphSweep::GraphSweep(Graph& graph, std::vector<Slot> dead)
    : graph_(graph), nodes_(graph.nodes()), dead_(std::move(dead)) {}

void GraphSweep::advance(Budget& budget) {
  if (pass_ == Pass::kBegin) begin();
  if (pass_ == Pass::kMend) mend_some(budget);
  if (pass_ == Pass::kReconnect) reconnect_some(budget);
}

void GraphSweep::begin() {
  for (const Slot slot : dead_) nodes_[slot].stage = GraphNode::kOut;
  graph_.begin_mending();
  end_ = nodes_.end();
  is_reached_.resize(end_);
  lacks_links_.resize(end_);
  pass_ = Pass::kMend;
}

void GraphSweep::mend_some(Budget& budget) {
  for (size_t mends = 0; mends < kMendsPerStretch && next_ < end_; mends++, next_++) {
    lacks_links_[next_] = !graph_.repair(next_, budget);
    if (nodes_[next_].stage != GraphNode::kLinked) {
      is_reached_[next_] = true;  // if it is linked later, it is no orphan
      continue;
    }
    for (const Slot neighbour : nodes_.links(next_, 0)) {
      if (neighbour < end_) is_reached_[neighbour] = true;
    }
  }
  if (next_ < end_) return;
  graph_.end_mending();
  next_ = 0;
  pass_ = Pass::kReconnect;
}

void GraphSweep::reconnect_some(Budget& budget) {
  for (size_t walks = 0; walks < kWalksPerStretch && next_ < end_ && budget.step(); next_++) {
    if ((is_reached_[next_] && !lacks_links_[next_]) || !nodes_[next_].is_live()) continue;
    if (lacks_links_[next_]) graph_.connect(next_, budget);
    if (!is_reached_[next_]) graph_.adopt(next_, budget);
    walks++;
  }
  if (next_ == end_) pass_ = Pass::kDone;
}

}  // namespace cobnut::search::ann
