#include "resp/output.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "base/assert.h"
#include "memory/discarded.h"
#include "memory/process_memory.h"
#include "memory/reservation.h"

namespace cobnut {
namespace {

constexpr size_t kArenaLeast = 512;  // bytes: do not start in the last crumbs of an arena block
constexpr size_t kHeapLeast =
    512;  // bytes: smallest heap block, a reply of a command that ran elsewhere
constexpr size_t kHeapUsual = 64 * 1024;  // bytes: heap blocks double up to this
constexpr size_t kMappedLeast = 4 << 20;  // bytes: smallest block of a long output
constexpr size_t kHeader = sizeof(Output::Segment);
static_assert(kHeader % alignof(Output::Segment) == 0);
static_assert(Output::kArenaReplyMax + kHeader + alignof(Output::Segment) < Arena::kBlockBytes);

struct LentSegment : Output::Segment {
  LentSegment(Bytes text, Loan of_text, size_t output_bytes)
      : Segment{}, bytes(text.size()), loan(std::move(of_text)), memory(output_bytes) {
    data = const_cast<char*>(text.data());
    size = bytes;
    limit = data + size;  // so there is never room to write
    heap = lent = true;
  }

  const size_t bytes;  // `size` before any was consumed
  const Loan loan;
  MemoryReservation memory;  // The loan may take memory later, when nobody can refuse it any more.
};

// A block that is given back in slices.
bool is_long(size_t bytes) { return bytes > DiscardedBlocks::kSliceBytes; }

// A long block may stay unwritten for long, and no reservation counts it then.
void make_resident(char* block, size_t bytes) {
  const size_t page_bytes = system_page_bytes();
  for (size_t at = 0; at < bytes; at += page_bytes) static_cast<volatile char*>(block)[at] = 0;
}

size_t block_bytes(const Output::Segment* segment) {
  return static_cast<size_t>(segment->limit - reinterpret_cast<const char*>(segment));
}

// A long block is freed in slices, later.
void free_segment(Output::Segment* segment) {
  if (!segment->heap) return;
  if (segment->lent) return delete static_cast<LentSegment*>(segment);
  auto* const block = reinterpret_cast<char*>(segment);
  const size_t bytes = block_bytes(segment);
  is_long(bytes) ? discarded_blocks().add(block, bytes) : free(block);
}

void free_segment_now(Output::Segment* segment) {
  if (!segment->heap || segment->lent || !is_long(block_bytes(segment)))
    return free_segment(segment);
  large_allocator(AllocatorKind::kPooled)
      .release(reinterpret_cast<char*>(segment), block_bytes(segment));
}

char* align(char* at) {
  constexpr uintptr_t kMask = alignof(Output::Segment) - 1;
  return at + (-reinterpret_cast<uintptr_t>(at) & kMask);
}

}  // namespace

Output::~Output() {
  clear();
  if (is_open_) close();
}

void Output::open(Arena* arena) {
  ASSERT(!is_open_);
  is_open_ = true;
  arena_ = arena;
  if (is_cut()) return;
  if (tail_ != nullptr && tail_->heap && (arena == nullptr || bytes_ >= kArenaShare) &&
      room(tail_) > 0) {
    write_into(tail_, tail_->data + tail_->size, tail_->limit);
  } else if (arena != nullptr && bytes_ < kArenaShare) {
    start_segment(kArenaLeast);
  }
  // else nothing to write to yet: the first reserve() gets a block that fits
}

void Output::close() {
  ASSERT(is_open_);
  finish_segment();
  arena_ = nullptr;
  is_open_ = false;
}

void Output::append(Bytes bytes) {
  if (bytes.empty()) return;
  char* to = reserve(bytes.size());
  if (to == nullptr) return;
  memcpy(to, bytes.data(), bytes.size());
  commit(to + bytes.size());
}

void Output::append(Bytes bytes, Loan loan) {
  ASSERT(is_open_);
  if (is_cut() || bytes.size() <= static_cast<size_t>(end_ - cursor_)) return append(bytes);
  finish_segment();
  if (bytes_ + bytes.size() > limit_) {
    cut(Cut::kOverLimit);
  } else if (auto* const segment = new (std::nothrow) LentSegment(bytes, std::move(loan), bytes_)) {
    link(segment);
    // Many clients may share one short value, so such loans reserve nothing.
    const bool reserves = leaves_spare_ && bytes_ + bytes.size() > MemoryReservation::kSmallBytes;
    if (reserves && !segment->memory.take(bytes.size())) cut(Cut::kNoMemory);
  } else {
    cut(Cut::kNoMemory);
  }
  bytes_ += bytes.size();  // also if they were refused, as in refill()
}

[[gnu::noinline]] char* Output::refill(size_t n) {
  ASSERT(is_open_);
  if (is_cut()) return nullptr;
  finish_segment();
  start_segment(n);
  // The refused bytes count too. So the client stalls, and the rest of its pipeline does not run.
  if (is_cut()) bytes_ += n;
  return cursor_;
}

void Output::write_into(Segment* segment, char* begin, char* end) {
  open_ = segment;
  start_ = cursor_ = begin;
  end_ = end;
}

void Output::start_segment(size_t least) {
  if (arena_ != nullptr && least <= kArenaReplyMax && bytes_ < kArenaShare) {
    const Arena::Window window = arena_->window(least + kHeader + alignof(Segment));
    Segment* segment = tail_;
    char* data = window.begin;
    if (tail_ == nullptr || tail_->heap || tail_->data + tail_->size != window.begin) {
      segment = reinterpret_cast<Segment*>(align(window.begin));
      data = reinterpret_cast<char*>(segment) + kHeader;
      *segment = {nullptr, data, 0, nullptr, false};
    }  // else right after what it wrote earlier in this turn: one piece
    const size_t size = std::min(static_cast<size_t>(window.end - data), kArenaReplyMax);
    write_into(segment, data, data + size);
    return;
  }
  if (bytes_ + least > limit_) return cut(Cut::kOverLimit);
  Segment* segment = new_heap_segment(capacity_for(least));
  if (segment == nullptr) return cut(Cut::kNoMemory);
  write_into(segment, segment->data, segment->limit);
}

size_t Output::capacity_for(size_t least) const {
  // Often only a line end and the header of the next value follow.
  if (tail_ != nullptr && tail_->lent) return std::max(least, kHeapLeast - kHeader);
  if (bytes_ >= kLongOutput) return std::max(least, kMappedLeast - kHeader);
  if (least > kArenaReplyMax) return least;  // exactly one large reply
  const size_t last =
      tail_ != nullptr && tail_->heap ? static_cast<size_t>(tail_->limit - tail_->data) : 0;
  const size_t usual =
      arena_ != nullptr ? kHeapUsual : std::clamp(last * 2, kHeapLeast, kHeapUsual);
  return std::max(least, usual - kHeader);
}

// What was written since the segment was opened becomes readable.
void Output::finish_segment() {
  const auto written = static_cast<size_t>(cursor_ - start_);
  Segment* segment = open_;
  char* const end = cursor_;
  open_ = nullptr;
  cursor_ = end_ = start_ = nullptr;
  if (segment == nullptr) return;
  if (written == 0) {
    if (segment != tail_ && segment->heap) free_segment(segment);
    return;
  }
  segment->size += written;
  bytes_ += written;
  if (segment != tail_) link(segment);
  if (!segment->heap) arena_->advance(end);
}

// nullptr: no memory.
Output::Segment* Output::new_heap_segment(size_t capacity) {
  const size_t bytes = kHeader + capacity;
  MemoryReservation memory(bytes_);
  if (leaves_spare_ && !memory.take(bytes)) return nullptr;
  void* const block =
      is_long(bytes) ? large_allocator(AllocatorKind::kPooled).allocate(bytes) : malloc(bytes);
  if (block == nullptr) return nullptr;
  if (leaves_spare_ && is_long(bytes)) make_resident(static_cast<char*>(block), bytes);
  auto* segment = static_cast<Segment*>(block);
  char* data = reinterpret_cast<char*>(segment) + kHeader;
  *segment = {nullptr, data, 0, data + capacity, true};
  return segment;
}

void Output::link(Segment* segment) {
  segment->next = nullptr;
  (tail_ != nullptr ? tail_->next : head_) = segment;
  tail_ = segment;
}

void Output::consume(size_t n) {
  ASSERT(!is_open_);
  ASSERT_OP(n, <=, bytes_);
  bytes_ -= n;
  while (n > 0) {
    Segment* first = head_;
    if (n < first->size) {
      first->data += n;
      first->size -= n;
      return;
    }
    n -= first->size;
    head_ = first->next;
    if (head_ == nullptr) tail_ = nullptr;
    free_segment(first);
  }
}

void Output::detach_from_arena() {
  ASSERT(!is_open_);
  Segment* next = head_;
  head_ = tail_ = nullptr;
  while (next != nullptr) {
    if (next->heap) {
      Segment* segment = next;
      next = next->next;
      link(segment);
      continue;
    }
    // A run of arena segments becomes one block.
    size_t size = 0;
    Segment* end = next;
    for (; end != nullptr && !end->heap; end = end->next) size += end->size;
    Segment* copy = new_heap_segment(size);
    if (copy == nullptr) {
      (tail_ != nullptr ? tail_->next : head_) = next;  // so that the rest is freed too
      return cut(Cut::kNoMemory);
    }
    for (; next != end; next = next->next) {
      memcpy(copy->data + copy->size, next->data, next->size);
      copy->size += next->size;
    }
    link(copy);
  }
}

// Takes all segments out, also one that is open, and returns the first.
Output::Segment* Output::detach_segments() {
  Segment* first = std::exchange(head_, nullptr);
  if (open_ != nullptr && open_ != tail_) {
    open_->next = first;
    first = open_;
  }
  open_ = tail_ = nullptr;
  cursor_ = end_ = start_ = nullptr;
  return first;
}

void Output::clear() {
  for (Segment* next = detach_segments(); next != nullptr;)
    free_segment(std::exchange(next, next->next));
  bytes_ = 0;
  cut_ = Cut::kNo;
}

// The memory is freed at once, because the rest of a transaction may need it.
[[gnu::cold]] void Output::cut(Cut why) {
  if (is_cut()) return;
  cut_ = why;
  bytes_ = written();
  for (Segment* next = detach_segments(); next != nullptr;)
    free_segment_now(std::exchange(next, next->next));
}

void Output::take(Output& other) {
  ASSERT(!is_open_ && !other.is_open_ && this != &other);
  if (other.is_cut()) {
    cut(other.cut_);
    bytes_ += other.bytes_;
  }
  while (other.head_ != nullptr && !is_cut()) {
    Segment* first = other.head_;
    other.head_ = first->next;
    const bool fits = tail_ != nullptr && tail_->heap && room(tail_) >= first->size;
    if (!first->heap || (fits && first->size <= kHeapLeast)) {
      append_closed({first->data, first->size});
      free_segment(first);
      continue;
    }
    bytes_ += first->size;
    link(first);
  }
  other.clear();
}

// Copies to the heap, after everything else.
void Output::append_closed(Bytes bytes) {
  if (tail_ == nullptr || !tail_->heap || room(tail_) < bytes.size()) {
    Segment* const added = new_heap_segment(std::max(bytes.size(), kHeapLeast - kHeader));
    if (added == nullptr) return cut(Cut::kNoMemory);
    link(added);
  }
  memcpy(tail_->data + tail_->size, bytes.data(), bytes.size());
  tail_->size += bytes.size();
  bytes_ += bytes.size();
}

void Output::join() {
  ASSERT(!is_open_);
  Segment* const whole = new_heap_segment(bytes_);
  if (whole == nullptr) return cut(Cut::kNoMemory);
  for (Segment* next = detach_segments(); next != nullptr;) {
    memcpy(whole->data + whole->size, next->data, next->size);
    whole->size += next->size;
    free_segment_now(std::exchange(next, next->next));
  }
  link(whole);
}

size_t Output::held_bytes() const {
  if (head_ == nullptr || !head_->heap) return bytes_;
  if (head_->lent) return bytes_ + static_cast<const LentSegment*>(head_)->bytes - head_->size;
  return bytes_ + static_cast<size_t>(head_->data - reinterpret_cast<const char*>(head_ + 1));
}

}  // namespace cobnut
