#include "types/json/document.h"

#include <algorithm>
#include <bit>

#include "types/json/writer.h"

namespace cobnut::json {
namespace {

bool needs_branch(Node value) { return value.size() > kPackedBytesMax; }

size_t size_in_leaf(const Child& child) {
  return child.packed_name().size() +
         (needs_branch(child.value) ? kHeadBytesMax : child.value.size());
}

template <typename T>
char* block_of(T* items) {
  return reinterpret_cast<char*>(items);
}

// These leaves of an array are new. It renumbers them, and the shorter side of the others.
void number_elements(std::span<BranchLeaf> leaves, size_t first, size_t end) {
  if (first < leaves.size() - end) {
    for (size_t i = end; i-- > 0;) leaves[i].first = leaves[i + 1].first - leaves[i].count;
    return;
  }
  uint32_t index = first == 0 ? 0 : leaves[first - 1].first + leaves[first - 1].count;
  for (BranchLeaf& leaf : leaves.subspan(first)) {
    leaf.first = index;
    index += leaf.count;
  }
}

void move_leaves(BranchLeaf* to, std::span<const BranchLeaf> leaves) {
  if (to != leaves.data() && !leaves.empty()) memmove(to, leaves.data(), leaves.size_bytes());
}

}  // namespace

Node root_of(const Entry& entry) {
  const auto* const document = static_cast<const Document*>(entry.collection());
  return document == nullptr ? Node(entry.bytes().begin()) : document->root();
}

Value value_of(Bytes packed, CollectionHeap& heap, bool will_grow) {
  const Node root(packed.begin());
  if (!needs_branch(root) || (root.is(Kind::kString) && !will_grow))
    return {.type = Type::kJson, .encoding = Encoding::kModule, .bytes = packed};
  return {
      .type = Type::kJson, .encoding = Encoding::kModule, .collection = new Document(heap, root)};
}

Document::Document(CollectionHeap& heap, Node value) : BlockCollection(heap, sizeof(Document)) {
  put_branch(root_, value);
}

Collection* Document::copy(CollectionHeap& to) const {
  Buffer flat;
  write_flat(flat, root());
  ASSERT(!flat.failed());
  return new Document(to, Node(flat.data()));
}

// ---- making branches

char* Document::put_branch(char* to, Node value) {
  auto* const branch = new (allocate(sizeof(Branch)))
      Branch{.is_object = value.is(Kind::kObject), .next = branches_};
  if (branches_ != nullptr) branches_->previous = branch;
  branches_ = branch;
  std::vector<BranchLeaf> leaves;
  if (value.is(Kind::kString)) {
    const auto size = static_cast<uint32_t>(branch->whole_bytes = value.text().size());
    leaves.push_back({.data = allocate(size), .size = size, .whole_bytes = size});
    put_bytes(leaves[0].data, value.text());
    *to = static_cast<char>(kStringBranchTag);
  } else {
    cut_leaves(*branch, value.run(0), leaves);
    *to = static_cast<char>(branch->is_object ? kObjectBranchTag : kArrayBranchTag);
  }
  splice_leaves(*branch, 0, 0, leaves);
  branch->is_object ? index_members(*branch, 0) : number_elements(branch->leaves, 0, leaves.size());
  memcpy(to + 1, static_cast<const void*>(&branch), sizeof(void*));
  return to + kHeadBytesMax;
}

// A leaf that is only a little too large stays whole. Insertions at one place would otherwise cut
// off a leaf of one element each.
void Document::cut_leaves(Branch& branch, Bytes children, std::vector<BranchLeaf>& to) {
  const uint32_t count_max = branch.is_object ? kLeafMembers : kLeafElements;
  size_t size = 0, count = 0;
  each_in_run(children, branch.is_object, [&](const Child& child) {
    const auto before = static_cast<size_t>(child.begin - children.data());
    const size_t more = size_in_leaf(child), rest = children.size() - before;
    const bool is_full = count >= count_max || size + more > kLeafBytes;
    if (count > 0 && is_full && (rest >= size / 2 || size > 2 * kLeafBytes)) {
      to.push_back(make_leaf(branch, children.substr(0, before)));
      children.remove_prefix(before);
      size = count = 0;
    }
    size += more;
    count++;
  });
  if (count > 0) to.push_back(make_leaf(branch, children));
}

BranchLeaf Document::make_leaf(Branch& branch, Bytes children) {
  BranchLeaf leaf;
  each_in_run(children, branch.is_object, [&](const Child& child) {
    leaf.size += static_cast<uint32_t>(size_in_leaf(child));
    if (child.value.is_branch()) leaf.whole_bytes += child.value.branch()->whole_bytes;
    ++leaf.count;
  });
  if (leaf.count == 0) return leaf;
  char* to = leaf.data = allocate(leaf.size);
  const char* copied = children.begin();
  if (leaf.size < children.size()) {
    each_in_run(children, branch.is_object, [&](const Child& child) {
      if (!needs_branch(child.value)) return;
      to = put_branch(put_bytes(to, {copied, child.value.begin()}), child.value);
      leaf.whole_bytes += Node(to - kHeadBytesMax).branch()->whole_bytes;
      copied = child.value.end();
    });
  }
  put_bytes(to, {copied, children.end()});
  leaf.whole_bytes += leaf.size;
  branch.count += leaf.count;
  branch.whole_bytes += leaf.whole_bytes;
  return leaf;
}

// Only the shorter side of the other leaves moves, while there is room for that.
void Document::splice_leaves(Branch& branch, size_t first, size_t end,
                             std::span<const BranchLeaf> leaves) {
  const std::span<BranchLeaf> before = branch.leaves.first(first),
                              after = branch.leaves.subspan(end);
  const std::span<BranchLeaf> old_room = branch.room;
  const ptrdiff_t count = std::ssize(before) + std::ssize(leaves) + std::ssize(after);
  ptrdiff_t begin = before.data() - old_room.data();
  if (before.size() < after.size()) begin += std::ssize(branch.leaves) - count;
  if (begin < 0 || begin + count > std::ssize(old_room) || count < std::ssize(old_room) / 4) {
    begin = count / 16;
    const auto size = static_cast<size_t>(count + 2 * begin + 1);
    branch.room = {reinterpret_cast<BranchLeaf*>(allocate(size * sizeof(BranchLeaf))), size};
  }
  BranchLeaf* const all = branch.room.data() + begin;
  move_leaves(all, before);
  move_leaves(all + first + leaves.size(), after);
  move_leaves(all + first, leaves);
  branch.leaves = {all, all + count};
  if (branch.room.data() != old_room.data())
    release(block_of(old_room.data()), old_room.size_bytes());
}

// Makes lookups find the members of all leaves from this one on.
void Document::index_members(Branch& branch, size_t first) {
  std::span<BranchLeaf>& leaves = branch.leaves;
  size_t used = branch.slots_used;
  for (const BranchLeaf& leaf : leaves.subspan(first)) used += leaf.count;
  if (used >= branch.slots.size() / 4 * 3 || branch.count < branch.slots_used / 4) {
    clear_slots(branch);
    first = 0;
  }
  for (auto number = static_cast<uint32_t>(first); number < leaves.size(); number++) {
    each_in_run(leaves[number].bytes(), true, [&](const Child& member) {
      const uint64_t hash = hash_of_name(member.name());
      uint32_t& slot = branch.probe(hash, [&](uint32_t leaf) { return leaf == number; });
      branch.slots_used += slot == 0;
      slot = Branch::slot_for(hash, number);
    });
  }
}

void Document::clear_slots(Branch& branch) {
  const std::span<BranchLeaf> leaves = branch.leaves;
  const auto end = std::remove_if(leaves.begin() + 1, leaves.end(),
                                  [](const BranchLeaf& leaf) { return leaf.count == 0; });
  splice_leaves(branch, static_cast<size_t>(end - leaves.begin()), leaves.size(), {});
  release(block_of(branch.slots.data()), branch.slots.size_bytes());
  const size_t count = std::bit_ceil(size_t{branch.count} * 3 / 2 + 4);
  branch.slots = {reinterpret_cast<uint32_t*>(allocate(count * sizeof(uint32_t))), count};
  std::ranges::fill(branch.slots, 0);
  branch.slots_used = 0;
}

// ---- changing them

// An object gets new members only at its end. So only its last leaf is ever cut.
void Document::Rewrite::set_leaf(uint32_t number, Bytes children, bool has_new_children) {
  BranchLeaf& old = branch_.leaves[number];
  document_.free_leaf(branch_, old);
  if (branch_.is_object && !has_new_children) {
    old = document_.make_leaf(branch_, children);
    return;
  }
  if (end_ == 0) first_ = end_ = number;
  leaves_.insert(leaves_.end(), &branch_.leaves[end_], &old);
  end_ = size_t{number} + 1;
  const size_t at = leaves_.size();
  document_.cut_leaves(branch_, children, leaves_);
  const bool is_alike = leaves_.size() == at + 1 && leaves_[at].count == old.count;
  if (is_alike) leaves_[at].first = old.first;
  moves_indexes_ |= !is_alike || has_new_children;
}

// A root may have lost all children. It keeps one leaf, into which new ones can go.
void Document::Rewrite::finish() {
  if (branch_.count == 0) leaves_.emplace_back();
  document_.splice_leaves(branch_, first_, end_, leaves_);
  if (branch_.is_object) {
    document_.index_members(branch_, moves_indexes_ ? first_ : branch_.leaves.size());
  } else if (moves_indexes_) {
    number_elements(branch_.leaves, first_, first_ + leaves_.size());
  }
}

void Document::extend(Branch& string, Bytes suffix) {
  BranchLeaf& leaf = string.leaves[0];
  const size_t size = string.whole_bytes + suffix.size();
  if (size > leaf.size) {
    const size_t room = size + size / 8;
    before_leaf_changes(leaf);
    leaf.data = reallocate(leaf.data, leaf.size, room);
    leaf.size = static_cast<uint32_t>(room);
  }
  put_bytes(leaf.data + string.whole_bytes, suffix);
  string.whole_bytes = leaf.whole_bytes = static_cast<uint32_t>(size);
}

void Document::before_leaf_changes(const BranchLeaf& leaf) const {
  if (!is_observed()) return;
  for (size_t at = 0; at < leaf.size; at += kStringBlockBytes) before_change(leaf.data + at);
}

// ---- freeing them

void Document::free_leaf(Branch& branch, const BranchLeaf& leaf) {
  before_leaf_changes(leaf);
  release(leaf.data, leaf.size);
  branch.count -= leaf.count;
  branch.whole_bytes -= leaf.whole_bytes;
}

void Document::free_branches(Node value) {
  if (!value.is_branch()) return;
  Branch& branch = *value.branch();
  const auto free_child = [&](const Child& child) { free_branches(child.value); };
  for (const BranchLeaf& leaf : branch.leaves) {
    if (leaf.whole_bytes > leaf.size) each_in_run(leaf.bytes(), branch.is_object, free_child);
    free_leaf(branch, leaf);
  }
  unlink(branch);
}

// Frees all of a branch except its leaves.
void Document::unlink(Branch& branch) {
  (branch.previous == nullptr ? branches_ : branch.previous->next) = branch.next;
  if (branch.next != nullptr) branch.next->previous = branch.previous;
  release(block_of(branch.room.data()), branch.room.size_bytes());
  release(block_of(branch.slots.data()), branch.slots.size_bytes());
  release(block_of(&branch), sizeof(Branch));
}

bool Document::free_some(size_t leaves) {
  for (; leaves > 0 && branches_ != nullptr; leaves--) {
    std::span<BranchLeaf>& left = branches_->leaves;
    if (left.empty()) {
      unlink(*branches_);
    } else {
      free_leaf(*branches_, left.back());
      left = left.first(left.size() - 1);
    }
  }
  return branches_ != nullptr;
}

}  // namespace cobnut::json
