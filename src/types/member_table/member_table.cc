#include "types/member_table/member_table.h"

#include <algorithm>
#include <array>

#include "base/hash.h"
#include "base/prefetch.h"
#include "types/member_table/directory.h"

namespace cobnut {
namespace {

constexpr unsigned kLevelsMax = kDepthMax / kNodeBits;  // a node above another has all its bits
constexpr size_t kBlockMin = 128;                       // bytes of a leaf
constexpr size_t kChainLeafBytes = 1536;
constexpr size_t kCacheLine = 64;
constexpr size_t kLeafCountMax = 512;  // more elements than any leaf can hold

uint8_t hash_tag_byte(uint64_t hash) { return static_cast<uint8_t>(hash); }

size_t leaf_block(size_t bytes) { return block_class(std::max(bytes, kBlockMin)); }

}  // namespace

struct MemberTable::Path {
  MemberTable& table;
  std::array<Node*, kLevelsMax> nodes;
  std::array<uint32_t, kLevelsMax> at;  // the slot taken in each
  unsigned levels = 0;
  MemberLeaf* leaf = nullptr;  // the first of its chain

  Node* parent() const { return levels == 0 ? nullptr : nodes[levels - 1]; }
  // The leaf, or what is `up` levels above it, becomes `child`, in all slots that point to it.
  void relink(Child child, uint32_t span) const {
    if (levels == 0) {
      table.root_ = child.link;
      return;
    }
    const uint32_t first = at[levels - 1] & ~(span - 1);
    nodes[levels - 1]->fill(first, span, child);
  }
  uint32_t leaf_span() const { return levels == 0 ? 1 : parent()->span(leaf->depth); }
};

struct MemberTable::Record {
  Bytes key, value;       // inline
  OutsideMember where{};  // used if is_outside
  bool is_outside = false;
  int64_t deadline_ms = kNoDeadline;

