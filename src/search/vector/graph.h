// The links of a Hierarchical Navigable Small World graph (Malkov and Yashunin, 2016).
//
// Any threads may call it while they hold a pin. They search side by side, and change links under
// one mutex. Under it, a new link is only made to a live node. So once repair() has passed all
// linked nodes, none of them leads to a node that was dead before.
#pragma once

#include <atomic>
#include <cstddef>
#include <vector>

#include "base/mutex.h"
#include "search/budget.h"
#include "search/vector/graph_nodes.h"
#include "search/vector/graph_walk.h"

namespace cobnut::search::ann {

class Graph {
 public:
  Graph(const GraphNodes& nodes, size_t ef_construction);

  const GraphNodes& nodes() const { return nodes_; }
  Slot entry() const { return entry_.load(std::memory_order_acquire); }  // kNoSlot: it is empty

  // Gives the node its links, or better ones than it has. ENSURES: its stage is kLinked.
  void connect(Slot slot, Budget& budget);
  // Makes nodes nearby link to this one.
  void adopt(Slot slot, Budget& budget);

  // A sweep calls repair() for each slot between these two.
  void begin_mending();
  void end_mending();
  // Replaces each link to a dead node by a link to one of that node's neighbours.
  // False: it found too few of them, and the node needs connect().
  bool repair(Slot slot, Budget& budget);

 private:
  using SlotList = std::vector<Slot>;

  std::vector<SlotList> find_neighbours(Slot slot, Slot entry, Budget& budget) const;
  SlotList read(Slot slot, size_t level) const;
  NearNodes by_distance(Slot from, const SlotList& others) const;
  bool is_covered(NearNode next, const SlotList& kept) const;
  SlotList choose(const NearNodes& sorted, size_t most) const;
  void drop_dead(SlotList& slots) const;

  void write(Slot slot, size_t level, const SlotList& neighbours) NEEDS(mutex_);
  void link(Slot from, size_t level, Slot to) NEEDS(mutex_);
  size_t mend_level(Slot slot, size_t level) NEEDS(mutex_);  // returns how many links were dead
  void note_height(Slot slot) NEEDS(mutex_);

  const GraphNodes& nodes_;
  const size_t ef_construction_;

  Mutex mutex_;
  std::atomic<Slot> entry_{kNoSlot};  // changes under the mutex
  // The highest of the nodes that will survive the sweep.
  Slot highest_ GUARDED_BY(mutex_) = kNoSlot;
};

}  // namespace cobnut::search::ann
