// The blocks that a Pool keeps in sheets (sheets.h): all sizes side by side, placed by best fit.
//
//   chunk   a block or a hole. Chunks cover a sheet after its header, and no two holes are adjacent
//   header  two bits for each granule: whether a chunk begins there, and whether a hole begins or
//           ends there. So a block needs no header of its own
//
// Holes are listed by size, and a bitmap finds the list, as in fit_heap.h. A sheet has an index in
// the pool's table of spans, so its blocks have handles like all others.
//
// Cost: O(1), and 1/64 of each sheet. Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "memory/size_classes.h"

namespace cobnut {

class SheetHeap {
 public:
  // `spans` is the pool's table of addresses.
  explicit SheetHeap(uint64_t* const& spans);

  // kNoHandle: no hole fits. REQUIRES: `bytes` is the size of a class.
  Handle allocate(size_t bytes);
  void prefetch_hole(size_t bytes) const;  // allocate() will probably take that hole.
  size_t release(Handle block);            // returns its bytes
  size_t block_bytes_of(Handle block) const;
  size_t used_bytes() const { return used_bytes_; }
  size_t blocks() const { return blocks_; }

  void add_sheet(uint32_t sheet, size_t bytes);
  // A closed sheet gets no new blocks. The pool may drop it once it is empty.
  void set_open(uint32_t sheet, bool open);
  size_t sheet_bytes(uint32_t sheet) const;
  size_t sheet_used_bytes(uint32_t sheet) const;
  void visit_blocks(uint32_t sheet, const std::function<void(size_t bytes)>& visit) const;

 private:
  struct Header;
  struct Hole;
  static constexpr uint32_t kLists = 64;

  static uint32_t list_of(uint32_t granules);
  Header& header_of(uint32_t sheet) const;
  Hole& hole_at(Handle handle) const;
  Handle find_hole(uint32_t granules) const;
  void add_hole(Handle hole, uint32_t granules);
  uint32_t remove_hole(Handle hole);
  void list(Handle hole);
  void unlist(Handle hole);

  uint64_t* const& spans_;
  uint64_t has_holes_ = 0;  // a bit for each list
  size_t used_bytes_ = 0;
  size_t blocks_ = 0;
  Handle holes_[kLists];  // the latest first
};

}  // namespace cobnut