  size_t bytes(bool values) const {
    const bool has_deadline = deadline_ms != kNoDeadline;
    return is_outside ? MemberLeaf::outside_record_size(has_deadline)
                      : MemberLeaf::record_size(values, key, value, has_deadline);
  }
  static bool fits_inline(bool values, Bytes key, Bytes value, int64_t deadline_ms) {
    return MemberLeaf::record_size(values, key, value, deadline_ms != kNoDeadline) <=
           kInlineMemberMax;
  }
};

MemberTable::MemberTable(CollectionHeap& heap, Values values, const MemberTableTuning& tuning)
    : Collection(heap, sizeof(MemberTable)), tuning_(tuning), values_(values == Values::kOne) {
  root_ = Child(new_leaf(0, 0, 0)).link;
}

MemberTable::MemberTable(CollectionHeap& heap, std::span<const Bytes> expected_pairs)
    : Collection(heap, sizeof(MemberTable)), tuning_(), values_(true) {
  size_t count = 0, bytes = 0;
  for (; count < expected_pairs.size() / 2; count++) {
    Record record{.key = expected_pairs[2 * count], .value = expected_pairs[2 * count + 1]};
    record.is_outside = !Record::fits_inline(values_, record.key, record.value, kNoDeadline);
    if (MemberLeaf::bytes_for(count + 1, bytes + record.bytes(values_)) > tuning_.leaf_bytes) break;
    bytes += record.bytes(values_);
  }
  root_ = Child(new_leaf(count, bytes, 0)).link;
}

// -- lookup

uint64_t MemberTable::hash_of(Bytes key) const { return keyed_hash(key) & tuning_.hash_mask; }

MemberLeaf* MemberTable::leaf_of(uint64_t hash) const {
  Child child(root_);
  while (child.is_node()) {
    Node* const node = child.node();
    child = Child(node->slots()[node->slot_of(hash)]);
  }
  return child.leaf();
}

MemberTable::Path MemberTable::path_to(uint64_t hash) {
  Path path{.table = *this, .nodes = {}, .at = {}};
  Child child(root_);
  while (child.is_node()) {
    Node* const node = child.node();
    const uint32_t slot = node->slot_of(hash);
    ASSERT_OP(path.levels, <, kLevelsMax);
    path.nodes[path.levels] = node;
    path.at[path.levels++] = slot;
    child = Child(node->slots()[slot]);
  }
  path.leaf = child.leaf();
  return path;
}

MemberLocation MemberTable::find(Bytes key) const {
  MemberLocation location{.hash = hash_of(key)};
  for (MemberLeaf* leaf = leaf_of(location.hash); leaf != nullptr; leaf = leaf->next) {
    const uint32_t i = leaf->find(hash_tag_byte(location.hash), key);
    if (i == MemberLeaf::kNotFound) continue;
    location.leaf = leaf;
    location.index = i;
    break;
  }
  return location;
}

// Step by step for all of them, so that the misses of a step overlap: the nodes of a level, the
// leaves' tags, a record's bounds, the record.
void MemberTable::prefetch(std::span<const Bytes> keys) const {
  struct Walk {
    uint64_t hash;
    uintptr_t link;
    uint32_t record;
  };
  Walk walks[kPrefetchMost];
  const size_t count = std::min(keys.size(), kPrefetchMost);
  for (size_t i = 0; i < count; i++) walks[i] = {hash_of(keys[i]), root_, 0};
  const std::span<Walk> all(walks, count);
  for (bool deeper = true; deeper;) {
    deeper = false;
    for (Walk& walk : all) {
      const Child child(walk.link);
      if (!child.is_node()) continue;
      walk.link = child.node()->slots()[child.node()->slot_of(walk.hash)];
      const Child next(walk.link);
      cobnut::prefetch(next.address());
      if (!next.is_node()) cobnut::prefetch(next.address() + kCacheLine);  // most of the tags
      deeper |= next.is_node();
    }
  }
  for (Walk& walk : all) {
    const MemberLeaf* const leaf = Child(walk.link).leaf();
    walk.record = leaf->likely_record(hash_tag_byte(walk.hash));
    cobnut::prefetch(leaf->bounds_hint(walk.record));
  }
  for (const Walk& walk : all) {
    const Bytes record = Child(walk.link).leaf()->record_hint(walk.record);
    cobnut::prefetch(record.data());
    cobnut::prefetch(record.data() + std::min(record.size(), kCacheLine) - 1);
  }
}

// -- blocks

MemberLeaf* MemberTable::new_leaf(size_t count, size_t record_bytes, unsigned depth) {
  const size_t bytes = leaf_block(MemberLeaf::bytes_for(std::max<size_t>(count, 1), record_bytes));
  return MemberLeaf::make(allocate(bytes), bytes, count, static_cast<uint8_t>(depth), values_);
}

void MemberTable::release_leaf(MemberLeaf* leaf) {
  release(reinterpret_cast<char*>(leaf), leaf->block_bytes);
}

MemberTable::Node* MemberTable::new_node(unsigned base, unsigned bits) {
  auto* node = reinterpret_cast<Node*>(allocate(Node::bytes(bits)));
  *node = {.next_expiry_ms = kNoDeadline,
           .base = static_cast<uint8_t>(base),
           .bits = static_cast<uint8_t>(bits)};
  return node;
}

void MemberTable::release_node(Node* node) {
  release(reinterpret_cast<char*>(node), Node::bytes(node->bits));
}

OutsideMember MemberTable::store_outside(Bytes key, Bytes value) {
  ASSERT(key.size() <= UINT32_MAX && value.size() <= UINT32_MAX);
  char* const block = allocate(key.size() + value.size());
  if (!key.empty()) memcpy(block, key.data(), key.size());
  if (!value.empty()) memcpy(block + key.size(), value.data(), value.size());
  return {block, static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size())};
}

void MemberTable::release_outside(const OutsideMember& where) {
  release(where.block, where.bytes());
}

// -- changes

void MemberTable::insert(const MemberLocation& absent, Bytes key, Bytes value,
                         int64_t deadline_ms) {
  DEBUG_ASSERT(!absent && absent.hash == hash_of(key));
  DEBUG_ASSERT(values_ || value.empty());
  if (is_observed()) observer().before_insert(key);
  Record record{.key = key, .value = value, .deadline_ms = deadline_ms};
  if (!Record::fits_inline(values_, key, value, deadline_ms)) {
    record.is_outside = true;
    record.where = store_outside(key, value);
  }
  add(absent.hash, record);
  elements_++;
  count_deadlines(kNoDeadline, deadline_ms);
}

