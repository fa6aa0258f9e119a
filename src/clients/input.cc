#include "clients/input.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "memory/discarded.h"
#include "memory/large.h"
#include "resp/parser.h"

namespace cobnut {
namespace {

constexpr size_t kHeapLeast = 4096;      // bytes: smallest buffer of ours
constexpr size_t kHeapAhead = 4 << 20;   // bytes: most that is taken because more is announced
constexpr size_t kLandAfter = 16 << 20;  // bytes: most that is copied so that the rest is not
constexpr size_t kHeapKept = 64 * 1024;  // bytes: a larger one that is mostly empty is given back

// Buffers of MiB grow without being copied.
LargeAllocator& blocks() { return large_allocator(AllocatorKind::kPooled); }

// A long pipeline grows and shrinks its buffer again and again, faster than the timer frees the old
// ones. So a new buffer first frees about as many discarded bytes as it takes.
void pay_for_buffer(size_t capacity) {
  for (size_t slices = capacity / DiscardedBlocks::kSliceBytes; slices > 0; slices--)
    discarded_blocks().step();
}

}  // namespace

Input::~Input() { free_buffer(); }

void Input::free_buffer() {
  if (capacity_ > 0) discarded_blocks().add(data_, capacity_);
  data_ = nullptr;
  begin_ = end_ = capacity_ = 0;
}

size_t Input::BigArgs::bytes() const {
  size_t bytes = 0;
  for (const BigArg& arg : args) bytes += arg.bytes().size();
  return bytes - missing;
}

void Input::drop_consumed() {
  if (big_args_ == nullptr) return;
  if (big_args_->consumed || begin_ == end_) big_args_.reset();
}

const char* Input::land(size_t wanted, size_t arriving) {
  const size_t have = end_ - begin_;
  if (have >= wanted || wanted - arriving < RequestParser::kBigArg + 2) return nullptr;
  const size_t bytes = wanted - arriving - 2;
  const size_t came = have - arriving;
  if (came >= bytes || came > kLandAfter) return nullptr;
  char* const block = blocks().allocate_to_fill(bytes);
  if (block == nullptr) return nullptr;
  memcpy(block, data_ + begin_ + arriving, came);
  end_ = begin_ + arriving;
  if (big_args_ == nullptr) big_args_ = std::make_unique<BigArgs>();
  ASSERT(big_args_->missing == 0 && !big_args_->consumed);
  big_args_->args.emplace_back(block, bytes);
  big_args_->missing = bytes - came;
  return block;
}

// What is left moves there. Without memory, a buffer that was to shrink stays as it is.
void Input::take_buffer(size_t capacity) {
  pay_for_buffer(capacity);
  char* const block = blocks().allocate(capacity);
  if (block == nullptr && capacity_ > 0) return;
  ASSERT(block != nullptr);
  const size_t left = end_ - begin_;
  memcpy(block, data_ + begin_, left);
  free_buffer();
  data_ = block;
  end_ = left;
  capacity_ = capacity;
}

Arena::Window Input::window(Arena& arena, size_t least) {
  if (big_arg_missing() > 0) [[unlikely]] {
    const Bytes arg = big_args_->args.back().bytes();
    char* const end = const_cast<char*>(arg.data()) + arg.size();
    return {end - big_args_->missing, end};
  }
  if (capacity_ == 0) {
    if (begin_ == end_) return arena.window(least);
    // More for an input that already lies in the arena: go on right behind it, if nobody else took
    // from the arena.
    const Arena::Window window = arena.window(0);
    if (window.begin == data_ + end_ && static_cast<size_t>(window.end - window.begin) >= least)
      return window;
    settle();
  }
  if (capacity_ - end_ < least) grow(least);
  return {data_ + end_, data_ + capacity_};
}

void Input::received(Arena& arena, size_t n) {
  if (big_arg_missing() > 0) [[unlikely]] {
    ASSERT_OP(n, <=, big_args_->missing);
    big_args_->missing -= n;
    return;
  }
  if (capacity_ > 0) {
    end_ += n;
    ASSERT_OP(end_, <=, capacity_);
    return;
  }
  const Arena::Window window = arena.window(0);
  if (begin_ == end_) {
    data_ = window.begin;
    begin_ = end_ = 0;
  }
  ASSERT(data_ + end_ == window.begin);
  end_ += n;
  arena.advance(data_ + end_);
}

void Input::grow(size_t least) {
  const auto move_to_front = [this] {
    memmove(data_, data_ + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
  };
  if (begin_ > 0 && begin_ >= capacity_ / 2) {
    move_to_front();
    if (capacity_ - end_ >= least) return;
  }
  const size_t capacity = std::max({capacity_ * 2, end_ + least, kHeapLeast});
  pay_for_buffer(capacity);
  char* const block = blocks().reallocate(data_, capacity_, capacity);
  if (block == nullptr) return move_to_front();
  data_ = block;
  capacity_ = capacity;
}

void Input::settle(size_t wanted) {
  if (begin_ == end_) return free_buffer();
  const size_t left = end_ - begin_;
  const size_t capacity = std::max({left * 2, std::min(wanted, kHeapAhead), kHeapLeast});
  if (capacity_ > 0 && (capacity_ <= kHeapKept || capacity > capacity_ / 4)) return;
  take_buffer(capacity);
}

}  // namespace cobnut
