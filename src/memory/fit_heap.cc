#include "memory/fit_heap.h"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <new>

#include "base/assert.h"
#include "memory/process_memory.h"
#include "memory/spare_mappings.h"

namespace cobnut {

// It begins 8 bytes before a multiple of 16.
struct FitHeap::Chunk {
  static constexpr size_t kHeaderBytes = 8;

  uint32_t bytes;
  uint32_t bytes_before : 31;  // 0: it is the first of its region
  uint32_t is_hole : 1;

  // A hole that can take a block is in a list. Its links stand where the block would.
  struct Links {
    Chunk *previous, *next;
  };
  bool is_listed() const { return bytes >= kBlockBytesMin; }
  Links& links() { return *reinterpret_cast<Links*>(block()); }

  static Chunk* at(uintptr_t address) { return reinterpret_cast<Chunk*>(address); }
  static Chunk* of(const char* block) {
    return at(reinterpret_cast<uintptr_t>(block) - kHeaderBytes);
  }
  uintptr_t address() const { return reinterpret_cast<uintptr_t>(this); }
  size_t offset() const { return address() % kRegionBytes; }
  Region& region() const { return *reinterpret_cast<Region*>(address() - offset()); }
  char* block() { return reinterpret_cast<char*>(address() + kHeaderBytes); }
  bool is_last() const { return offset() + bytes + kHeaderBytes == kRegionBytes; }

  Chunk* hole_before() const {
    Chunk* const before = at(address() - bytes_before);
    return bytes_before != 0 && before->is_hole ? before : nullptr;
  }
  Chunk* hole_after() const {
    Chunk* const after = at(address() + bytes);
    return !is_last() && after->is_hole ? after : nullptr;
  }
  void set_bytes(size_t new_bytes) {
    bytes = static_cast<uint32_t>(new_bytes);
    if (!is_last()) at(address() + bytes)->bytes_before = bytes;
  }
  // Returns the rest as a chunk of its own, which is no hole yet.
  Chunk* split(size_t kept) {
    auto* const rest = new (at(address() + kept)) Chunk{};
    rest->set_bytes(bytes - kept);
    set_bytes(kept);
    return rest;
  }
};

// It stands at the start of its addresses.
struct alignas(16) FitHeap::Region {
  static constexpr size_t kWords = kRegionBytes / 4096 / 64;  // no system has smaller pages

  FitHeap* heap;
  size_t dirty_pages = 0;
  uint64_t dirty[kWords] = {};    // a bit for each page
  uint64_t decayed[kWords] = {};  // the dirty pages that the last purge() has already seen

