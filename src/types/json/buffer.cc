#include "types/json/buffer.h"

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "memory/reservation.h"

namespace cobnut::json {
namespace {

struct FreeBlock {
  void operator()(char* block) const { free(block); }
};
thread_local std::unique_ptr<char, FreeBlock> spare_block;

}  // namespace

char* Buffer::grow(size_t bytes) {
  const size_t used = size(), most = limit_ + kSpareBytes;
  const size_t capacity = std::min(std::max({used + bytes, 2 * used, kSpareBytes}), most);
  char* const old = begin_ == first_ ? nullptr : begin_;
  char* block = nullptr;
  const auto may_take = [&] {
    if (memory_ == nullptr || capacity <= kSpareBytes) return true;
    memory_->release();
    return memory_->take(capacity);
  };
  if (!has_failed_ && used + bytes <= most && may_take()) {
    const bool takes_spare = capacity == kSpareBytes && spare_block != nullptr;
    block = takes_spare ? spare_block.release() : static_cast<char*>(realloc(old, capacity));
  }
  if (block == nullptr) {
    has_failed_ = true;
    room_end_ = end_;
    return nullptr;
  }
  if (old == nullptr) memcpy(block, first_, used);
  begin_ = block;
  room_end_ = block + capacity;
  return end_ = block + used;
}

void Buffer::release() {
  const bool is_spare = room_end_ - begin_ == kSpareBytes && !has_failed_;
  is_spare ? spare_block.reset(begin_) : free(begin_);
}

}  // namespace cobnut::json
