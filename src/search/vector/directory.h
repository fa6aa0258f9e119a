// Maps the serials of documents to the slots of their vectors, in the order of the serials.
//
// One thread at a time changes it. Readers keep a list of pages, and need no lock. They see all
// entries that were there when they took it and were not removed since, and maybe others.
// Cost: 12 bytes an entry, and up to a third more after removals. A lookup is a binary search.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "search/vector/records.h"

namespace cobnut::search::ann {

// Entries by rising serial. A removed entry keeps its place, with kNoSlot.
class SerialPage {
 public:
  explicit SerialPage(size_t capacity) : serials_(capacity), slots_(capacity) {}

  // Any thread.
  size_t size() const { return size_.load(std::memory_order_acquire); }
  uint64_t serial(size_t at) const { return serials_[at]; }
  Slot slot(size_t at) const { return slots_[at].load(std::memory_order_relaxed); }
  size_t lower_bound(uint64_t serial, size_t from = 0) const;

  // The writer.
  void append(uint64_t serial, Slot slot);  // REQUIRES: !is_full()
  void append_all(const SerialPage& other);
  Slot remove(uint64_t serial);  // kNoSlot: it was not there
  size_t live() const { return live_; }
  bool is_full() const { return size() == serials_.size(); }
  bool is_sparse() const { return 4 * live_ < 3 * size(); }
  size_t bytes() const {
    return sizeof(*this) + serials_.size() * (sizeof(uint64_t) + sizeof(Slot));
  }

 private:
  std::vector<uint64_t> serials_;
  std::vector<std::atomic<Slot>> slots_;
  std::atomic<size_t> size_{0};
  size_t live_ = 0;
};

using SerialPages = std::vector<std::shared_ptr<SerialPage>>;  // none of them is empty

// Goes through the entries by rising serial.
class DirectoryCursor {
 public:
  DirectoryCursor(const SerialPages& pages, uint64_t from) : pages_(pages) { jump(from); }

  bool at_end() const { return slot_ == kNoSlot; }
  uint64_t serial() const { return serial_; }
  Slot slot() const { return slot_; }

  void next() {
    at_++;
    settle();
  }
  bool seek(uint64_t serial);  // goes on to the first entry from there; true: it has this serial

 private:
  void jump(uint64_t serial);
  void settle();

  const SerialPages& pages_;
  size_t page_ = 0, at_ = 0;
  uint64_t serial_ = 0;
  Slot slot_ = kNoSlot;
};

class Directory {
 public:
  void add(uint64_t serial, Slot slot);  // REQUIRES: serial >= end()
  Slot remove(uint64_t serial);          // kNoSlot: it was not there

  std::shared_ptr<const SerialPages> pages() const { return pages_; }
  DirectoryCursor from(uint64_t serial) const { return {*pages_, serial}; }  // until a change
  bool contains(uint64_t serial) const { return from(serial).seek(serial); }

  uint64_t end() const { return end_; }  // above all serials that it ever had
  size_t size() const { return size_; }
  size_t bytes() const { return bytes_; }

 private:
  static constexpr size_t kPageEntriesMin = 16, kPageEntriesMax = 4096;

  void compact(size_t page);
  // Replaces these pages by one with their live entries, or by none if the capacity is 0.
  void rewrite(size_t first, size_t end, size_t capacity);

  std::shared_ptr<const SerialPages> pages_ = std::make_shared<SerialPages>();
  uint64_t end_ = 0;
  size_t size_ = 0, bytes_ = 0;
};

}  // namespace cobnut::search::ann