  char* memory() { return reinterpret_cast<char*>(this); }
  Chunk* first() { return Chunk::of(memory() + sizeof(Region) + 2 * Chunk::kHeaderBytes); }
  bool is_empty() { return first()->is_hole && first()->is_last(); }
};

FitHeap::FitHeap() : page_bits_(std::countr_zero(system_page_bytes())) {
  static_assert(sizeof(Chunk) == Chunk::kHeaderBytes);
  static_assert(kBlockBytesMin << kDoublings == kRegionBytes);
}

FitHeap::~FitHeap() {
  for (Region* region : regions_) unmap(region->memory(), kRegionBytes);
}

FitHeap& FitHeap::of(const char* block) { return *Chunk::of(block)->region().heap; }

char* FitHeap::allocate(size_t bytes) {
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  return allocate_chunk(held_bytes(bytes));
}

char* FitHeap::try_allocate(size_t bytes) {
  if (!mutex_.try_lock()) return nullptr;
  char* const block = allocate_chunk(held_bytes(bytes));
  mutex_.unlock();
  return block;
}

void FitHeap::release(char* block) {
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  release_chunk(Chunk::of(block));
}

bool FitHeap::resize(char* block, size_t bytes) {
  const size_t wanted = held_bytes(bytes);
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  Chunk* const chunk = Chunk::of(block);
  if (wanted < chunk->bytes) release_chunk(chunk->split(wanted));
  if (wanted == chunk->bytes) return true;
  Chunk* const hole = chunk->hole_after();
  if (hole == nullptr || chunk->bytes + hole->bytes < wanted) return false;
  grow_into(chunk, hole, wanted);
  return true;
}

bool FitHeap::should_move(const char* block) const {
  constexpr size_t kPagesMax = 32;  // a move frees at most two pages, so a longer copy does not pay
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  const Chunk* const chunk = Chunk::of(block);
  if (chunk->bytes > kPagesMax << page_bits_) return false;
  const Chunk *before = chunk->hole_before(), *after = chunk->hole_after();
  const Chunk* const beside = before != nullptr ? before : after;
  const Chunk* const target = beside != nullptr ? find_hole(chunk->bytes) : nullptr;
  if (target == nullptr || target == after) return false;
  if (before != nullptr && after != nullptr) return true;
  return target != before && target->bytes < beside->bytes + chunk->bytes;
}

FitHeap::Usage FitHeap::usage() const {
  const MutexLock lock(mutex_);
  const size_t mapped = regions_.size() * kRegionBytes;
  return {.allocated = allocated_bytes_,
          .active = mapped - (free_pages_ << page_bits_),
          .dirty = dirty_pages_ << page_bits_,
          .mapped = mapped};
}

// Other threads get the mutex between two words. If one of them removes a region meanwhile, this
// call may miss some pages.
void FitHeap::purge(Pages pages) {
  for (size_t index = usage().mapped / kRegionBytes; index-- > 0;) {
    for (size_t word = 0; word < Region::kWords; word++) {
      const MutexLock lock(mutex_);
      if (index >= regions_.size()) break;
      Region& region = *regions_[index];
      purge_word(region, word, pages);
      if (region.dirty_pages > 0) continue;
      if (region.is_empty()) remove_region(index);
      break;
    }
  }
}

// -- chunks

char* FitHeap::allocate_chunk(size_t bytes) {
  ASSERT(bytes >= kBlockBytesMin && bytes <= held_bytes(kBlockBytesMax));
  Chunk* hole = find_hole(bytes);
  if (hole == nullptr) hole = add_region();
  if (hole == nullptr) return nullptr;
  grow_into(hole, hole, bytes);
  return hole->block();
}

// Gives `chunk` so many bytes. It is the hole itself, or stands just before it.
void FitHeap::grow_into(Chunk* chunk, Chunk* hole, size_t bytes) {
  const size_t had = hole->address() - chunk->address();
  PageRange taken = free_pages_of(*hole);
  remove_hole(hole);
  chunk->set_bytes(had + hole->bytes);
  if (chunk->bytes > bytes) {
    Chunk* const rest = chunk->split(bytes);
    add_hole(rest);
    taken.end = std::min(taken.end, free_pages_of(*rest).begin);
  }
  set_dirty(chunk->region(), taken, false);
  allocated_bytes_ += bytes - had;
}

void FitHeap::release_chunk(Chunk* chunk) {
  ASSERT(!chunk->is_hole);
  allocated_bytes_ -= chunk->bytes;
  PageRange freed{0, SIZE_MAX};  // without the pages that were free already
  if (Chunk* const after = chunk->hole_after()) {
    freed.end = free_pages_of(*after).begin;
    remove_hole(after);
    chunk->set_bytes(chunk->bytes + after->bytes);
  }
  if (Chunk* const before = chunk->hole_before()) {
    freed.begin = free_pages_of(*before).end;
    remove_hole(before);
    before->set_bytes(before->bytes + chunk->bytes);
    chunk->is_hole = true;  // so that a second release fails
    chunk = before;
  }
  add_hole(chunk);
  const PageRange all = free_pages_of(*chunk);
  set_dirty(chunk->region(), {std::max(all.begin, freed.begin), std::min(all.end, freed.end)},
            true);
}

// -- holes

size_t FitHeap::list_of(size_t chunk_bytes) {
  const size_t doubling = std::bit_width(chunk_bytes / kBlockBytesMin) - 1;
  const size_t step = (chunk_bytes >> doubling) / (kBlockBytesMin / kListsPerDoubling);
  return doubling * kListsPerDoubling + step % kListsPerDoubling;
}

// Some holes in the list of this size are too small. Every hole of a later list fits.
FitHeap::Chunk* FitHeap::find_hole(size_t bytes) const {
  constexpr int kLooksMax = 4;
  const size_t list = list_of(bytes);
  Chunk* hole = holes_[list];
  for (int looks = 0; hole != nullptr && looks < kLooksMax; looks++, hole = hole->links().next) {
    if (hole->bytes >= bytes) return hole;
  }
  uint64_t later = ~uint64_t{1} << list % kListsPerDoubling;
  for (size_t doubling = list / kListsPerDoubling; doubling < kDoublings; doubling++) {
    if (const uint64_t lists = has_holes_[doubling] & later)
      return holes_[doubling * kListsPerDoubling + std::countr_zero(lists)];
    later = UINT64_MAX;
  }
  return nullptr;
}

void FitHeap::add_hole(Chunk* hole) {
  hole->is_hole = true;
  if (!hole->is_listed()) return;
  const PageRange pages = free_pages_of(*hole);
  free_pages_ += pages.end - pages.begin;
  const size_t list = list_of(hole->bytes);
  hole->links() = {nullptr, holes_[list]};
  if (holes_[list] != nullptr) holes_[list]->links().previous = hole;
  holes_[list] = hole;
  has_holes_[list / kListsPerDoubling] |= uint64_t{1} << list % kListsPerDoubling;
}

void FitHeap::remove_hole(Chunk* hole) {
  hole->is_hole = false;
  if (!hole->is_listed()) return;
  const PageRange pages = free_pages_of(*hole);
  free_pages_ -= pages.end - pages.begin;
  const size_t list = list_of(hole->bytes);
  const auto [previous, next] = hole->links();
  Chunk*& link = previous != nullptr ? previous->links().next : holes_[list];
  ASSERT(link == hole);  // else somebody has written to a released block
  link = next;
  if (next != nullptr) next->links().previous = previous;
  if (holes_[list] == nullptr)
    has_holes_[list / kListsPerDoubling] &= ~(uint64_t{1} << list % kListsPerDoubling);
}

// -- pages and regions

FitHeap::PageRange FitHeap::free_pages_of(const Chunk& hole) const {
  const size_t last_kept = hole.offset() + sizeof(Chunk) + sizeof(Chunk::Links) - 1;
  const size_t begin = (last_kept >> page_bits_) + 1;
  const size_t end = hole.is_last() ? kRegionBytes : hole.offset() + hole.bytes;
  return {begin, std::max(begin, end >> page_bits_)};
}

void FitHeap::set_dirty(Region& region, PageRange pages, bool is_dirty) {
  for (size_t page = pages.begin; page < pages.end;) {
    const size_t word = page / 64, count = std::min(64 - page % 64, pages.end - page);
    const uint64_t bits = UINT64_MAX >> (64 - count) << page % 64;
    const uint64_t before = region.dirty[word];
    region.dirty[word] = is_dirty ? before | bits : before & ~bits;
    region.decayed[word] &= ~bits;
    const int added = std::popcount(region.dirty[word]) - std::popcount(before);
    region.dirty_pages += added;
    dirty_pages_ += added;
    page += count;
  }
}

void FitHeap::purge_word(Region& region, size_t word, Pages pages) {
  const uint64_t& due = pages == Pages::kAllDirty ? region.dirty[word] : region.decayed[word];
  while (due != 0) {
    const size_t page = word * 64 + std::countr_zero(due);
    const size_t count = std::countr_one(due >> page % 64);
    madvise(region.memory() + (page << page_bits_), count << page_bits_, MADV_DONTNEED);
    set_dirty(region, {page, page + count}, false);
  }
  region.decayed[word] = region.dirty[word];
}

// Returns its only hole. nullptr: no memory.
FitHeap::Chunk* FitHeap::add_region() {
  mutex_.unlock();
  char* const memory = map_aligned(kRegionBytes);
  mutex_.lock();
  if (memory == nullptr) return nullptr;
  regions_.push_back(new (memory) Region{this});
  auto* const hole = new (regions_.back()->first()) Chunk{};
  hole->set_bytes(kRegionBytes - Chunk::kHeaderBytes - hole->offset());
  add_hole(hole);
  return hole;
}

void FitHeap::remove_region(size_t index) {
  Region* const region = regions_[index];
  remove_hole(region->first());
  regions_[index] = regions_.back();
  regions_.pop_back();
  mutex_.unlock();
  unmap(region->memory(), kRegionBytes);
  mutex_.lock();
}

}  // namespace cobnut
