#include "rdb/frozen_bits.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"

namespace cobnut::rdb {

void FrozenBits::add_block(Bytes bits) {
  const size_t begin = offset_of(bits);
  ASSERT(bits.size() <= size_t{UINT16_MAX} + 1 && (blocks_.empty() || blocks_.back().end <= begin));
  blocks_.push_back({begin, begin + bits.size(), {}});
}

FrozenBits::Overlap FrozenBits::first_overlap(Bytes bytes) const {
  const size_t begin = offset_of(bytes), end = begin + bytes.size();
  const auto block = std::ranges::upper_bound(blocks_, begin, {}, &Block::end);
  if (block == blocks_.end() || block->begin >= end) return {0, {}};
  const size_t first = std::max(begin, block->begin);
  return {static_cast<size_t>(block - blocks_.begin()),
          filter_.blob().substr(first, std::min(end, block->end) - first)};
}

bool FrozenBits::keep(const Overlap& overlap) {
  Block& block = blocks_[overlap.block];
  const size_t count = block.old.size() + overlap.bytes.size();
  if (count * sizeof(OldByte) > block.end - block.begin) return false;
  const size_t capacity = block.old.capacity();
  size_t at = offset_of(overlap.bytes) - block.begin;
  for (const char value : overlap.bytes) block.old.push_back({static_cast<uint16_t>(at++), value});
  kept_bytes_ += (block.old.capacity() - capacity) * sizeof(OldByte);
  return true;
}

// A byte may have changed twice. Its first change is undone last.
void FrozenBits::write(Writer& out, size_t number) {
  Block& block = blocks_[number];
  const Bytes now = filter_.blob().substr(block.begin, block.end - block.begin);
  if (block.old.empty()) return out.raw(now);
  const std::vector<OldByte> old = std::exchange(block.old, {});
  kept_bytes_ -= old.capacity() * sizeof(OldByte);
  std::string then(now);
  for (size_t i = old.size(); i-- > 0;) then[old[i].at] = old[i].value;
  out.raw(then);
}

}  // namespace cobnut::rdb
