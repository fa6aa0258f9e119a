#include "search/vector/graph.h"

#include <algorithm>

namespace cobnut::search::ann {

Graph::Graph(const GraphNodes& nodes, size_t ef_construction)
    : nodes_(nodes), ef_construction_(std::max(ef_construction, nodes.m())) {}

void Graph::connect(Slot slot, Budget& budget) {
  while (true) {
    const Slot start = entry();
    const std::vector<SlotList> levels = find_neighbours(slot, start, budget);
    const MutexLock lock(mutex_, MutexLock::Spinning{});
    if (entry() != start) continue;  // there may be nodes on levels that were empty

    for (size_t level = 0; level < levels.size(); level++) {
      for (const Slot other : levels[level]) link(slot, level, other);
    }
    // Readers find the node only now that it has its own links.
    for (size_t level = 0; level < levels.size(); level++) {
      for (const Slot other : read(slot, level)) link(other, level, slot);
    }
    nodes_[slot].stage = GraphNode::kLinked;
    note_height(slot);
    const bool is_alone = levels.empty() || (levels[0].empty() && budget.ok());
    if (is_alone || nodes_[slot].height > nodes_[start].height) entry_ = slot;
    return;
  }
}

void Graph::adopt(Slot slot, Budget& budget) {
  GraphWalk walk(nodes_, nodes_.code(slot), budget);
  const NearNodes nearby = walk.nearest(walk.descend(entry(), 0), 0, 2 * nodes_.m());
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  size_t wanted = 2;
  for (const NearNode& other : nearby) {
    const bool has_room = nodes_.links(other.slot, 0).back() == kNoSlot;
    if (other.slot == slot || !has_room) continue;
    link(other.slot, 0, slot);
    if (--wanted == 0) return;
  }
}

void Graph::begin_mending() {
  const MutexLock lock(mutex_);
  highest_ = kNoSlot;
}

void Graph::end_mending() {
  const MutexLock lock(mutex_);
  entry_ = highest_;
}

bool Graph::repair(Slot slot, Budget& budget) {
  MutexLock lock(mutex_, MutexLock::Spinning{});
  if (nodes_[slot].stage != GraphNode::kLinked) return true;
  note_height(slot);
  size_t dead = 0;
  bool has_enough = true;
  for (size_t level = 0; level <= nodes_[slot].height; level++) {
    const size_t dead_here = mend_level(slot, level);
    dead += dead_here;
    if (dead_here > 0 && read(slot, level).size() < dead_here) has_enough = false;
  }
  lock.unlock();
  budget.step((1 + dead * nodes_.quantizer().estimate_cost()) * 4 * nodes_.m());
  return has_enough;
}

std::vector<Graph::SlotList> Graph::find_neighbours(Slot slot, Slot entry, Budget& budget) const {
  if (entry == kNoSlot) return {};
  std::vector<SlotList> levels(std::min(nodes_[slot].height, nodes_[entry].height) + 1);
  GraphWalk walk(nodes_, nodes_.code(slot), budget);
  Slot from = walk.descend(entry, levels.size() - 1);
  for (size_t level = levels.size(); level-- > 0;) {
    NearNodes found = walk.nearest(from, level, ef_construction_);
    std::erase_if(found, [&](NearNode other) { return other.slot == slot; });
    if (!found.empty()) from = found.front().slot;
    levels[level] = choose(found, nodes_.m());
  }
  return levels;
}

Graph::SlotList Graph::read(Slot slot, size_t level) const {
  const NodeLinks links = nodes_.links(slot, level);
  return {links.begin(), std::find(links.begin(), links.end(), kNoSlot)};
}

NearNodes Graph::by_distance(Slot from, const SlotList& others) const {
  for (const Slot other : others) nodes_.quantizer().prefetch_code(nodes_.code(other));
  NearNodes sorted;
  sorted.reserve(others.size());
  for (const Slot other : others) sorted.push_back({nodes_.distance(from, other), other});
  std::sort(sorted.begin(), sorted.end());
  return sorted;
}

// Links should go in different directions. A node that is nearer to a neighbour needs none.
bool Graph::is_covered(NearNode next, const SlotList& kept) const {
  return std::any_of(kept.begin(), kept.end(),
                     [&](Slot other) { return nodes_.distance(other, next.slot) < next.distance; });
}

Graph::SlotList Graph::choose(const NearNodes& sorted, size_t most) const {
  SlotList kept;
  for (const NearNode& next : sorted) {
    if (kept.size() < most && !is_covered(next, kept)) kept.push_back(next.slot);
  }
  return kept;
}

void Graph::drop_dead(SlotList& slots) const {
  for (const Slot slot : slots) prefetch(&nodes_[slot]);
  std::erase_if(slots, [&](Slot slot) { return !nodes_[slot].is_live(); });
}

void Graph::write(Slot slot, size_t level, const SlotList& neighbours) {
  const NodeLinks links = nodes_.links(slot, level);
  for (size_t i = 0; i < links.size(); i++) {
    links[i].store(i < neighbours.size() ? neighbours[i] : kNoSlot, std::memory_order_release);
  }
}

void Graph::link(Slot from, size_t level, Slot to) {
  if (!nodes_[to].is_live()) return;
  const NodeLinks links = nodes_.links(from, level);
  for (auto& place : links) {
    if (place == kNoSlot) place.store(to, std::memory_order_release);
    if (place == to) return;
  }
  SlotList all = read(from, level);
  all.push_back(to);
  write(from, level, choose(by_distance(from, all), links.size()));
}

size_t Graph::mend_level(Slot slot, size_t level) {
  const SlotList old = read(slot, level);
  SlotList kept = old;
  drop_dead(kept);
  const size_t dead = old.size() - kept.size();
  if (dead == 0) return 0;
  for (const Slot gone : old) {
    if (std::ranges::contains(kept, gone)) continue;
    SlotList offers = read(gone, level);
    std::erase_if(offers,
                  [&](Slot offer) { return offer == slot || std::ranges::contains(kept, offer); });
    drop_dead(offers);
    const NearNodes sorted = by_distance(slot, offers);
    const auto best = std::find_if(sorted.begin(), sorted.end(),
                                   [&](NearNode offer) { return !is_covered(offer, kept); });
    if (best != sorted.end()) kept.push_back(best->slot);
  }
  write(slot, level, kept);
  return dead;
}

void Graph::note_height(Slot slot) {
  if (highest_ == kNoSlot || nodes_[slot].height > nodes_[highest_].height) highest_ = slot;
}

}  // namespace cobnut::search::ann
