#include "search/vector/graph_walk.h"

#include <algorithm>
#include <utility>

namespace cobnut::search::ann {

GraphWalk::GraphWalk(const GraphNodes& nodes, const char* code, Budget& budget,
                     std::function<bool(Slot)> accepts)
    : nodes_(nodes), code_(code), budget_(budget), accepts_(std::move(accepts)) {}

Slot GraphWalk::descend(Slot entry, size_t level) {
  seen_.clear();
  NearNode best{nodes_.quantizer().estimate(code_, nodes_.code(entry)), entry};
  for (size_t at = nodes_[entry].height; at > level;) {
    const Slot from = best.slot;
    expand(from, at);
    for (const NearNode& next : fresh_) best = std::min(best, next);
    if (best.slot == from) at--;
  }
  return best.slot;
}

NearNodes GraphWalk::nearest(Slot from, size_t level, size_t ef) {
  seen_.clear();
  open_.clear();
  mark_seen(from);
  consider({nodes_.quantizer().estimate(code_, nodes_.code(from)), from}, ef);
  while (!open_.empty() && budget_.ok()) {
    const NearNode best = open_.front();
    if (found_.size() == ef && best > found_.front()) break;
    std::pop_heap(open_.begin(), open_.end(), std::greater<>());
    open_.pop_back();
    expand(best.slot, level);
    for (const NearNode& next : fresh_) {
      if (found_.size() < ef || next < found_.front()) {
        consider(next, ef);
      } else if (losers_ != nullptr) {
        losers_->push_back(next);
      }
    }
  }
  std::sort(found_.begin(), found_.end());
  return std::exchange(found_, {});
}

size_t GraphWalk::bytes() const {
  const size_t neighbours = open_.capacity() + (losers_ != nullptr ? losers_->capacity() : 0);
  return seen_.capacity() * sizeof(uint64_t) + neighbours * sizeof(NearNode);
}

bool GraphWalk::mark_seen(Slot slot) {
  if (slot / 64 >= seen_.size()) seen_.resize(nodes_.end() / 64 + 1);
  const uint64_t bit = uint64_t{1} << slot % 64;
  return (std::exchange(seen_[slot / 64], seen_[slot / 64] | bit) & bit) == 0;
}

void GraphWalk::expand(Slot slot, size_t level) {
  const Quantizer& quantizer = nodes_.quantizer();
  fresh_.clear();
  for (const auto& link : nodes_.links(slot, level)) {
    const Slot next = link.load(std::memory_order_acquire);
    if (next == kNoSlot) break;
    if (!mark_seen(next)) continue;
    prefetch(nodes_.code(next));
    fresh_.push_back({0, next});
  }
  for (size_t i = 0; i < fresh_.size(); i++) {
    if (i + 1 < fresh_.size()) quantizer.prefetch_code(nodes_.code(fresh_[i + 1].slot));
    fresh_[i].distance = quantizer.estimate(code_, nodes_.code(fresh_[i].slot));
  }
  budget_.step(nodes_.m() + 2 * fresh_.size() * quantizer.estimate_cost());  // these miss the cache
}

void GraphWalk::consider(NearNode next, size_t ef) {
  const NodeLinks links = nodes_.links(next.slot, 0);
  prefetch(&links[links.size() / 2]);
  open_.push_back(next);
  std::push_heap(open_.begin(), open_.end(), std::greater<>());
  if (!nodes_[next.slot].is_live() || (accepts_ && !accepts_(next.slot))) return;
  if (found_.size() == ef) {
    std::pop_heap(found_.begin(), found_.end());
    if (losers_ != nullptr) losers_->push_back(found_.back());
    found_.pop_back();
  }
  found_.push_back(next);
  std::push_heap(found_.begin(), found_.end());
}

}  // namespace cobnut::search::ann
