#include "search/vector/graph_nodes.h"

#include <bit>
#include <utility>

#include "base/hash.h"

namespace cobnut::search::ann {

GraphNodes::~GraphNodes() {
  for (Slot slot = 0; slot < end(); slot++) destroy(slot);
}

Slot GraphNodes::find(Bytes code) {
  Slot slot = bucket_of(code);
  while (slot != kNoSlot && code_as_bytes(slot) != code) slot = (*this)[slot].next_in_bucket;
  return slot;
}

void GraphNodes::create(Slot slot, uint64_t serial) {
  GraphNode& node = (*this)[slot];
  node.height = random_height(serial);
  if (node.height > 0) node.upper_links = new std::atomic<Slot>[node.height * m_];
  bytes_ += node.height * m_ * sizeof(Slot);
  for (size_t level = 0; level <= node.height; level++) {
    for (auto& link : links(slot, level)) link.store(kNoSlot, std::memory_order_relaxed);
  }
  node.owners = GraphNode::word_of(serial);
  node.stage = GraphNode::kWaiting;
  enlist(slot);
  if (buckets_.size() < end()) split_bucket();
}

void GraphNodes::destroy(Slot slot) {
  GraphNode& node = (*this)[slot];
  set_owners(slot, 0);
  bytes_ -= std::exchange(node.height, 0) * m_ * sizeof(Slot);
  delete[] std::exchange(node.upper_links, nullptr);
}

GraphNodes::OldOwners GraphNodes::add_owner(Slot slot, uint64_t serial) {
  OldOwners old;
  const SerialPage* page = GraphNode::page_in((*this)[slot].owners);
  if (page == nullptr || page->is_full()) old = copy_owners(slot, page ? 2 * page->live() : 2);
  GraphNode::page_in((*this)[slot].owners)->append(serial, slot);
  return old;
}

GraphNodes::OldOwners GraphNodes::remove_owner(Slot slot, uint64_t serial) {
  SerialPage* page = GraphNode::page_in((*this)[slot].owners);
  if (page == nullptr) {
    delist(slot);
    return set_owners(slot, 0);
  }
  page->remove(serial);
  if (page->live() > 1) return page->is_sparse() ? copy_owners(slot, page->size()) : nullptr;
  size_t at = 0;
  while (page->slot(at) == kNoSlot) at++;
  return set_owners(slot, GraphNode::word_of(page->serial(at)));
}

// One node in M reaches the next level.
uint8_t GraphNodes::random_height(uint64_t serial) const {
  const uint64_t draw = keyed_hash({reinterpret_cast<const char*>(&serial), sizeof(serial)});
  uint8_t height = 0;
  for (uint64_t limit = UINT64_MAX / m_; draw < limit; limit /= m_) height++;
  return height;
}

GraphNodes::OldOwners GraphNodes::set_owners(Slot slot, uint64_t word) {
  OldOwners old(GraphNode::page_in((*this)[slot].owners.exchange(word)));
  if (old) bytes_ -= old->bytes();
  return old;
}

GraphNodes::OldOwners GraphNodes::copy_owners(Slot slot, size_t capacity) {
  auto page = std::make_unique<SerialPage>(capacity);
  (*this)[slot].any_owner([&](uint64_t serial) {
    page->append(serial, slot);
    return false;
  });
  bytes_ += page->bytes();
  return set_owners(slot, reinterpret_cast<uint64_t>(page.release()));
}

Slot& GraphNodes::bucket_of(Bytes code) {
  const size_t span = std::bit_ceil(buckets_.size());
  const size_t bucket = keyed_hash(code) & (span - 1);
  return buckets_[bucket < buckets_.size() ? bucket : bucket - span / 2];
}

void GraphNodes::enlist(Slot slot) {
  (*this)[slot].next_in_bucket = std::exchange(bucket_of(code_as_bytes(slot)), slot);
}

void GraphNodes::delist(Slot slot) {
  Slot* place = &bucket_of(code_as_bytes(slot));
  while (*place != slot) place = &(*this)[*place].next_in_bucket;
  *place = (*this)[slot].next_in_bucket;
}

void GraphNodes::split_bucket() {
  Slot slot = std::exchange(buckets_[buckets_.size() - std::bit_floor(buckets_.size())], kNoSlot);
  buckets_.push_back(kNoSlot);
  while (slot != kNoSlot) enlist(std::exchange(slot, (*this)[slot].next_in_bucket));
}

}  // namespace cobnut::search::ann
