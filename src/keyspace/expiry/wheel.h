// A hierarchical timing wheel (Varghese and Lauck 1987, scheme 7): 4 levels of 256 slots, and ticks
// of 16 ms. That reaches 2.2 years ahead; later deadlines wait in the last slot. The wheel does not
// know keys: an item is a number of 64 bits, and the tick at which it fires. What the numbers mean
// is in cells.h.
//
// An item is on the level of the highest byte in which its tick differs from the current tick, in
// the slot that this byte names. So all items of a level fire before those of the next level, and a
// bitmap finds the next slot that has any. When the time of a slot above level 0 comes, its items
// move to lower levels, each at most three times.
//
// Ticks count from an origin. If time goes back, or reaches the end of the ticks, the wheel starts
// anew: the present becomes the origin, and every item fires once, whether it is due or not. The
// table then looks at its keys and arms them again. That costs as much for each item as it costs to
// expire a key, in the slices of the caller.
//
// A few items would take a chunk each, in every shard. So while the wheel has few, new items go
// into a binary heap instead of the slots, at 12 to 15 bytes each.
//
// Cost: O(1) and 12.8 bytes an item, in chunks of 256 bytes, and 2 KiB for each level that has
// items. Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace cobnut {

class WorkFlag;

constexpr int64_t kWheelTickMs = 16;
using WheelTick = uint32_t;  // Unix ms / 16 relative to the wheel's origin
constexpr WheelTick kTickHorizon = UINT32_MAX;

class Wheel {
 public:
  struct FiredItem {
    uint64_t item;
    WheelTick tick;  // as added
  };

  explicit Wheel(int64_t origin_ms);
  ~Wheel();
  Wheel(const Wheel&) = delete;
  Wheel& operator=(const Wheel&) = delete;

  // Rounded up, so that an item never fires early unless the wheel starts anew; clamped to the
  // horizon, 2.2 years after the origin.
  WheelTick tick_of(int64_t deadline_ms) const;
  // If the tick has passed already, the item fires in the current advance(), or else in the next.
  void add(WheelTick tick, uint64_t item);
  // The first add() of an earlier tick raises the flag.
  void report_item_before(WheelTick tick, WorkFlag* flag) {
    reports_before_ = tick;
    work_flag_ = flag;
  }

  // Fires items due at now_ms, oldest tick first, at most `limit`; fire() may add() items. Returns
  // how many fired. An item beyond the horizon is re-added by the caller when it fires too early.
  using Fire = std::function<void(uint64_t item, WheelTick tick)>;
  size_t advance(int64_t now_ms, size_t limit, const Fire& fire);
  // The same in batches, for a caller that prefetches what the items name. Moves at most `limit`
  // due items of one tick into `out`, and returns how many. Moving items to lower levels also
  // counts as work: after 30 us of that it returns 0 although some items are due. All is done when
  // it returns 0 and next_ms() is after now_ms.
  size_t take(int64_t now_ms, FiredItem* out, size_t limit);

  // Every item fires once, whether it is due or not, except a few. The caller adds those again
  // that it still needs, so the others go.
  void renew();
  // 0 or 1, another one since renew(). What fires with an earlier one is old.
  uint32_t generation() const { return generation_; }

  int64_t next_ms() const;  // a lower bound of the next due item's time; INT64_MAX when empty
  size_t items() const { return items_; }
  size_t memory_bytes() const;

 private:
  static constexpr uint32_t kLevels = 4;
  static constexpr uint32_t kSlots = 256;
  struct Chunk;
  using Level = std::array<Chunk*, kSlots>;
  // Where the next items are: a slot and the tick at which its time begins.
  struct Event {
    uint32_t level, slot;
    WheelTick tick;
  };

  struct [[gnu::packed]] HeapItem {
    uint64_t item;
    WheelTick tick;
    bool operator<(const HeapItem& other) const { return tick > other.tick; }  // earliest on top
  };

  void add_to_heap(WheelTick tick, uint64_t item);
  size_t take_from_heap(FiredItem* out, size_t limit);
  void detach_heap();
  void set_heap_capacity(size_t items);
  WheelTick passed_tick(int64_t now_ms) const;
  int64_t ms_of(WheelTick tick) const { return origin_ms_ + int64_t{tick} * kWheelTickMs; }
  void place(WheelTick tick, uint64_t item);
  bool misplaced(int64_t now_ms) const;
  void start_anew(int64_t now_ms);
  bool detach_old();
  bool next_event(Event* event) const;
  Chunk* detach(uint32_t level, uint32_t slot);
  bool move_down();  // one bounded piece; true: more is to be moved
  Chunk* new_chunk(Chunk* next);
  Chunk* delete_chunk(Chunk* chunk);
  void delete_list(Chunk* list);

  size_t bytes_ = 0;  // of chunks, levels and the heap
  int64_t origin_ms_;
  WheelTick now_ =
      0;  // items of it and before lie in its slot of level 0; all ticks before it are done
  size_t items_ = 0;
  std::vector<HeapItem> heap_;
  Chunk* due_ = nullptr;     // out of their slot, of tick now_ or before
  Chunk* moving_ = nullptr;  // out of a slot of a higher level whose time began at now_
  WorkFlag* work_flag_ = nullptr;
  WheelTick reports_before_ = 0;
  uint32_t generation_ = 0;
  bool keeps_origin_ = false;  // renewed, not started anew: what is due goes first
  bool renews_heap_ = false;   // the heap may hold items of before
  // Slots of all levels that were emptied since the wheel was renewed or started anew; until it is
  // all of them, the others may hold items of before.
  uint32_t renewed_ = kLevels * kSlots;
  uint64_t occupied_[kLevels][kSlots / 64] = {};  // bit: the slot is not empty
  std::unique_ptr<Level> levels_[kLevels];        // nullptr: all its slots are empty
};

}  // namespace cobnut