void MemberTable::add(uint64_t hash, const Record& record) {
  MemberLeaf* const leaf = leaf_with_room(hash, record.bytes(values_));
  if (record.is_outside) {
    leaf->append_outside(hash_tag_byte(hash), record.where, record.deadline_ms);
  } else {
    leaf->append(hash_tag_byte(hash), record.key, record.value, record.deadline_ms);
  }
  if (record.deadline_ms != kNoDeadline) lower_expiry(hash, record.deadline_ms);
}

void MemberTable::set(const MemberLocation& location, Bytes value, int64_t deadline_ms) {
  MemberLeaf* const leaf = location.leaf;
  const TableMember old = *location;
  if (is_observed()) observer().before_update(member_view(old));
  const bool was_outside = leaf->is_outside(location.index);
  if (!was_outside && old.deadline_ms == deadline_ms && old.value.size() == value.size()) {
    return leaf->set_value(location.index, value);
  }
  count_deadlines(old.deadline_ms, deadline_ms);
  Record record{.value = value, .deadline_ms = deadline_ms};
  record.is_outside = !Record::fits_inline(values_, old.key, value, deadline_ms);
  char key[kInlineMemberMax];  // the record moves
  OutsideMember outside{};
  if (was_outside) outside = leaf->outside(location.index);
  if (record.is_outside) {
    record.where = store_outside(old.key, value);
  } else {
    if (!old.key.empty()) memcpy(key, old.key.data(), old.key.size());
    record.key = {key, old.key.size()};
  }
  replace(location, record);
  if (was_outside) release_outside(outside);
}

void MemberTable::set_deadline(const MemberLocation& location, int64_t deadline_ms) {
  const TableMember old = *location;
  if (old.deadline_ms == deadline_ms) return;
  if (is_observed()) observer().before_update(member_view(old));
  if (old.deadline_ms != kNoDeadline && deadline_ms != kNoDeadline) {
    location.leaf->set_deadline(location.index, deadline_ms);
    return lower_expiry(location.hash, deadline_ms);
  }
  if (location.leaf->is_outside(location.index)) {  // its block stays
    count_deadlines(old.deadline_ms, deadline_ms);
    return replace(location, {.where = location.leaf->outside(location.index),
                              .is_outside = true,
                              .deadline_ms = deadline_ms});
  }
  char value[kInlineMemberMax];
  if (!old.value.empty()) memcpy(value, old.value.data(), old.value.size());
  set(location, {value, old.value.size()}, deadline_ms);
}

void MemberTable::count_deadlines(int64_t before_ms, int64_t after_ms) {
  if (after_ms != kNoDeadline) with_deadline_++;
  if (before_ms != kNoDeadline) with_deadline_--;
}

void MemberTable::replace(const MemberLocation& location, const Record& record) {
  MemberLeaf* const leaf = location.leaf;
  const size_t bytes = record.bytes(values_);
  const size_t others = leaf->record_bytes() - leaf->record_size(location.index);
  if (MemberLeaf::bytes_for(leaf->slots, others + bytes) > leaf->block_bytes) {
    leaf->erase(location.index);
    return add(location.hash, record);
  }
  leaf->resize_record(location.index, bytes, record.deadline_ms, record.is_outside);
  if (record.is_outside) {
    leaf->write_outside(location.index, record.where);
  } else {
    leaf->write_record(location.index, record.key, record.value);
  }
  if (record.deadline_ms != kNoDeadline) lower_expiry(location.hash, record.deadline_ms);
}

void MemberTable::erase(const MemberLocation& location) {
  if (is_observed()) observer().before_erase(member_view(*location));
  MemberLeaf* const leaf = location.leaf;
  if (leaf->is_outside(location.index)) release_outside(leaf->outside(location.index));
  count_deadlines(leaf->deadline_ms(location.index), kNoDeadline);
  leaf->erase(location.index);
  elements_--;
  settle(location.hash);
}

