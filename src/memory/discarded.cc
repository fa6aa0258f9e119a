#include "memory/discarded.h"

namespace cobnut {

void DiscardedBlocks::free_all() {
  while (step()) continue;
}

void DiscardedBlocks::add(char* block, size_t bytes) {
  if (bytes <= kSliceBytes) return allocator_.release(block, bytes);
  if (allocator_.recycle(block, bytes)) return;
  held_bytes_ += allocator_.held_bytes(block, bytes);
  blocks_.push_back({block, bytes});
}

bool DiscardedBlocks::step() {
  if (blocks_.empty()) return false;
  Block& block = blocks_.back();
  held_bytes_ -= allocator_.held_bytes(block.data, block.bytes);
  block.bytes = allocator_.release_part(block.data, block.bytes, kSliceBytes);
  if (block.bytes == 0) {
    blocks_.pop_back();
  } else {
    held_bytes_ += allocator_.held_bytes(block.data, block.bytes);
  }
  return !blocks_.empty();
}

DiscardedBlocks& discarded_blocks() {
  thread_local DiscardedBlocks blocks(large_allocator(AllocatorKind::kPooled));
  return blocks;
}

}  // namespace cobnut
