// The search of a graph for the nodes that are nearest to one code.
//
// It takes no lock; its thread holds a pin. Dead nodes lead the way, but are never found.
// Cost: about 10 estimates for each unit of ef, and one bit for each node of the graph.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "search/budget.h"
#include "search/vector/graph_nodes.h"

namespace cobnut::search::ann {

struct NearNode {
  float distance;
  Slot slot;

  bool operator<(const NearNode& other) const { return distance < other.distance; }
  bool operator>(const NearNode& other) const { return distance > other.distance; }
};
using NearNodes = std::vector<NearNode>;

class GraphWalk {
 public:
  // `accepts` is optional. It is asked only about live nodes that would enter the result.
  GraphWalk(const GraphNodes& nodes, const char* code, Budget& budget,
            std::function<bool(Slot)> accepts = {});

  // Goes greedily through the levels above `level`. Returns where to begin on that one.
  Slot descend(Slot entry, size_t level);
  // Returns `ef` nodes, nearest first. Fewer mean that no others can be reached.
  NearNodes nearest(Slot from, size_t level, size_t ef);
  // From now on nearest() adds the nodes that were too far for its result. They may be dead.
  void collect_losers(NearNodes& losers) { losers_ = &losers; }

  size_t bytes() const;

 private:
  bool mark_seen(Slot slot);  // false: it was already
  // Fills fresh_ with the neighbours that were not seen yet.
  void expand(Slot slot, size_t level);
  void consider(NearNode next, size_t ef);

  const GraphNodes& nodes_;
  const char* code_;
  Budget& budget_;
  std::function<bool(Slot)> accepts_;
  NearNodes* losers_ = nullptr;

  std::vector<uint64_t> seen_;
  NearNodes fresh_;
  NearNodes open_;   // a heap, the nearest first
  NearNodes found_;  // a heap, the farthest first
};

}  // namespace cobnut::search::ann