void MemberTable::lower_expiry(uint64_t hash, int64_t deadline_ms) {
  for (Child child(root_); child.is_node();) {
    Node* const node = child.node();
    node->next_expiry_ms = std::min(node->next_expiry_ms, deadline_ms);
    child = Child(node->slots()[node->slot_of(hash)]);
  }
}

// -- growth

// Between tuning_.leaf_bytes and twice that, a different one for each prefix (Fibonacci hashing).
size_t MemberTable::leaf_bytes_max(uint64_t hash, unsigned depth) const {
  constexpr uint64_t kSteps = 16;
  const uint64_t mixed = (prefix_of(hash, depth) + depth) * 0x9E3779B97F4A7C15u;
  return tuning_.leaf_bytes + tuning_.leaf_bytes * (mixed >> 60) / (kSteps - 1);
}

MemberLeaf* MemberTable::leaf_with_room(uint64_t hash, size_t record_bytes) {
  MemberLeaf* leaf = leaf_of(hash);
  const auto bytes_needed = [&] {
    return MemberLeaf::bytes_for(std::max<size_t>(leaf->count + 1u, leaf->slots),
                                 leaf->record_bytes() + record_bytes);
  };
  if (bytes_needed() <= leaf->block_bytes) return leaf;
  while (true) {
    const Path path = path_to(hash);
    leaf = path.leaf;
    const bool can_split = leaf->depth < kDepthMax && leaf->count > 1;
    const size_t most = can_split ? leaf_bytes_max(hash, leaf->depth) : kChainLeafBytes;
    const size_t needed = bytes_needed();
    if (needed <= leaf->block_bytes) return leaf;
    if (needed <= most) return resize_leaf(path, leaf, needed);
    if (can_split) {
      split(hash);
      continue;
    }
    MemberLeaf* const first = new_leaf(1, record_bytes, leaf->depth);
    first->next = leaf;
    path.relink(Child(first), path.leaf_span());
    return first;
  }
}

// The leaf in a block of this size, everything that points to it changed.
MemberLeaf* MemberTable::resize_leaf(const Path& path, MemberLeaf* leaf, size_t bytes) {
  const size_t block = leaf_block(bytes);
  const MemberLeaf* const old = leaf;
  const uint32_t span = path.leaf_span();
  MemberLeaf* previous = path.leaf == leaf ? nullptr : path.leaf;
  while (previous != nullptr && previous->next != leaf) previous = previous->next;
  leaf = reinterpret_cast<MemberLeaf*>(
      reallocate(reinterpret_cast<char*>(leaf), leaf->block_bytes, block));
  leaf->block_bytes = static_cast<uint16_t>(block);
  if (leaf == old) return leaf;
  if (previous != nullptr) {
    previous->next = leaf;
  } else {
    path.relink(Child(leaf), span);
  }
  return leaf;
}

// The leaf's parent gets two slots for it, if it has but one.
void MemberTable::make_slots_for_split(Path path) {
  MemberLeaf* const leaf = path.leaf;
  Node* const parent = path.parent();
  if (parent != nullptr && leaf->depth < parent->base + parent->bits) return;
  if (parent == nullptr || parent->bits == kNodeBits) {
    Node* const node = new_node(leaf->depth, 1);
    node->next_expiry_ms = leaf->next_expiry_ms;
    node->fill(0, 2, Child(leaf));
    path.relink(Child(node), 1);
  } else {
    Node* const wide = new_node(parent->base, parent->bits + 1u);
    wide->next_expiry_ms = parent->next_expiry_ms;
    for (uint32_t i = 0; i < parent->count(); i++) {
      wide->slots()[2 * i] = wide->slots()[2 * i + 1] = parent->slots()[i];
    }
    path.levels--;
    path.relink(Child(wide), 1);
    release_node(parent);
  }
}

