// MemberTable: what visits elements without looking for one: walks, samples, copies, deadlines.
#include <algorithm>
#include <array>

#include "base/random.h"
#include "types/member_table/directory.h"
#include "types/member_table/member_table.h"

namespace cobnut {
namespace {

constexpr uint64_t kHashEnd = 0;  // 2^64
constexpr unsigned kCursorShift = 64 - kDepthMax;

}  // namespace

struct MemberTable::Reaping {
  static constexpr size_t kLeavesMax = 64;  // maximum number of leaves that one call reaps

  int64_t now_ms;
  size_t limit;
  const Reaped& reaped;
  size_t removed = 0;
  size_t leaves = 0;
  std::array<uint64_t, kLeavesMax> prefixes{};  // hash prefixes of the reaped leaves

  bool done() const { return removed >= limit || leaves == kLeavesMax; }
};

// -- walks

// Calls visit(MemberLeaf&) for each leaf below `link`. Stops and returns true if a call does.
// With `now_ms`, it skips the nodes in which nothing has expired.
template <typename LeafVisit>
bool MemberTable::any_leaf(uintptr_t link, const LeafVisit& visit, std::optional<int64_t> now_ms) {
  const Child child(link);
  if (child.is_node()) {
    Node* const node = child.node();
    if (now_ms && node->next_expiry_ms >= *now_ms) return false;
    for (uint32_t i = 0; i < node->count();) {
      const Child below(node->slots()[i]);
      i += node->span(below);
      if (any_leaf(below.link, visit, now_ms)) return true;
    }
    return false;
  }
  for (MemberLeaf* leaf = child.leaf(); leaf != nullptr; leaf = leaf->next) {
    if (visit(*leaf)) return true;
  }
  return false;
}

void MemberTable::for_each(const Visit& visit) const {
  any_leaf(root_, [&](const MemberLeaf& leaf) {
    for (uint32_t i = 0; i < leaf.count; i++) visit(leaf.element(i));
    return false;
  });
}

uint64_t MemberTable::scan(uint64_t cursor, size_t count, const Visit& visit) const {
  uint64_t from = cursor << kCursorShift;
  size_t seen = 0;
  do {
    const MemberLeaf* leaf = leaf_of(from);
    // If the leaf has far more elements than are wanted, only a part of its hashes is visited.
    unsigned depth = leaf->depth;
    const size_t wanted = std::max<size_t>(count - seen, 1);
    for (size_t n = leaf->count; n > 2 * wanted && depth < kDepthMax; n /= 2) depth++;
    const uint64_t end =
        depth == 0 ? kHashEnd : prefix_of(from, depth) + (uint64_t{1} << (64 - depth));
    const bool whole = depth == leaf->depth && from == prefix_of(from, depth);
    for (; leaf != nullptr; leaf = leaf->next) {
      for (uint32_t i = 0; i < leaf->count; i++) {
        const TableMember element = leaf->element(i);
        if (!whole) {
          const uint64_t hash = hash_of(element.key);
          if (hash < from || hash - from >= end - from) continue;
        }
        seen++;
        visit(element);
      }
    }
    from = end;
  } while (seen < count && from != kHashEnd);
  return from >> kCursorShift;
}

uint64_t MemberTable::cursor_of(Bytes key) const { return hash_of(key) >> kCursorShift; }

MemberLocation MemberTable::at_rank(uintptr_t link, size_t rank) const {
  MemberLocation location;
  any_leaf(link, [&](MemberLeaf& leaf) {
    if (rank < leaf.count) {
      const auto i = static_cast<uint32_t>(rank);
      location = {.hash = hash_of(leaf.key(i)), .leaf = &leaf, .index = i};
      return true;
    }
    rank -= leaf.count;
    return false;
  });
  return location;
}

MemberLocation MemberTable::random() const {
  ASSERT(elements_ > 0);
  constexpr size_t kMargin = 3;
  constexpr int kDrawsMax = 200;  // one in three is taken: (2/3)^200 is 1e-35
  for (int draw = 0; draw < kDrawsMax; draw++) {
    MemberLeaf* leaf = leaf_of(fast_random());
    size_t count = 0;
    for (const MemberLeaf* each = leaf; each != nullptr; each = each->next) count += each->count;
    if (fast_random() % (kMargin * elements_) >= uint64_t{count} << leaf->depth) continue;
    return at_rank(Child(leaf).link, fast_random() % count);
  }
  return at_rank(root_, fast_random() % elements_);  // hashes that collide: slow but right
}

// -- Operations on the whole table.

bool MemberTable::free_child(uintptr_t& link, size_t& budget) {
  const Child child(link);
  if (child.is_node()) {
    Node* const node = child.node();
    for (uint32_t i = node->count(); i > 0;) {
      if (budget == 0) return false;
      uintptr_t& below = node->slots()[--i];
      if (below == 0) continue;
      const uint32_t span = node->span(Child(below));
      if (!free_child(below, budget)) return false;
      std::fill_n(node->slots() + i + 1 - span, span, uintptr_t{0});
    }
    release_node(node);
  } else {
    for (MemberLeaf* leaf = child.leaf(); leaf != nullptr;) {
      for (uint32_t i = 0; i < leaf->count; i++) {
        if (leaf->is_outside(i)) release_outside(leaf->outside(i));
      }
      budget -= std::min<size_t>(budget, leaf->count + 1u);
      MemberLeaf* const next = leaf->next;
      release_leaf(leaf);
      leaf = next;
    }
  }
  link = 0;
  return true;
}

size_t MemberTable::living(int64_t now_ms) const {
  size_t expired = 0;
  const auto count_expired = [&](const MemberLeaf& leaf) {
    if (leaf.next_expiry_ms >= now_ms) return false;
    for (uint32_t i = 0; i < leaf.count; i++) expired += leaf.deadline_ms(i) < now_ms;
    return false;
  };
  if (next_expiry_ms() < now_ms) any_leaf(root_, count_expired, now_ms);
  return elements_ - expired;
}

MemberLocation MemberTable::try_random_living(int64_t now_ms) const {
  constexpr int kDrawsMax = 20;
  if (elements_ == 0) return {};
  for (int draw = 0; draw < kDrawsMax; draw++) {
    const MemberLocation location = random();
    if (location.deadline_ms() >= now_ms) return location;
  }
  return {};
}

MemberLocation MemberTable::random_living(int64_t now_ms) const {
  const MemberLocation location = try_random_living(now_ms);
  if (location) return location;
  const size_t count = living(now_ms);
  if (count == 0) return {};
  size_t rank = fast_random() % count;
  Bytes drawn;
  for_each([&](const TableMember& each) {
    if (each.deadline_ms >= now_ms && rank-- == 0) drawn = each.key;
  });
  return find(drawn);
}

bool MemberTable::free_some(size_t elements) {
  if (root_ == 0) return false;
  return !free_child(root_, elements);
}

MemberLeaf* MemberTable::copy_leaf(const MemberLeaf& leaf) {
  auto* copied = reinterpret_cast<MemberLeaf*>(allocate(leaf.block_bytes));
  memcpy(static_cast<void*>(copied), &leaf, leaf.used_bytes());
  for (uint32_t i = 0; i < leaf.count; i++) {
    if (!leaf.is_outside(i)) continue;
    const TableMember element = leaf.element(i);
    copied->write_outside(i, store_outside(element.key, element.value));
  }
  if (leaf.next != nullptr) copied->next = copy_leaf(*leaf.next);
  return copied;
}

uintptr_t MemberTable::copy_child(uintptr_t link) {
  const Child child(link);
  if (!child.is_node()) return Child(copy_leaf(*child.leaf())).link;
  Node* const node = child.node();
  Node* const copied = new_node(node->base, node->bits);
  copied->next_expiry_ms = node->next_expiry_ms;
  for (uint32_t i = 0; i < node->count();) {
    const Child below(node->slots()[i]);
    copied->fill(i, node->span(below), Child(copy_child(below.link)));
    i += node->span(below);
  }
  return Child(copied).link;
}

Collection* MemberTable::copy(CollectionHeap& to) const {
  auto* copied = new MemberTable(to, values_ ? Values::kOne : Values::kNone, tuning_);
  copied->release_leaf(Child(copied->root_).leaf());
  copied->root_ = copied->copy_child(root_);
  copied->elements_ = elements_;
  copied->with_deadline_ = with_deadline_;
  return copied;
}

// -- deadlines

int64_t MemberTable::next_expiry_ms() const {
  const Child root(root_);
  if (with_deadline_ == 0) return kNoDeadline;
  if (root.is_node()) return root.node()->next_expiry_ms;
  int64_t next = kNoDeadline;
  for (const MemberLeaf* leaf = root.leaf(); leaf != nullptr; leaf = leaf->next) {
    next = std::min(next, leaf->next_expiry_ms);
  }
  return next;
}

size_t MemberTable::reap(int64_t now_ms, size_t limit, const Reaped& reaped) {
  Reaping reaping{.now_ms = now_ms, .limit = limit, .reaped = reaped};
  reap_in(root_, 0, reaping);
  for (size_t i = 0; i < reaping.leaves; i++) settle(reaping.prefixes[i]);
  return reaping.removed;
}

// Both return the earliest deadline that is left, perhaps too early.
int64_t MemberTable::reap_in(uintptr_t link, uint64_t prefix, Reaping& reaping) {
  const Child child(link);
  if (!child.is_node()) return reap_leaf(child.leaf(), prefix, reaping);
  Node* const node = child.node();
  if (node->next_expiry_ms >= reaping.now_ms || reaping.done()) return node->next_expiry_ms;
  int64_t next = kNoDeadline;
  for (uint32_t i = 0; i < node->count();) {
    const Child below(node->slots()[i]);
    const uint64_t first = uint64_t{i} << (64 - node->base - node->bits);
    i += node->span(below);
    next = std::min(next, reap_in(below.link, prefix | first, reaping));
  }
  node->next_expiry_ms = next;
  return next;
}

int64_t MemberTable::reap_leaf(MemberLeaf* leaf, uint64_t prefix, Reaping& reaping) {
  int64_t earliest = kNoDeadline;
  bool touched = false;
  const bool done = reaping.done();
  for (; leaf != nullptr; leaf = leaf->next) {
    if (leaf->next_expiry_ms < reaping.now_ms && !done) {
      int64_t next = kNoDeadline;
      for (uint32_t i = leaf->count; i-- > 0;) {
        const int64_t deadline_ms = leaf->deadline_ms(i);
        if (deadline_ms >= reaping.now_ms) {
          next = std::min(next, deadline_ms);
          continue;
        }
        if (is_observed()) observer().before_erase(member_view(leaf->element(i)));
        if (reaping.reaped) reaping.reaped(leaf->element(i).key);
        if (leaf->is_outside(i)) release_outside(leaf->outside(i));
        leaf->erase(i);
        reaping.removed++;
        elements_--;
        with_deadline_--;
        touched = true;
      }
      leaf->next_expiry_ms = next;
    }
    earliest = std::min(earliest, leaf->next_expiry_ms);
  }
  if (touched) reaping.prefixes[reaping.leaves++] = prefix;
  return earliest;
}

}  // namespace cobnut
