// The layouts of the process, by number. A layout is freed with its last reference, and its number
// is then reused (H1).
//
// Any thread may use the table. Only adding and freeing a layout take its mutex.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <utility>

#include "base/mutex.h"
#include "keyspace/hashes/layout.h"

namespace cobnut {

using LayoutNumber = uint16_t;
constexpr LayoutNumber kNoLayout = 0;
constexpr int kLayoutNumberBits = 12;

// One reference to a layout, or to none.
class LayoutReference {
 public:
  LayoutReference() = default;
  explicit LayoutReference(LayoutNumber number);  // refers to none if no layout has this number
  LayoutReference(LayoutReference&& other) noexcept { std::swap(number_, other.number_); }
  LayoutReference& operator=(LayoutReference&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~LayoutReference();

  LayoutNumber number() const { return number_; }
  explicit operator bool() const { return number_ != kNoLayout; }

 private:
  friend class LayoutTable;
  LayoutNumber number_ = kNoLayout;
};

class LayoutTable {
 public:
  static constexpr size_t kNumbers = size_t{1} << kLayoutNumberBits;
  static constexpr size_t kBytesMax = 16 << 20;  // for all layouts together

  // Returns nullptr for kNoLayout. REQUIRES: the caller or its shard has a reference.
  const Layout* operator[](LayoutNumber number) const { return layouts_[number]; }
  LayoutReference add(std::span<const Bytes> names);  // refers to none if the table is full

  // Calls accept(LayoutNumber) for the newest layouts that may have the name with this hash, until
  // it returns true. The numbers are only hints, because other threads add and free layouts.
  template <typename Accept>
  bool any_with_name(uint64_t name_hash, const Accept& accept) const {
    for (const std::atomic<Hint>& slot : hints_[name_hash % kBuckets]) {
      const Hint hint = slot.load(std::memory_order_relaxed);
      if (hint.layout == kNoLayout) break;
      if (hint.tag == tag_of(name_hash) && accept(hint.layout)) return true;
    }
    return false;
  }

  size_t size() const { return size_.load(std::memory_order_relaxed); }
  size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  uint64_t additions() const { return additions_.load(std::memory_order_acquire); }

 private:
  friend class LayoutReference;

  struct alignas(4) Hint {
    uint16_t tag;
    LayoutNumber layout;
  };
  static constexpr size_t kBuckets = 4096, kHintsPerBucket = 8;  // 128 KiB
  static uint16_t tag_of(uint64_t name_hash) { return static_cast<uint16_t>(name_hash >> 16); }

  bool try_acquire(LayoutNumber number);
  void release(LayoutNumber number);
  void add_hint(Bytes name, LayoutNumber number) NEEDS(mutex_);
  void remove_hints(Bytes name, LayoutNumber number) NEEDS(mutex_);

  Mutex mutex_;
  std::atomic<size_t> size_{0}, bytes_{0};
  std::atomic<uint64_t> additions_{0};
  const Layout* layouts_[kNumbers] = {};
  std::atomic<uint32_t> references_[kNumbers] = {};
  // A bucket begins with its newest hint. A full one drops its oldest.
  alignas(64) std::atomic<Hint> hints_[kBuckets][kHintsPerBucket] = {};
};

extern LayoutTable layout_table;

}  // namespace cobnut