void MemberTable::split(uint64_t hash) {
  make_slots_for_split(path_to(hash));
  const Path path = path_to(hash);
  MemberLeaf* const leaf = path.leaf;
  Node* const node = path.parent();
  const unsigned depth = leaf->depth;
  const uint32_t half = node->span(depth) / 2;
  const uint32_t first = path.at[path.levels - 1] & ~(2 * half - 1);
  std::array<uint8_t, kLeafCountMax> side{};
  std::array<size_t, 2> count{}, bytes{};
  ASSERT(leaf->next == nullptr);
  ASSERT_OP(size_t{leaf->count}, <=, kLeafCountMax);
  for (uint32_t i = 0; i < leaf->count; i++) {
    side[i] = (hash_of(leaf->key(i)) >> (63 - depth)) & 1;
    count[side[i]]++;
    bytes[side[i]] += leaf->record_size(i);
  }
  const std::array<MemberLeaf*, 2> halves = {new_leaf(count[0], bytes[0], depth + 1),
                                             new_leaf(count[1], bytes[1], depth + 1)};
  for (uint32_t i = 0; i < leaf->count; i++) halves[side[i]]->append_record_of(*leaf, i);
  node->fill(first, half, Child(halves[0]));
  node->fill(first + half, half, Child(halves[1]));
  release_leaf(leaf);
}

// -- removal

// After elements of this hash's leaf went: smaller blocks, fewer leaves.
void MemberTable::settle(uint64_t hash) {
  tidy_leaves(hash);
  while (join_with_buddy(hash)) {
  }
}

void MemberTable::tidy_leaves(uint64_t hash) {
  MemberLeaf* previous = nullptr;
  for (MemberLeaf* leaf = leaf_of(hash); leaf != nullptr;) {
    const size_t used = leaf->used_bytes();
    MemberLeaf* const next = leaf->next;
    if (leaf->count == 0 && (previous != nullptr || next != nullptr)) {
      if (previous != nullptr) {
        previous->next = next;
      } else {
        const Path path = path_to(hash);
        path.relink(Child(next), path.leaf_span());
      }
      release_leaf(leaf);
    } else {
      if (used + used / 4 + kBlockMin / 2 < leaf->block_bytes) {
        leaf = resize_leaf(path_to(hash), leaf, used);
      }
      previous = leaf;
    }
    leaf = next;
  }
}

// True: two leaves became one, or a node that had but one leaf went; look again.
bool MemberTable::join_with_buddy(uint64_t hash) {
  MemberLeaf* const leaf = leaf_of(hash);
  const size_t most = tuning_.leaf_bytes / 4u * 3u;
  if (leaf->used_bytes() > most / 2 || leaf->next != nullptr) return false;
  Path path = path_to(hash);
  Node* const node = path.parent();
  if (node == nullptr) return false;
  const uint32_t span = node->span(leaf->depth);
  const uint32_t first = path.at[path.levels - 1] & ~(span - 1);
  const Child other(node->slots()[first ^ span]);
  if (other.is_node() || other.leaf()->depth != leaf->depth) return false;
  MemberLeaf* const buddy = other.leaf();
  if (buddy->next != nullptr || leaf->used_bytes() + buddy->used_bytes() > most) return false;
  MemberLeaf* const joined =
      new_leaf(size_t{leaf->count} + buddy->count, leaf->record_bytes() + buddy->record_bytes(),
               leaf->depth - 1u);
  for (uint32_t i = 0; i < leaf->count; i++) joined->append_record_of(*leaf, i);
  for (uint32_t i = 0; i < buddy->count; i++) joined->append_record_of(*buddy, i);
  node->fill(first & ~span, 2 * span, Child(joined));
  release_leaf(leaf);
  release_leaf(buddy);
  if (joined->depth > node->base) {
    halve(path);
  } else {
    path.levels--;
    path.relink(Child(joined), 1);
    release_node(node);
  }
  return true;
}

// A node whose slots agree in pairs needs but half of them.
void MemberTable::halve(const Path& path) {
  Path up = path;
  Node* const node = path.parent();
  for (uint32_t i = 0; i < node->count(); i += 2) {
    if (node->slots()[i] != node->slots()[i + 1]) return;
  }
  Node* const narrow = new_node(node->base, node->bits - 1u);
  narrow->next_expiry_ms = node->next_expiry_ms;
  for (uint32_t i = 0; i < narrow->count(); i++) narrow->slots()[i] = node->slots()[2 * i];
  up.levels--;
  up.relink(Child(narrow), 1);
  release_node(node);
}

}  // namespace cobnut
