// Which blocks of a stream are compressed. The rules Z7 to Z11 stand in compressible.h.
//
// A stream's plain depth is 0 or 1. Its last block may be compressed, if all later entries were
// deleted. It stays so until it gets an entry, which is seldom, since it was full.
#include "types/stream/stream.h"

namespace cobnut {

// Call it after a block was added at the end.
void StreamValue::compress_previous_block() {
  if (blocks_.size() <= 2) return;
  Blocks::Cursor block = blocks_.last();
  block.previous();
  if (!block->is_compressed()) compress_block(*this, *block, Effort::kUnlessBackingOff);
}

// Call it after a removal (Z7).
void StreamValue::expand_first_block() {
  const Blocks::Cursor block = blocks_.first();
  if (block->is_compressed()) expand_block(*this, *block);
}

StreamValue::Repacked StreamValue::repack_next(bool may_grow) {
  const Blocks::Cursor block = blocks_.lower_bound(next_to_repack_);
  if (!block) return Repacked::kAll;
  Blocks::Cursor following = block;
  following.next();
  if (plain_depth() == 0 && block->is_compressed()) {
    if (!may_grow) return Repacked::kNeedsRoom;
    expand_block(*this, *block);
  }
  if (!following) return Repacked::kAll;
  if (plain_depth() != 0 && !block->is_compressed() && block->first != blocks_.first()->first)
    compress_block(*this, *block, Effort::kAlways);
  next_to_repack_ = following->first;
  return Repacked::kOne;
}

}  // namespace cobnut
