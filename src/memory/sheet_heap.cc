#include "memory/sheet_heap.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <type_traits>

#include "base/assert.h"
#include "base/poison.h"
#include "base/prefetch.h"

namespace cobnut {

struct alignas(kGranule) SheetHeap::Header {
  // The bitmaps for 64 granules. An array of Bits follows the header, and each takes one granule.
  struct Bits {
    uint64_t starts, hole_edges;
  };

  uint32_t granules;  // size of the sheet in granules
  uint32_t used;      // granules that belong to blocks
  bool is_open;

  static uint64_t bit(uint32_t granule) { return uint64_t{1} << granule % 64; }
  Bits& bits(uint32_t granule) { return reinterpret_cast<Bits*>(this + 1)[granule / 64]; }
  // It begins a cache line. So blocks of one size reach no more lines than they would in a run.
  uint32_t first_chunk() const { return (granules / 64 | 3) + 1; }
  bool is_hole_edge(uint32_t granule) { return (bits(granule).hole_edges & bit(granule)) != 0; }
  void flip_start(uint32_t granule) { bits(granule).starts ^= bit(granule); }
  void flip_hole_edges(uint32_t first, uint32_t last) {
    bits(first).hole_edges ^= bit(first);
    if (last != first) bits(last).hole_edges ^= bit(last);
  }
  uint32_t end_of(uint32_t chunk) {
    for (uint32_t from = chunk + 1; from < granules; from = (from | 63) + 1) {
      if (const uint64_t later = bits(from).starts >> from % 64)
        return from + std::countr_zero(later);
    }
    return granules;
  }
};

// The first granule of a hole. The last one has `granules` too.
struct SheetHeap::Hole {
  // Holes are poisoned, and stay so while their fields are used.
  class [[gnu::may_alias]] Field {
   public:
    [[gnu::no_sanitize_address]] uint32_t get() const { return value_; }
    [[gnu::no_sanitize_address]] void set(uint32_t value) { value_ = value; }

