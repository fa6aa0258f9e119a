#include "memory/pool.h"

#include <malloc.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <unordered_map>
#include <vector>

#include "base/aligned.h"
#include "base/assert.h"
#include "base/poison.h"
#include "base/prefetch.h"
#include "memory/pages.h"

namespace cobnut {

static_assert(kFramesPerSpan * kFrameBytes == kSpanBytes);
static_assert(Pool::kBlocksPerSpanMax * kGranule == kSpanBytes);

namespace {

constexpr uint16_t kNoBlock = UINT16_MAX;  // in place of a granule number
constexpr uint8_t kFrameFree = UINT8_MAX;  // in place of a size class
constexpr uint8_t kNoRoom = UINT8_MAX;     // in place of an order
constexpr uint32_t kAllFrames = 0xffff;
// A fine class leaves half a span unused. With so much in blocks, it saves as much on average.
constexpr size_t kBytesOfCommonSize = 8 * kSpanBytes;
// A class earns runs with the blocks for so many, or if it is common.
constexpr size_t kRunsEarnedFrom = 16;
// Runs leave about one span unused. With more than so many shards that must be at most 3 % of each.
constexpr size_t kShardsWithSpareSpan = 128;
constexpr size_t kPoolBytesForRuns = 32 * kSpanBytes;
constexpr size_t kSheetBytesMin = kFrameBytes, kSheetBytesMax = kSpanBytes / 2;
constexpr size_t kRegionMetadataBytes = 36;  // about, in Pool::Heap

// The first bytes of a free block: the granule (in the span) of the next free block of its run.
using Link [[gnu::may_alias]] = uint16_t;

// Free blocks are poisoned, and stay so while their links are followed.
[[gnu::no_sanitize_address]] inline uint16_t read_link(const char* block) {
  return *reinterpret_cast<const Link*>(block);
}
// Checked by AddressSanitizer, on purpose: releasing a block twice writes to poisoned memory.
inline void write_link(char* block, uint16_t next) { *reinterpret_cast<Link*>(block) = next; }

// Takes a bit for each free frame of 16, and returns the bits at which a free run of this order
// begins. Runs are aligned to their size.
uint32_t runs_in(uint32_t free_frames, uint32_t order) {
  constexpr uint32_t kAligned[] = {0xffff, 0x5555, 0x1111, 0x0101, 0x0001};
  for (uint32_t i = 0; i < order; i++) free_frames &= free_frames >> (1u << i) & kAligned[i + 1];
  return free_frames;
}

uint8_t longest_order(uint32_t free_frames) {
  if (free_frames == 0) return kNoRoom;
  uint8_t order = 0;
  while (order < 4 && runs_in(free_frames, order + 1u) != 0) order++;
  return order;
}

// The first frame for a run, where it breaks up the smallest group of free frames. REQUIRES: there
// is room.
uint32_t choose_frame(uint32_t free_frames, uint32_t order) {
  for (uint32_t group = order;; group++) {
    uint32_t candidates = runs_in(free_frames, group);
    ASSERT(candidates != 0);
    if (group < 4) {
      const uint32_t larger = runs_in(free_frames, group + 1);
      candidates &= ~(larger | larger << (1u << group));
    }
    if (candidates != 0) return static_cast<uint32_t>(std::countr_zero(candidates));
  }
}

uint32_t frame_bits(uint32_t first, size_t frames) { return ((1u << frames) - 1) << first; }

}  // namespace

struct Pool::Run {
  uint32_t previous, next;  // in the list of its class, while it has a free block
  uint16_t free_list;       // granule of the first free block that was handed out before
  uint16_t fresh;           // granule of the first block that never was
  uint16_t allocated;       // blocks
  uint8_t size_class;  // in every frame of the run, as is first_frame; all else only in the first
  uint8_t first_frame;
};

struct alignas(64) Pool::Span {
  Run runs[kFramesPerSpan];  // by frame
  uint32_t previous, next;   // in the list of its order, while a frame is free
  uint16_t free_frames;      // bit i: frame i belongs to no run
  uint8_t order;             // order of the longest run that fits in the span, or kNoRoom
  bool retired;
  uint8_t begun_for[kFramesPerSpan];  // by the first frame of a run: see granules_for_
};

// Where the blocks of Source::kHeap are. An index of the span table stands for a region: 64 KiB of
// addresses, aligned, in which malloc has placed some of them.
struct Pool::Heap {
  std::unordered_map<uint64_t, uint32_t> index_of;  // by address
  std::vector<uint32_t> blocks;                     // by index
};

// release() finds no run here.
constinit Pool::Span Pool::no_runs_ = [] {
  Span span{};
  for (Run& run : span.runs) run.size_class = kFrameFree;
  return span;
}();

Pool::Pool(PagePool& pages, Source source)
    : has_sheets_(source == Source::kPages && pages.has_sheets()), pages_(pages) {
  static_assert(sizeof(Run) == 16 && sizeof(Span) == 320);
  for (uint32_t& head : partial_) head = kNone;
  for (uint32_t& head : roomy_) head = kNone;
  if (source == Source::kHeap) heap_ = std::make_unique<Heap>();
}

Pool::~Pool() {
  ASSERT(heap_ == nullptr || heap_->index_of.empty());
  for (uint32_t span = 0; span < span_limit_; span++) {
    if (infos_[span] != nullptr) has_runs(span) ? drop_span(span) : drop_sheet(span);
  }
  free(spans_);
}

Pool::Run& Pool::run_at(uint32_t run) const {
  return infos_[run / kFramesPerSpan]->runs[run % kFramesPerSpan];
}

// The block that a run hands out next; a page of it that is not there yet: nothing.
inline void Pool::prefetch_next(uint32_t number) const {
  if (number == kNone) return;
  const Run& run = run_at(number);
  const size_t granule = run.free_list != kNoBlock ? run.free_list : run.fresh;
  prefetch(at(number / kFramesPerSpan << 12) + granule * kGranule);
}

// REQUIRES: a run of the class has a free block.
[[gnu::always_inline]] inline Handle Pool::take_block(uint32_t size_class) {
  const uint32_t number = partial_[size_class];
  Run& run = run_at(number);
  const uint32_t span = number / kFramesPerSpan;
  const SizeClass& shape = kSizeClass[size_class];
  uint16_t granule = run.free_list;
  if (granule != kNoBlock) {
    run.free_list = read_link(at(span << 12 | granule));
    // A write into a block after its release is found here at the latest.
    ASSERT(run.free_list < run.fresh || run.free_list == kNoBlock);
  } else {
    granule = run.fresh;
    run.fresh = static_cast<uint16_t>(granule + shape.granules);
  }
  if (++run.allocated == shape.blocks) unlist_run(number);
  prefetch_next(partial_[size_class]);
  used_bytes_ += shape.bytes();
  const Handle handle = span << 12 | granule;
  unpoison(at(handle), shape.bytes());
  return handle;
}

Handle Pool::allocate(size_t bytes) {
  ASSERT_OP(bytes, <=, kPoolBlockMax);
  const uint32_t size_class = size_class_of(bytes);
  if (partial_[size_class] == kNone) [[unlikely]]
    return allocate_elsewhere(size_class);
  return take_block(size_class);
}

// No run of the class has room. A free block of its coarse class is better than a new run.
[[gnu::noinline]] Handle Pool::allocate_elsewhere(uint32_t wanted) {
  if (has_sheets_) return allocate_with_sheets(wanted);
  if (heap_ != nullptr) return allocate_from_heap(wanted);
  const uint32_t coarse = kSizeClass[wanted].coarse;
  const bool is_common = granules_for_[wanted] >= kBytesOfCommonSize / kGranule;
  return allocate_in(is_common && partial_[coarse] == kNone ? wanted : coarse, wanted);
}

Handle Pool::allocate_in(uint32_t size_class, uint32_t wanted) {
  if (partial_[size_class] == kNone && !take_run(size_class, wanted)) return kNoHandle;
  return take_block(size_class);
}

void Pool::release(Handle handle) {
  const uint32_t span = span_of(handle);
  ASSERT(span < span_limit_ && infos_[span] != nullptr);
  const uint32_t frame = (handle & 4095) / kFrameGranules;
  const uint32_t number = span * kFramesPerSpan + infos_[span]->runs[frame].first_frame;
  Run& run = run_at(number);
  if (run.size_class == kFrameFree) [[unlikely]]
    return release_elsewhere(handle);
  ASSERT(run.allocated != 0);
  const SizeClass& shape = kSizeClass[run.size_class];
  DEBUG_ASSERT(((handle & 4095) - run.first_frame * kFrameGranules) % shape.granules == 0);
  write_link(at(handle), run.free_list);
  poison(at(handle), shape.bytes());
  run.free_list = static_cast<uint16_t>(handle & 4095);
  used_bytes_ -= shape.bytes();
  if (run.allocated-- == shape.blocks) list_run(number);
  if (run.allocated == 0) [[unlikely]] {
    drop_run(number);
  }
}

size_t Pool::block_bytes_of(Handle handle) const {
  if (has_runs(span_of(handle))) return kSizeClass[class_of(handle)].bytes();
  return has_sheets_ ? sheets_.block_bytes_of(handle) : malloc_usable_size(at(handle));
}

uint32_t Pool::class_of(Handle handle) const {
  const uint32_t span = span_of(handle);
  ASSERT(span < span_limit_ && infos_[span] != nullptr);
  const uint8_t size_class = infos_[span]->runs[(handle & 4095) / kFrameGranules].size_class;
  ASSERT(size_class != kFrameFree);
  return size_class;
}

void Pool::prefetch_room(size_t bytes) const {
  const uint32_t size_class = size_class_of(bytes);
  prefetch(&granules_for_[size_class]);
  partial_[size_class] != kNone ? prefetch_next(partial_[size_class])
                                : sheets_.prefetch_hole(bytes);
}

const void* Pool::release_hint(Handle handle) const {
  return &infos_[span_of(handle)]->runs[(handle & 4095) / kFrameGranules];
}

size_t Pool::committed_bytes() const { return heap_ != nullptr ? used_bytes_ : held_bytes_; }

size_t Pool::span_bytes(uint32_t span) const {
  return has_runs(span) ? kSpanBytes : sheets_.sheet_bytes(span);
}

size_t Pool::span_used_bytes(uint32_t span) const {
  ASSERT_OP(span, <, span_limit_);
  if (has_sheets_ && !has_runs(span)) return sheets_.sheet_used_bytes(span);
  const Span* info = infos_[span];
  size_t bytes = 0;
  for (uint32_t frame = 0; info != nullptr && frame < kFramesPerSpan; frame++) {
    const Run& run = info->runs[frame];
    if (run.size_class == kFrameFree || run.first_frame != frame) continue;
    bytes += run.allocated * kSizeClass[run.size_class].bytes();
  }
  return bytes;
}

bool Pool::take_run(uint32_t size_class, uint32_t wanted) {
  const SizeClass& shape = kSizeClass[size_class];
  uint32_t span = kNone;
  for (uint32_t order = shape.order; order <= 4 && span == kNone; order++) span = roomy_[order];
  if (span == kNone) {
    span = take_span();
    if (span == kNone) return false;
  }
  Span& info = *infos_[span];
  const uint32_t first = choose_frame(info.free_frames, shape.order);
  unlist_span(span);
  info.free_frames = static_cast<uint16_t>(info.free_frames & ~frame_bits(first, shape.frames()));
  list_span(span);
  for (size_t i = 0; i < shape.frames(); i++) {
    info.runs[first + i].size_class = static_cast<uint8_t>(size_class);
    info.runs[first + i].first_frame = static_cast<uint8_t>(first);
  }
  Run& run = info.runs[first];
  run.free_list = kNoBlock;
  run.fresh = static_cast<uint16_t>(first * kFrameGranules);
  run.allocated = 0;
  info.begun_for[first] = static_cast<uint8_t>(wanted);
  granules_for_[wanted] += shape.frames() * kFrameGranules;
  list_run(span * kFramesPerSpan + first);
  return true;
}

void Pool::drop_run(uint32_t number) {
  unlist_run(number);
  const uint32_t span = number / kFramesPerSpan;
  const uint32_t first = number % kFramesPerSpan;
  Span& info = *infos_[span];
  const size_t frames = kSizeClass[info.runs[first].size_class].frames();
  for (size_t i = 0; i < frames; i++) info.runs[first + i].size_class = kFrameFree;
  granules_for_[info.begun_for[first]] -= frames * kFrameGranules;
  unlist_span(span);
  info.free_frames = static_cast<uint16_t>(info.free_frames | frame_bits(first, frames));
  list_span(span);
  if (info.free_frames == kAllFrames) {
    unlist_span(span);
    drop_span(span);
  }
}

void Pool::list_run(uint32_t number) {
  Run& run = run_at(number);
  uint32_t& head = partial_[run.size_class];
  run.previous = kNone;
  run.next = head;
  if (head != kNone) run_at(head).previous = number;
  head = number;
}

void Pool::unlist_run(uint32_t number) {
  const Run& run = run_at(number);
  if (run.next != kNone) run_at(run.next).previous = run.previous;
  if (run.previous != kNone) {
    run_at(run.previous).next = run.next;
  } else {
    ASSERT_EQ(partial_[run.size_class], number);
    partial_[run.size_class] = run.next;
  }
}

uint32_t Pool::take_span() {
  auto* info = static_cast<Span*>(allocate_aligned(alignof(Span), sizeof(Span)));
  if (info == nullptr) return kNone;
  char* const memory = pages_.allocate(1);
  const uint32_t span = memory != nullptr ? take_index() : kNone;
  if (span == kNone) {
    if (memory != nullptr) pages_.release(memory, 1);
    free(info);
    return kNone;
  }
  poison(memory, kSpanBytes);
  for (Run& run : info->runs) run.size_class = kFrameFree;
  info->free_frames = kAllFrames;
  info->retired = false;
  spans_[span] = reinterpret_cast<uint64_t>(memory);
  infos_[span] = info;
  held_bytes_ += kSpanBytes;
  metadata_bytes_ += sizeof(Span);
  list_span(span);
  return span;
}

// The caller has unlisted it, or is the destructor.
void Pool::drop_span(uint32_t span) {
  pages_.release(reinterpret_cast<char*>(spans_[span]), 1);
  free(infos_[span]);
  drop_index(span);
  held_bytes_ -= kSpanBytes;
  metadata_bytes_ -= sizeof(Span);
}

void Pool::list_span(uint32_t span) {
  Span& info = *infos_[span];
  info.order = info.retired ? kNoRoom : longest_order(info.free_frames);
  if (info.order == kNoRoom) return;
  uint32_t& head = roomy_[info.order];
  info.previous = kNone;
  info.next = head;
  if (head != kNone) infos_[head]->previous = span;
  head = span;
}

void Pool::unlist_span(uint32_t span) {
  const Span& info = *infos_[span];
  if (info.order == kNoRoom) return;
  if (info.next != kNone) infos_[info.next]->previous = info.previous;
  if (info.previous != kNone) {
    infos_[info.previous]->next = info.next;
  } else {
    ASSERT_EQ(roomy_[info.order], span);
    roomy_[info.order] = info.next;
  }
}

// -- sheets

// With a `leniency` of 2, half as much will do.
bool Pool::earns_runs(uint32_t size_class, size_t leniency) const {
  const size_t run_bytes = kSizeClass[size_class].frames() * kFrameBytes;
  const size_t needed = std::min(kRunsEarnedFrom * run_bytes, kBytesOfCommonSize);
  return granules_for_[size_class] * kGranule * leniency >= needed &&
         (pages_.shards() <= kShardsWithSpareSpan || used_bytes_ * leniency >= kPoolBytesForRuns);
}

// Half of the newest sheet is unused, and half a block at the end of every sheet. The sum is least
// if a sheet has the geometric mean of one block and all blocks. Small blocks count as 256 bytes,
// since each sheet also takes an index.
size_t Pool::next_sheet_bytes() const {
  const size_t used = sheets_.used_bytes();
  const size_t block = std::max<size_t>(used / (sheets_.blocks() + 1), 256);
  size_t bytes = kSheetBytesMin;
  while (bytes < kSheetBytesMax && bytes * bytes < used * block) bytes *= 2;
  return bytes;
}

// No run of the class has room. A hole in a sheet is better than a new run.
Handle Pool::allocate_with_sheets(uint32_t size_class) {
  const SizeClass& shape = kSizeClass[size_class];
  Handle handle = sheets_.allocate(shape.bytes());
  if (handle == kNoHandle) [[unlikely]] {
    if (earns_runs(size_class, 1)) return allocate_in(size_class, size_class);
    if (!take_sheet(shape.bytes())) return kNoHandle;
    handle = sheets_.allocate(shape.bytes());
    ASSERT(handle != kNoHandle);
  }
  granules_for_[size_class] += shape.granules;
  used_bytes_ += shape.bytes();
  return handle;
}

// The block is in no run.
[[gnu::noinline]] void Pool::release_elsewhere(Handle handle) {
  const uint32_t sheet = span_of(handle);
  ASSERT(!has_runs(sheet));  // else its frame is free: it was released before
  if (!has_sheets_) return release_to_heap(handle);
  const size_t bytes = sheets_.release(handle);
  granules_for_[size_class_of(bytes)] -= bytes / kGranule;
  used_bytes_ -= bytes;
  if (sheets_.sheet_used_bytes(sheet) > 0) return;
  sheets_.set_open(sheet, false);
  drop_sheet(sheet);
}

bool Pool::take_sheet(size_t block_bytes) {
  const size_t bytes = std::max(next_sheet_bytes(), std::bit_ceil(2 * block_bytes));
  const uint32_t sheet = take_index();
  if (sheet == kNone) return false;
  char* const memory = pages_.sheets(bytes).allocate();
  if (memory == nullptr) {
    drop_index(sheet);
    return false;
  }
  spans_[sheet] = reinterpret_cast<uint64_t>(memory);
  infos_[sheet] = &no_runs_;
  held_bytes_ += bytes;
  sheets_.add_sheet(sheet, bytes);
  return true;
}

// The caller has closed it, or is the destructor.
void Pool::drop_sheet(uint32_t sheet) {
  const size_t bytes = sheets_.sheet_bytes(sheet);
  pages_.sheets(bytes).release(at(sheet << 12));
  held_bytes_ -= bytes;
  drop_index(sheet);
}

// -- defragmentation

bool Pool::is_oversized(uint32_t span) const {
  if (!has_sheets_) return false;
  if (span >= 2 * indexes_taken_ + kSpanCapacityMin) return true;  // it keeps the tables large
  if (!has_runs(span)) return sheets_.sheet_bytes(span) > 2 * next_sheet_bytes();
  return std::ranges::any_of(infos_[span]->runs, [this](const Run& run) {
    return run.size_class != kFrameFree && !earns_runs(run.size_class % kSizeClasses, 2);
  });
}

// A full span has 97 % in blocks. The rest is lost to runs that are not full, or to headers.
size_t Pool::surplus_bytes() const {
  const size_t unit = has_sheets_ ? kSheetBytesMin : kSpanBytes;
  const size_t needed = (used_bytes_ / 97 * 100 / unit + 1) * unit;
  return held_bytes_ - std::min(held_bytes_, needed);
}

// The newest sheet, the headers, and the holes that best fit leaves.
size_t Pool::slack_bytes() const {
  return has_sheets_ ? next_sheet_bytes() + sheets_.used_bytes() / 24 : 0;
}

// Moves all runs of the span to other numbers of their classes, and so to other lists.
void Pool::change_runs(uint32_t span, int classes) {
  Span& info = *infos_[span];
  for (uint32_t frame = 0; frame < kFramesPerSpan; frame++) {
    Run& run = info.runs[frame];
    if (run.size_class == kFrameFree || run.first_frame != frame) continue;
    const SizeClass& shape = kSizeClass[run.size_class];
    const uint32_t number = span * kFramesPerSpan + frame;
    const bool listed = run.allocated < shape.blocks;
    if (listed) unlist_run(number);
    const auto size_class = static_cast<uint8_t>(run.size_class + classes);
    for (size_t i = 0; i < shape.frames(); i++) info.runs[frame + i].size_class = size_class;
    if (listed) list_run(number);
  }
}

void Pool::retire(uint32_t span) {
  ASSERT(can_defrag() && infos_[span] != nullptr && !is_retired(span << 12));
  marks_[span / 64].retired |= uint64_t{1} << span % 64;
  if (!has_runs(span)) return sheets_.set_open(span, false);
  unlist_span(span);
  infos_[span]->retired = true;
  list_span(span);
  change_runs(span, kSizeClasses);
}

bool Pool::reopen(uint32_t span) {
  if (span >= span_limit_ || !is_retired(span << 12)) return false;
  marks_[span / 64].retired &= ~(uint64_t{1} << span % 64);
  if (!has_runs(span)) {
    sheets_.set_open(span, true);
    return true;
  }
  infos_[span]->retired = false;
  list_span(span);
  change_runs(span, -static_cast<int>(kSizeClasses));
  return true;
}

Handle Pool::move(Handle handle) {
  const uint32_t size_class =
      has_sheets_ ? size_class_of(block_bytes_of(handle)) : class_of(handle) % kSizeClasses;
  const Handle to =
      has_sheets_ ? allocate(kSizeClass[size_class].bytes()) : allocate_in(size_class, size_class);
  if (to == kNoHandle) return kNoHandle;
  memcpy(at(to), at(handle), kSizeClass[size_class].bytes());
  release(handle);
  return to;
}

void Pool::add_usage(std::span<ClassUsage, kSizeClasses> classes) const {
  for (uint32_t span = 0; heap_ == nullptr && span < span_limit_; span++) {
    if (!has_runs(span)) {
      sheets_.visit_blocks(span, [&](size_t bytes) {
        classes[size_class_of(bytes)].blocks++;
        classes[size_class_of(bytes)].run_bytes += bytes;
      });
    }
    for (uint32_t frame = 0; infos_[span] != nullptr && frame < kFramesPerSpan; frame++) {
      const Run& run = infos_[span]->runs[frame];
      if (run.size_class == kFrameFree || run.first_frame != frame) continue;
      ClassUsage& usage = classes[run.size_class % kSizeClasses];
      usage.blocks += run.allocated;
      usage.run_bytes += kSizeClass[run.size_class].frames() * kFrameBytes;
    }
  }
}

// -- blocks of malloc

Handle Pool::allocate_from_heap(uint32_t size_class) {
  char* const block = static_cast<char*>(malloc(kSizeClass[size_class].bytes()));
  if (block == nullptr) return kNoHandle;
  const auto address = reinterpret_cast<uint64_t>(block);
  const uint64_t region = address & ~uint64_t{kSpanBytes - 1};
  const auto [known, is_new] = heap_->index_of.try_emplace(region, kNone);
  if (is_new) {
    const uint32_t index = take_index();
    if (index == kNone) {
      heap_->index_of.erase(known);
      free(block);
      return kNoHandle;
    }
    known->second = index;
    spans_[index] = region;
    infos_[index] = &no_runs_;
    metadata_bytes_ += kRegionMetadataBytes;
    if (heap_->blocks.size() < span_limit_) heap_->blocks.resize(span_capacity_);
  }
  heap_->blocks[known->second]++;
  used_bytes_ += malloc_usable_size(block);
  return known->second << 12 | static_cast<Handle>((address - region) / kGranule);
}

void Pool::release_to_heap(Handle handle) {
  const uint32_t index = span_of(handle);
  char* const block = at(handle);
  used_bytes_ -= malloc_usable_size(block);
  free(block);
  ASSERT(heap_->blocks[index] != 0);
  if (--heap_->blocks[index] > 0) return;
  heap_->index_of.erase(spans_[index]);
  metadata_bytes_ -= kRegionMetadataBytes;
  drop_index(index);
}

}  // namespace cobnut
