// Takes dead nodes out of a graph, a stretch at a time.
//
// The first pass repairs the links of all other nodes. The second connects the nodes that were left
// with too few links, and the orphans, to which no link leads. One thread at a time advances it,
// while others search and link. Cost: two bits a node.
#pragma once

#include <cstddef>
#include <vector>

#include "search/budget.h"
#include "search/vector/graph.h"

namespace cobnut::search::ann {

class GraphSweep {
 public:
  GraphSweep(Graph& graph, std::vector<Slot> dead);

  void advance(Budget& budget);
  // From then on, a walk that begins cannot reach the dead.
  bool is_done() const { return pass_ == Pass::kDone; }
  const std::vector<Slot>& dead() const { return dead_; }

 private:
  enum class Pass { kBegin, kMend, kReconnect, kDone };
  static constexpr size_t kMendsPerStretch = 256, kWalksPerStretch = 16;

  void begin();
  void mend_some(Budget& budget);
  void reconnect_some(Budget& budget);

  Graph& graph_;
  const GraphNodes& nodes_;
  const std::vector<Slot> dead_;
  Pass pass_ = Pass::kBegin;
  Slot next_ = 0, end_ = 0;
  std::vector<bool> is_reached_, lacks_links_;
};

}  // namespace cobnut::search::ann