   private:
    // Without volatile, an optimiser may move the load into the caller, where it is checked.
    std::conditional_t<kHasAddressSanitizer, volatile uint32_t, uint32_t> value_;
  };
  Field granules, previous, next;
};

SheetHeap::SheetHeap(uint64_t* const& spans) : spans_(spans) {
  static_assert(sizeof(Header) == kGranule && sizeof(Header::Bits) == kGranule);
  std::ranges::fill(holes_, kNoHandle);
}

SheetHeap::Header& SheetHeap::header_of(uint32_t sheet) const {
  return *reinterpret_cast<Header*>(spans_[sheet]);
}

SheetHeap::Hole& SheetHeap::hole_at(Handle handle) const {
  return *reinterpret_cast<Hole*>(spans_[handle >> 12] + (handle & 4095) * kGranule);
}

Handle SheetHeap::allocate(size_t bytes) {
  const auto granules = static_cast<uint32_t>(bytes / kGranule);
  const Handle block = find_hole(granules);
  if (block == kNoHandle) return kNoHandle;
  const uint32_t rest = remove_hole(block) - granules;
  if (rest > 0) add_hole(block + granules, rest);
  Header& header = header_of(block >> 12);
  header.flip_start(block & 4095);
  header.used += granules;
  used_bytes_ += bytes;
  blocks_++;
  unpoison(&hole_at(block), bytes);
  return block;
}

void SheetHeap::prefetch_hole(size_t bytes) const {
  const uint64_t lists = has_holes_ & UINT64_MAX
                                          << list_of(static_cast<uint32_t>(bytes / kGranule));
  if (lists == 0) return;
  const Handle hole = holes_[std::countr_zero(lists)];
  prefetch_for_writing(&hole_at(hole));
  prefetch_for_writing(&header_of(hole >> 12));
}

size_t SheetHeap::release(Handle block) {
  Header& header = header_of(block >> 12);
  const uint32_t begin = block & 4095, end = header.end_of(begin);
  const Header::Bits& bits = header.bits(begin);
  ASSERT((bits.starts & ~bits.hole_edges & Header::bit(begin)) != 0);  // else released twice
  uint32_t granules = end - begin;
  const size_t bytes = granules * kGranule;
  poison(&hole_at(block), bytes);
  header.flip_start(begin);
  header.used -= granules;
  used_bytes_ -= bytes;
  blocks_--;
  Handle hole = block;
  if (end < header.granules && header.is_hole_edge(end)) granules += remove_hole(block + granules);
  if (header.is_hole_edge(begin - 1)) {
    hole -= hole_at(block - 1).granules.get();
    granules += remove_hole(hole);
  }
  add_hole(hole, granules);
  return bytes;
}

size_t SheetHeap::block_bytes_of(Handle block) const {
  return (header_of(block >> 12).end_of(block & 4095) - (block & 4095)) * kGranule;
}

// -- sheets

void SheetHeap::add_sheet(uint32_t sheet, size_t bytes) {
  Header& header = header_of(sheet);
  header = {.granules = static_cast<uint32_t>(bytes / kGranule), .used = 0, .is_open = true};
  const uint32_t first = header.first_chunk();
  memset(&header.bits(0), 0, (first - 1) * kGranule);
  poison(&hole_at(sheet << 12 | first), bytes - first * kGranule);
  add_hole(sheet << 12 | first, header.granules - first);
}

void SheetHeap::set_open(uint32_t sheet, bool open) {
  Header& header = header_of(sheet);
  if (header.is_open == open) return;
  header.is_open = open;
  for (uint32_t at = header.first_chunk(); at < header.granules; at = header.end_of(at)) {
    if (header.is_hole_edge(at)) open ? list(sheet << 12 | at) : unlist(sheet << 12 | at);
  }
}

size_t SheetHeap::sheet_bytes(uint32_t sheet) const { return header_of(sheet).granules * kGranule; }

size_t SheetHeap::sheet_used_bytes(uint32_t sheet) const {
  return header_of(sheet).used * kGranule;
}

void SheetHeap::visit_blocks(uint32_t sheet, const std::function<void(size_t)>& visit) const {
  Header& header = header_of(sheet);
  for (uint32_t at = header.first_chunk(); at < header.granules; at = header.end_of(at)) {
    if (!header.is_hole_edge(at)) visit(block_bytes_of(sheet << 12 | at));
  }
}

// -- holes

// Steps of 16 bytes up to 512, of 64 up to 2 KiB, and of 256 up to the largest block.
uint32_t SheetHeap::list_of(uint32_t granules) {
  if (granules < 32) return granules - 1;
  if (granules < 128) return 31 + (granules - 32) / 4;
  return std::min(55 + (granules - 128) / 16, kLists - 1);
}

// Some holes in the list of this size are too small. Every hole of a later list fits.
inline Handle SheetHeap::find_hole(uint32_t granules) const {
  constexpr int kLooksMax = 3;
  const uint32_t number = list_of(granules);
  Handle hole = (has_holes_ >> number & 1) != 0 ? holes_[number] : kNoHandle;
  for (int looks = 0; hole != kNoHandle && looks < kLooksMax; looks++) {
    if (hole_at(hole).granules.get() >= granules) return hole;
    hole = hole_at(hole).next.get();
  }
  const uint64_t later = has_holes_ & ~uint64_t{1} << number;
  return later != 0 ? holes_[std::countr_zero(later)] : kNoHandle;
}

inline void SheetHeap::add_hole(Handle hole, uint32_t granules) {
  Header& header = header_of(hole >> 12);
  const Handle last = hole + granules - 1;
  header.flip_start(hole & 4095);
  header.flip_hole_edges(hole & 4095, last & 4095);
  hole_at(hole).granules.set(granules);
  // Only the chunk after the hole reads this, and the end of a new sheet stays untouched.
  if ((last & 4095) + 1 < header.granules) hole_at(last).granules.set(granules);
  if (header.is_open) list(hole);
}

// Returns its granules, which belong to no chunk now.
inline uint32_t SheetHeap::remove_hole(Handle hole) {
  Header& header = header_of(hole >> 12);
  const uint32_t granules = hole_at(hole).granules.get(), last = (hole & 4095) + granules - 1;
  // A write into a block after its release is found here.
  ASSERT(last < header.granules && header.is_hole_edge(last));
  header.flip_start(hole & 4095);
  header.flip_hole_edges(hole & 4095, last);
  if (header.is_open) unlist(hole);
  return granules;
}

inline void SheetHeap::list(Handle hole) {
  Hole& fields = hole_at(hole);
  const uint32_t number = list_of(fields.granules.get());
  const Handle next = holes_[number];
  fields.next.set(next);
  if (next != kNoHandle) hole_at(next).previous.set(hole);
  holes_[number] = hole;
  has_holes_ |= uint64_t{1} << number;
}

// The first hole of a list has no valid `previous`, so taking it touches no other hole.
inline void SheetHeap::unlist(Handle hole) {
  const Hole& fields = hole_at(hole);
  const uint32_t number = list_of(fields.granules.get());
  const Handle next = fields.next.get();
  if (holes_[number] == hole) {
    holes_[number] = next;
    if (next == kNoHandle) has_holes_ &= ~(uint64_t{1} << number);
    return;
  }
  const Handle previous = fields.previous.get();
  hole_at(previous).next.set(next);
  if (next != kNoHandle) hole_at(next).previous.set(previous);
}

}  // namespace cobnut
