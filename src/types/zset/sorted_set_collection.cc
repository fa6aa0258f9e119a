// A large sorted set as a Collection: scans, prefetches, deadlines, freeing in slices, copies.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/prefetch.h"
#include "types/zset/sorted_set.h"

namespace cobnut {

using zset::Inner;
using zset::Leaf;
using zset::Stored;
using zset::StoredBuffer;
using zset::TreeNode;

uint64_t SortedSet::scan(uint64_t cursor, size_t count, const Visit& visit) const {
  constexpr int kCursorShift = 16;  // a cursor is the top 48 bits of the hash
  std::vector<zset::MemberIndex::Candidate> candidates;
  std::vector<std::pair<Location, Bytes>> members;
  members.reserve(2 * zset::kLineEntries);
  uint64_t hash = cursor << kCursorShift;
  for (size_t seen = 0;;) {
    const uint64_t last = index_.line_of(hash, &candidates);
    for (const zset::MemberIndex::Candidate& candidate : candidates) prefetch_leaf(candidate.leaf);
    // Each member is in another leaf, so all are prefetched before the first is read.
    members.clear();
    for (const zset::MemberIndex::Candidate& candidate : candidates) {
      Leaf* leaf = leaf_at(candidate.leaf);
      zset::visit_tag(*leaf, candidate.tag, [&](uint32_t i) {
        const Bytes member = zset::member_at(*leaf, i);
        cobnut::prefetch(member.data());
        cobnut::prefetch(leaf->scores() + i * sizeof(double));
        members.emplace_back(Location{leaf, i}, member);
        return false;
      });
    }
    for (const auto& [location, member] : members) {
      const uint64_t of_member = hash_of(member);
      if (of_member < hash || of_member > last) continue;
      visit(location);
      seen++;
    }
    if (last == UINT64_MAX) return 0;
    hash = last + 1;
    if (seen >= count) return hash >> kCursorShift;
  }
}

void SortedSet::set_deadline(uint64_t hash, Location location, int64_t deadline_ms) {
  if (is_observed()) observer().before_update(location.view());
  Leaf* leaf = location.leaf;
  const Stored old = zset::stored_at(*leaf, location.index);
  StoredBuffer member, buffer;
  char* outside = old.special ? zset::special_outside(old.bytes).block : nullptr;
  Bytes text = zset::member_of(old);
  if (outside == nullptr) {
    memcpy(member.bytes, text.data(), text.size());
    text = {member.bytes, text.size()};
  }
  const Stored stored = zset::stored_form(text, deadline_ms, outside, &buffer);
  const double score = location.score();
  const uint32_t old_id = leaf->id;
  zset::erase_range(*leaf, location.index, location.index + 1);
  leaf = put_in_leaf(leaf, location.index, score, zset::tag_of(hash), stored);
  if (leaf->id != old_id) index_.replace(hash, old_id, leaf->id);
}

size_t SortedSet::expired_between(size_t begin, size_t end, int64_t now_ms) const {
  size_t expired = 0;
  Location location = at_rank(begin);
  for (size_t left = end - begin; left > 0;) {
    const Leaf& leaf = *location.leaf;
    const auto behind = static_cast<uint32_t>(std::min<size_t>(location.index + left, leaf.count));
    if (leaf.deadline_min_ms < now_ms) {
      for (uint32_t i = location.index; i < behind; i++)
        expired += zset::deadline_at(leaf, i) < now_ms;
    }
    left -= behind - location.index;
    if (left > 0) location = next({location.leaf, behind - 1});
  }
  return expired;
}

size_t SortedSet::reap(int64_t now_ms, size_t limit, const Reaped& reaped) {
  const size_t before = count_;
  while (root_ != nullptr && root_->deadline_min_ms < now_ms && before - count_ < limit) {
    TreeNode* node = root_;
    uint32_t level = height_;
    while (level > 0) {
      auto* inner = static_cast<Inner*>(node);
      int64_t least = INT64_MAX;
      for (uint32_t i = 0; i < inner->count; i++) {
        TreeNode* child = inner->children[i];
        if (child->deadline_min_ms < least) {
          least = child->deadline_min_ms;
          node = child;
        }
      }
      inner->deadline_min_ms = least;  // exactly what its children say
      if (least >= now_ms) break;
      level--;
    }
    if (level > 0) continue;
    auto* leaf = static_cast<Leaf*>(node);
    const int64_t least = zset::deadline_min(*leaf);
    if (least >= now_ms) {
      leaf->deadline_min_ms = least;
      continue;
    }
    for (uint32_t i = 0; reaped && i < leaf->count; i++) {
      if (zset::deadline_at(*leaf, i) < now_ms) reaped(zset::member_at(*leaf, i));
    }
    erase_some(leaf, 0, leaf->count, now_ms);
  }
  return before - count_;
}

bool SortedSet::free_some(size_t elements) {
  constexpr size_t kPerBlock = 32;  // elements: what freeing one block is worth
  for (size_t freed = 0; freed < elements;) {
    if (index_.free_some()) {
      freed += kPerBlock;
    } else if (leaf_freed_ < leaf_limit_) {
      const uint64_t entry = leaves_[leaf_freed_++];
      if (entry & 1) continue;
      auto* leaf = reinterpret_cast<Leaf*>(entry);
      for (uint32_t i = 0; i < leaf->count; i++) release_outside(*leaf, i);
      freed += kPerBlock;
      release(reinterpret_cast<char*>(leaf), leaf->capacity);
    } else if (height_ > 0) {
      auto* inner = static_cast<Inner*>(root_);
      while (inner->level > 1 && inner->count > 0)
        inner = static_cast<Inner*>(inner->children[inner->count - 1]);
      if (inner->parent != nullptr) inner->parent->count--;
      if (inner == root_) height_ = 0;
      release(reinterpret_cast<char*>(inner), sizeof(Inner));
      freed += kPerBlock;
    } else {
      release(reinterpret_cast<char*>(leaves_), leaf_capacity_ * sizeof(uint64_t));
      leaves_ = nullptr;
      leaf_capacity_ = 0;
      return false;
    }
  }
  return true;
}

TreeNode* SortedSet::copy_node(const TreeNode* node, uint32_t level, Inner* parent,
                               SortedSet* copied) const {
  if (level > 0) {
    const auto* from = static_cast<const Inner*>(node);
    auto* inner = reinterpret_cast<Inner*>(copied->allocate(sizeof(Inner)));
    memcpy(static_cast<void*>(inner), from, sizeof(Inner));
    inner->parent = parent;
    for (uint32_t i = 0; i < inner->count; i++)
      inner->children[i] = copy_node(from->children[i], level - 1, inner, copied);
    return inner;
  }
  const auto* from = static_cast<const Leaf*>(node);
  auto* leaf = reinterpret_cast<Leaf*>(copied->allocate(from->capacity));
  zset::copy_leaf(leaf, *from, from->capacity);
  leaf->parent = parent;
  copied->leaves_[leaf->id] = reinterpret_cast<uint64_t>(leaf);
  for (uint32_t i = 0; i < leaf->count; i++) {
    if (!(leaf->sizes()[i] & zset::kSpecial)) continue;
    const Stored stored = zset::stored_at(*leaf, i);
    const zset::Outside outside = zset::special_outside(stored.bytes);
    if (outside.block == nullptr) continue;
    char* block = copied->allocate(outside.bytes);
    memcpy(block, outside.block, outside.bytes);
    StoredBuffer buffer;
    const Stored own = zset::stored_form({block, outside.bytes},
                                         zset::special_deadline(stored.bytes), block, &buffer);
    memcpy(const_cast<char*>(stored.bytes.data()), own.bytes.data(), own.bytes.size());
  }
  return leaf;
}

Collection* SortedSet::copy(CollectionHeap& to) const {
  auto* copied = new SortedSet(to, limits_);
  copied->count_ = count_;
  copied->height_ = height_;
  copied->leaf_limit_ = leaf_limit_;
  copied->leaf_capacity_ = leaf_capacity_;
  copied->leaf_unused_ = leaf_unused_;
  if (leaf_capacity_ > 0) {
    const size_t bytes = leaf_capacity_ * sizeof(uint64_t);
    copied->leaves_ = reinterpret_cast<uint64_t*>(copied->allocate(bytes));
    memcpy(copied->leaves_, leaves_, leaf_limit_ * sizeof(uint64_t));
  }
  if (root_ != nullptr) copied->root_ = copy_node(root_, height_, nullptr, copied);
  copied->index_.copy_from(index_);
  return copied;
}

// Step by step for all of them, so that the misses of a step overlap.
void SortedSet::prefetch(std::span<const Bytes> members) const {
  struct Walk {
    uint64_t hash;
    const Leaf* leaf;
  };
  Walk walks[kPrefetchMost];
  const size_t count = std::min(members.size(), kPrefetchMost);
  for (size_t i = 0; i < count; i++) {
    walks[i] = {hash_of(members[i]), nullptr};
    index_.prefetch(walks[i].hash);
  }
  for (Walk& walk : std::span(walks, count)) {
    index_.find(walk.hash, [&](uint32_t leaf) {
      walk.leaf = leaf_at(leaf);
      prefetch_leaf(leaf);
      return true;
    });
  }
  for (const Walk& walk : std::span(walks, count)) {
    if (walk.leaf == nullptr) continue;
    zset::visit_tag(*walk.leaf, zset::tag_of(walk.hash), [&](uint32_t i) {
      cobnut::prefetch(zset::member_at(*walk.leaf, i).data());
      return true;
    });
  }
}

}  // namespace cobnut
