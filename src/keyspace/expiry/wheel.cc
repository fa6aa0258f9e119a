#include "keyspace/expiry/wheel.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/prefetch.h"
#include "base/work_flag.h"

namespace cobnut {

namespace {

constexpr uint32_t kItemsPerChunk = 20;
constexpr size_t kHeapItemsMax = 2048;     // 8 for each slot of a level
constexpr size_t kHeapGrowthMin = 16;      // items
constexpr uint32_t kItemsMovedMax = 4096;  // in one piece: about 30 us

uint32_t slot_at(WheelTick tick, uint32_t level) { return tick >> (8 * level) & 255; }

// The first set bit at or above `from`, or 256.
uint32_t first_bit(const uint64_t* words, uint32_t from) {
  if (from >= 256) return 256;
  uint64_t word = words[from / 64] & UINT64_MAX << from % 64;
  for (uint32_t i = from / 64;; word = words[i]) {
    if (word != 0) return i * 64 + static_cast<uint32_t>(std::countr_zero(word));
    if (++i == 4) return 256;
  }
}

}  // namespace

struct Wheel::Chunk {
  Chunk* next;
  uint32_t count;
  WheelTick ticks[kItemsPerChunk];
  uint64_t items[kItemsPerChunk];
};

Wheel::Wheel(int64_t origin_ms) : origin_ms_(origin_ms) {
  static_assert(sizeof(Chunk) == 256, "a size class of malloc, 12.8 bytes an item");
}

Wheel::~Wheel() {
  for (uint32_t level = 0; level < kLevels; level++) {
    while (levels_[level] != nullptr) delete_list(detach(level, first_bit(occupied_[level], 0)));
  }
  delete_list(due_);
  delete_list(moving_);
  ASSERT_EQ(bytes_, heap_.capacity() * sizeof(HeapItem));
}

WheelTick Wheel::tick_of(int64_t deadline_ms) const {
  if (deadline_ms <= origin_ms_) return 0;
  const uint64_t after = static_cast<uint64_t>(deadline_ms) - static_cast<uint64_t>(origin_ms_);
  const uint64_t tick = after / kWheelTickMs + (after % kWheelTickMs != 0);
  return static_cast<WheelTick>(std::min<uint64_t>(tick, kTickHorizon));
}

// The last tick whose time has come: rounded down, as deadlines are rounded up.
WheelTick Wheel::passed_tick(int64_t now_ms) const {
  if (now_ms <= origin_ms_) return 0;
  const uint64_t after = static_cast<uint64_t>(now_ms) - static_cast<uint64_t>(origin_ms_);
  return static_cast<WheelTick>(std::min<uint64_t>(after / kWheelTickMs, kTickHorizon));
}

void Wheel::add(WheelTick tick, uint64_t item) {
  if (tick < reports_before_) [[unlikely]] {
    reports_before_ = 0;
    work_flag_->raise(WorkFlag::kUrgent);
  }
  items_ < kHeapItemsMax ? add_to_heap(tick, item) : place(tick, item);
  items_++;
}

void Wheel::place(WheelTick tick, uint64_t item) {
  const WheelTick later = std::max(tick, now_);
  const uint32_t level = (31 - static_cast<uint32_t>(std::countl_zero((later ^ now_) | 1))) / 8;
  const uint32_t slot = slot_at(later, level);
  if (levels_[level] == nullptr) [[unlikely]] {
    levels_[level] = std::make_unique<Level>();
    bytes_ += sizeof(Level);
  }
  Chunk*& head = (*levels_[level])[slot];
  if (head == nullptr || head->count == kItemsPerChunk) {
    head = new_chunk(head);
    occupied_[level][slot / 64] |= uint64_t{1} << slot % 64;
  }
  head->ticks[head->count] = tick;
  head->items[head->count] = item;
  head->count++;
}

size_t Wheel::advance(int64_t now_ms, size_t limit, const Fire& fire) {
  constexpr size_t kBatch = 64;
  FiredItem batch[kBatch];
  size_t fired = 0;
  while (fired < limit) {
    const size_t count = take(now_ms, batch, std::min(kBatch, limit - fired));
    if (count == 0 && moving_ == nullptr) break;
    for (size_t i = 0; i < count; i++) fire(batch[i].item, batch[i].tick);
    fired += count;
  }
  return fired;
}

// Time went back, or the last two ticks are reached, which stand for all that is later.
bool Wheel::misplaced(int64_t now_ms) const {
  return now_ms < ms_of(now_) || now_ >= kTickHorizon - 1;
}

// Items that are out of their slots already fire as they are.
void Wheel::start_anew(int64_t now_ms) {
  origin_ms_ = now_ms;
  now_ = 0;
  renewed_ = 0;
  renews_heap_ = true;
  keeps_origin_ = false;
}

void Wheel::renew() {
  if (renewed_ != kLevels * kSlots) return;  // it is going on already
  renewed_ = 0;
  renews_heap_ = true;
  keeps_origin_ = true;
  generation_ ^= 1;
}

// An item that is added during a renewal may land in a slot that is still to be emptied. It then
// fires early, but only once, because that slot is finished when the item is added again.
bool Wheel::detach_old() {
  if (renews_heap_) detach_heap();
  if (due_ != nullptr) return true;
  while (renewed_ < kLevels * kSlots) {
    const uint32_t level = renewed_ / kSlots, slot = renewed_ % kSlots;
    renewed_++;
    if (levels_[level] == nullptr || (*levels_[level])[slot] == nullptr) continue;
    due_ = detach(level, slot);
    return true;
  }
  return false;
}

size_t Wheel::take(int64_t now_ms, FiredItem* out, size_t limit) {
  if (move_down()) return 0;
  if (due_ == nullptr && misplaced(now_ms)) start_anew(now_ms);
  const WheelTick target = passed_tick(now_ms);
  while (due_ == nullptr && (keeps_origin_ || !detach_old())) {
    Event event{};
    const bool is_due = next_event(&event) && event.tick <= target;
    if (!heap_.empty() && (is_due ? heap_[0].tick < event.tick : heap_[0].tick <= target))
      return take_from_heap(out, limit);
    if (!is_due) {
      if (detach_old()) break;
      now_ = target;  // nothing lies between: every item keeps its level
      return 0;
    }
    now_ = event.tick;
    if (event.level == 0) {
      due_ = detach(0, event.slot);
    } else {
      moving_ = detach(event.level, event.slot);
      if (move_down()) return 0;
    }
  }
  size_t taken = 0;
  while (taken < limit && due_ != nullptr) {
    due_->count--;
    out[taken++] = {due_->items[due_->count], due_->ticks[due_->count]};
    if (due_->count == 0) due_ = delete_chunk(due_);
  }
  items_ -= taken;
  return taken;
}

bool Wheel::move_down() {
  uint32_t moved = 0;
  while (moving_ != nullptr && moved < kItemsMovedMax) {
    if (moving_->next != nullptr) prefetch(moving_->next);
    for (uint32_t i = 0; i < moving_->count; i++) place(moving_->ticks[i], moving_->items[i]);
    moved += moving_->count;
    moving_ = delete_chunk(moving_);
  }
  return moving_ != nullptr;
}

bool Wheel::next_event(Event* event) const {
  for (uint32_t level = 0; level < kLevels; level++) {
    // The current slot holds items on level 0 only.
    const uint32_t slot = first_bit(occupied_[level], slot_at(now_, level) + (level == 0 ? 0 : 1));
    if (slot == kSlots) continue;
    const uint64_t above = uint64_t{now_} >> (8 * (level + 1)) << (8 * (level + 1));
    *event = {level, slot, static_cast<WheelTick>(above | uint64_t{slot} << (8 * level))};
    ASSERT(event->tick >= now_);
    return true;
  }
  return false;
}

int64_t Wheel::next_ms() const {
  if (items_ == 0) return INT64_MAX;
  if (due_ != nullptr || moving_ != nullptr || renewed_ < kLevels * kSlots) return ms_of(now_);
  Event event{.tick = kTickHorizon};
  if (items_ > heap_.size()) ASSERT(next_event(&event));
  return ms_of(heap_.empty() ? event.tick : std::clamp(WheelTick{heap_[0].tick}, now_, event.tick));
}

size_t Wheel::memory_bytes() const { return sizeof(*this) + bytes_; }

// -- the heap

void Wheel::add_to_heap(WheelTick tick, uint64_t item) {
  if (heap_.size() == heap_.capacity())
    set_heap_capacity(heap_.size() + std::max(heap_.size() / 4, kHeapGrowthMin));
  heap_.push_back({item, tick});
  std::push_heap(heap_.begin(), heap_.end());
}

// REQUIRES: its first item is due, and comes before those of all slots.
size_t Wheel::take_from_heap(FiredItem* out, size_t limit) {
  now_ = std::max(now_, WheelTick{heap_[0].tick});
  size_t taken = 0;
  while (taken < limit && !heap_.empty() && heap_[0].tick <= now_) {
    out[taken++] = {heap_[0].item, heap_[0].tick};
    std::pop_heap(heap_.begin(), heap_.end());
    heap_.pop_back();
  }
  items_ -= taken;
  shrink_heap();
  return taken;
}

void Wheel::drop_stale(const std::function<bool(uint64_t item, WheelTick tick)>& is_stale) {
  stale_ = 0;
  is_mostly_stale_ = false;
  if (items_ > heap_.size()) return renew();
  std::erase_if(heap_, [&](const HeapItem& each) { return is_stale(each.item, each.tick); });
  std::make_heap(heap_.begin(), heap_.end());
  items_ = heap_.size();
  shrink_heap();
}

void Wheel::shrink_heap() {
  if (heap_.empty() || heap_.capacity() > 2 * (heap_.size() + kHeapGrowthMin))
    set_heap_capacity(heap_.size());
}

// All its items fire next.
void Wheel::detach_heap() {
  for (const HeapItem& each : heap_) {
    if (due_ == nullptr || due_->count == kItemsPerChunk) due_ = new_chunk(due_);
    due_->ticks[due_->count] = each.tick;
    due_->items[due_->count++] = each.item;
  }
  heap_.clear();
  set_heap_capacity(0);
  renews_heap_ = false;
}

void Wheel::set_heap_capacity(size_t items) {
  std::vector<HeapItem> fitted;
  fitted.reserve(items);
  fitted.assign(heap_.begin(), heap_.end());
  bytes_ += (fitted.capacity() - heap_.capacity()) * sizeof(HeapItem);
  heap_.swap(fitted);
}

// -- chunks

Wheel::Chunk* Wheel::detach(uint32_t level, uint32_t slot) {
  Chunk* list = std::exchange((*levels_[level])[slot], nullptr);
  ASSERT(list != nullptr);
  occupied_[level][slot / 64] &= ~(uint64_t{1} << slot % 64);
  if (first_bit(occupied_[level], 0) == kSlots) {
    levels_[level].reset();
    bytes_ -= sizeof(Level);
  }
  return list;
}

// If malloc fails, the process ends, as for every allocation outside of the pool. Dropping the item
// instead would leave expired keys that nobody removes.
Wheel::Chunk* Wheel::new_chunk(Chunk* next) {
  auto* chunk = static_cast<Chunk*>(malloc(sizeof(Chunk)));
  ASSERT(chunk != nullptr);
  chunk->next = next;
  chunk->count = 0;
  bytes_ += sizeof(Chunk);
  return chunk;
}

// Returns the next one.
Wheel::Chunk* Wheel::delete_chunk(Chunk* chunk) {
  Chunk* next = chunk->next;
  free(chunk);
  bytes_ -= sizeof(Chunk);
  return next;
}

void Wheel::delete_list(Chunk* list) {
  while (list != nullptr) list = delete_chunk(list);
}

}  // namespace cobnut
