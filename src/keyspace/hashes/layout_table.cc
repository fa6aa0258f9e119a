#include "keyspace/hashes/layout_table.h"

#include <algorithm>
#include <memory>

namespace cobnut {

constinit LayoutTable layout_table;

LayoutReference::LayoutReference(LayoutNumber number)
    : number_(layout_table.try_acquire(number) ? number : kNoLayout) {}

LayoutReference::~LayoutReference() {
  if (number_ != kNoLayout) layout_table.release(number_);
}

// The layout gets the lowest free number, which keeps the vectors of ShardLayouts short.
LayoutReference LayoutTable::add(std::span<const Bytes> names) {
  auto layout = std::make_unique<const Layout>(names);
  LayoutReference reference;
  const MutexLock lock(mutex_);
  const Layout** const place = std::find(layouts_ + 1, std::end(layouts_), nullptr);
  if (place == std::end(layouts_) || bytes() + layout->memory_bytes() > kBytesMax) return reference;
  size_++;
  bytes_ += layout->memory_bytes();
  *place = layout.release();
  reference.number_ = static_cast<LayoutNumber>(place - layouts_);
  references_[reference.number_].store(1, std::memory_order_release);
  for (const Bytes name : names) add_hint(name, reference.number_);
  additions_++;
  return reference;
}

// A count that has reached 0 stays there until add() reuses the number.
bool LayoutTable::try_acquire(LayoutNumber number) {
  std::atomic<uint32_t>& references = references_[number];
  for (uint32_t count = references.load(std::memory_order_relaxed); count > 0;) {
    if (references.compare_exchange_weak(count, count + 1, std::memory_order_acquire)) return true;
  }
  return false;
}

void LayoutTable::release(LayoutNumber number) {
  if (references_[number].fetch_sub(1, std::memory_order_acq_rel) > 1) return;
  const MutexLock lock(mutex_);
  const std::unique_ptr<const Layout> layout(std::exchange(layouts_[number], nullptr));
  for (const Bytes name : layout->names()) remove_hints(name, number);
  size_--;
  bytes_ -= layout->memory_bytes();
}

void LayoutTable::add_hint(Bytes name, LayoutNumber number) {
  const uint64_t hash = field_name_hash(name);
  Hint hint{tag_of(hash), number};
  for (std::atomic<Hint>& slot : hints_[hash % kBuckets]) {
    hint = slot.exchange(hint, std::memory_order_relaxed);
    if (hint.layout == kNoLayout) return;
  }
}

void LayoutTable::remove_hints(Bytes name, LayoutNumber number) {
  auto& bucket = hints_[field_name_hash(name) % kBuckets];
  size_t kept = 0;
  for (const std::atomic<Hint>& slot : bucket) {
    const Hint hint = slot.load(std::memory_order_relaxed);
    if (hint.layout != number) bucket[kept++].store(hint, std::memory_order_relaxed);
  }
  while (kept < kHintsPerBucket) bucket[kept++].store({}, std::memory_order_relaxed);
}

}  // namespace cobnut
