#include "search/vector/directory.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace cobnut::search::ann {
namespace {

// The last page that begins at the serial or before it, or else the first.
size_t page_of(const SerialPages& pages, uint64_t serial) {
  const auto after = std::partition_point(
      pages.begin(), pages.end(), [&](const auto& page) { return page->serial(0) <= serial; });
  return after == pages.begin() ? 0 : after - pages.begin() - 1;
}

}  // namespace

size_t SerialPage::lower_bound(uint64_t serial, size_t from) const {
  if (serial <= serials_[from]) return from;
  // Each entry raises the serial by 1 or more. If none is missing, the place is known.
  const size_t count = size(), last = std::min<uint64_t>(count, from + serial - serials_[from]);
  if (last < count && serials_[last] == serial) return last;
  return std::lower_bound(serials_.data() + from, serials_.data() + last, serial) - serials_.data();
}

void SerialPage::append(uint64_t serial, Slot slot) {
  ASSERT(!is_full());
  const size_t at = size();
  serials_[at] = serial;
  slots_[at].store(slot, std::memory_order_relaxed);
  size_.store(at + 1, std::memory_order_release);
  live_++;
}

void SerialPage::append_all(const SerialPage& other) {
  for (size_t at = 0; at < other.size(); at++) {
    if (other.slot(at) != kNoSlot) append(other.serial(at), other.slot(at));
  }
}

Slot SerialPage::remove(uint64_t serial) {
  const size_t at = lower_bound(serial);
  if (at == size() || serials_[at] != serial || slot(at) == kNoSlot) return kNoSlot;
  live_--;
  return slots_[at].exchange(kNoSlot, std::memory_order_relaxed);
}

bool DirectoryCursor::seek(uint64_t serial) {
  if (!at_end() && serial_ < serial) jump(serial);
  return !at_end() && serial_ == serial;
}

void DirectoryCursor::jump(uint64_t serial) {
  if (pages_.empty()) return;
  if (page_ + 1 < pages_.size() && pages_[page_ + 1]->serial(0) <= serial) {
    page_ = page_of(pages_, serial);
    at_ = 0;
  }
  at_ = pages_[page_]->lower_bound(serial, at_);
  settle();
}

void DirectoryCursor::settle() {
  for (; page_ < pages_.size(); page_++, at_ = 0) {
    const SerialPage& page = *pages_[page_];
    for (; at_ < page.size(); at_++) {
      serial_ = page.serial(at_);
      slot_ = page.slot(at_);
      if (slot_ != kNoSlot) return;
    }
  }
  slot_ = kNoSlot;
}

void Directory::add(uint64_t serial, Slot slot) {
  ASSERT_OP(serial, >=, end_);
  const size_t count = pages_->size();
  if (count == 0) {
    rewrite(0, 0, kPageEntriesMin);
  } else if (pages_->back()->is_full()) {
    const size_t doubled = std::max(kPageEntriesMin, 2 * pages_->back()->live());
    const size_t first = doubled <= kPageEntriesMax ? count - 1 : count;
    rewrite(first, count, std::min(doubled, kPageEntriesMax));
  }
  pages_->back()->append(serial, slot);
  end_ = serial + 1;
  size_++;
}

Slot Directory::remove(uint64_t serial) {
  if (pages_->empty()) return kNoSlot;
  const size_t page = page_of(*pages_, serial);
  const Slot slot = (*pages_)[page]->remove(serial);
  if (slot == kNoSlot) return kNoSlot;
  size_--;
  if ((*pages_)[page]->is_sparse()) compact(page);
  return slot;
}

// Takes in the neighbours that fit, so that the pages stay few.
void Directory::compact(size_t page) {
  const SerialPages& pages = *pages_;
  size_t first = page, end = page + 1, live = pages[page]->live();
  if (first > 0 && live + pages[first - 1]->live() <= kPageEntriesMax)
    live += pages[--first]->live();
  if (end < pages.size() && live + pages[end]->live() <= kPageEntriesMax)
    live += pages[end++]->live();
  rewrite(first, end, live);
}

void Directory::rewrite(size_t first, size_t end, size_t capacity) {
  auto joined = std::make_shared<SerialPage>(capacity);
  for (size_t page = first; page < end; page++) {
    joined->append_all(*(*pages_)[page]);
    bytes_ -= (*pages_)[page]->bytes();
  }
  auto pages = std::make_shared<SerialPages>(pages_->begin(), pages_->begin() + first);
  if (capacity > 0) {
    bytes_ += joined->bytes();
    pages->push_back(std::move(joined));
  }
  pages->insert(pages->end(), pages_->begin() + end, pages_->end());
  pages_ = std::move(pages);
}

}  // namespace cobnut::search::ann
