// A hierarchical timing wheel (Varghese and Lauck 1987, scheme 7), with 4 levels of 256 slots and
// ticks of 16 ms. It reaches 2.2 years ahead, and later deadlines wait in the last slot. The wheel
// knows nothing of keys. An item is a 64-bit number together with the tick at which it fires, and
// cells.h says what the numbers mean.
//
// An item's level is the highest byte in which its tick differs from the current tick, and its slot
// is the value of that byte. So all items of a level fire before those of the next level, and a
// bitmap finds the next slot that is not empty. When the time of a slot above level 0 comes, its
// items move to lower levels. An item moves at most three times.
//
// Ticks count from an origin. If the time goes back, or the ticks run out, the wheel restarts. The
// present becomes the new origin, and every item fires once, whether it is due or not. The hash
// table then checks its keys and arms their timers again. Each item costs about as much as expiring
// a key, and the work is spread over the caller's time slices.
//
// With only a few items, each would take a chunk of its own, in every shard. So while the wheel has
// few items, new ones go into a binary heap instead of the slots, at 12 to 15 bytes each.
//
// Cost: O(1) time and 12.8 bytes an item, in chunks of 256 bytes, plus 2 KiB for each level that
// has items. Owner: the thread that holds the shard.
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
using WheelTick = uint32_t;  // time since the wheel's origin, in units of kWheelTickMs
constexpr WheelTick kTickHorizon = UINT32_MAX;

class Wheel {
 public:
  struct FiredItem {
    uint64_t item;
    WheelTick tick;  // the tick that was passed to add()
  };

  explicit Wheel(int64_t origin_ms);
  ~Wheel();
  Wheel(const Wheel&) = delete;
  Wheel& operator=(const Wheel&) = delete;

  // Converts a deadline to a tick. It rounds up, so that an item never fires early unless the wheel
  // restarts. The result is at most kTickHorizon, which is 2.2 years after the origin.
  WheelTick tick_of(int64_t deadline_ms) const;
  // Adds an item. If its tick has passed already, it fires in the advance() that is running, or
  // else in the next one.
  void add(WheelTick tick, uint64_t item);
  // Makes the next add() with a tick before `tick` raise `flag`, once.
  void report_item_before(WheelTick tick, WorkFlag* flag) {
    reports_before_ = tick;
    work_flag_ = flag;
  }

  // advance() fires at most `limit` items that are due at `now_ms`, earliest first, and returns how
  // many. `fire` may add() items. An item whose deadline is beyond the horizon fires too early, and
  // the caller has to add it again.
  using Fire = std::function<void(uint64_t item, WheelTick tick)>;
  size_t advance(int64_t now_ms, size_t limit, const Fire& fire);
  // Like advance(), but returns the items in batches, so that the caller can prefetch what they
  // refer to. Moves at most `limit` due items of one tick into `out`, and returns how many. After
  // 30 us of moving items to lower levels, it returns 0 although items are due. So the caller is
  // finished only when it gets 0 and next_ms() is after `now_ms`.
  size_t take(int64_t now_ms, FiredItem* out, size_t limit);

  // Purges stale items, by making nearly every item fire once, whether it is due or not. The caller
  // adds again those that it still needs.
  void renew();
  // Counts items that the caller no longer needs. drop_stale() is due when they are half of all.
  void note_stale(size_t items) {
    stale_ += items;
    is_mostly_stale_ = stale_ > 0 && 2 * stale_ >= items_;
  }
  bool is_mostly_stale() const { return is_mostly_stale_; }
  // Removes the stale items at once if all items are in the heap. Otherwise it calls renew().
  void drop_stale(const std::function<bool(uint64_t item, WheelTick tick)>& is_stale);
  // Returns 0 or 1, and renew() flips it. An item that was added under the previous generation is
  // stale.
  uint32_t generation() const { return generation_; }

  // Returns a lower bound for the time at which the next item is due, or INT64_MAX if the wheel is
  // empty.
  int64_t next_ms() const;
  size_t items() const { return items_; }
  size_t memory_bytes() const;

 private:
  static constexpr uint32_t kLevels = 4;
  static constexpr uint32_t kSlots = 256;
  struct Chunk;
  using Level = std::array<Chunk*, kSlots>;
  // The next slot that has items, and the tick at which that slot's time begins.
  struct Event {
    uint32_t level, slot;
    WheelTick tick;
  };

  struct [[gnu::packed]] HeapItem {
    uint64_t item;
    WheelTick tick;
    // Reversed, so that the earliest item is at the top of the heap.
    bool operator<(const HeapItem& other) const { return tick > other.tick; }
  };

  void add_to_heap(WheelTick tick, uint64_t item);
  size_t take_from_heap(FiredItem* out, size_t limit);
  void detach_heap();
  void set_heap_capacity(size_t items);
  void shrink_heap();
  WheelTick passed_tick(int64_t now_ms) const;
  int64_t ms_of(WheelTick tick) const { return origin_ms_ + int64_t{tick} * kWheelTickMs; }
  void place(WheelTick tick, uint64_t item);
  bool misplaced(int64_t now_ms) const;
  void start_anew(int64_t now_ms);
  bool detach_old();
  bool next_event(Event* event) const;
  Chunk* detach(uint32_t level, uint32_t slot);
  // Moves a bounded number of items to lower levels, and returns true if more are left.
  bool move_down();
  Chunk* new_chunk(Chunk* next);
  Chunk* delete_chunk(Chunk* chunk);
  void delete_list(Chunk* list);

  size_t bytes_ = 0;  // memory of the chunks, the levels and the heap
  int64_t origin_ms_;
  // The current tick. All earlier ticks are finished, and items that are added for this or an
  // earlier tick go into its slot on level 0.
  WheelTick now_ = 0;
  bool is_mostly_stale_ = false;
  size_t items_ = 0;
  std::vector<HeapItem> heap_;
  Chunk* due_ = nullptr;  // items taken out of their slot, which fire next
  // Items of a higher level's slot that began at now_, which still have to move down.
  Chunk* moving_ = nullptr;
  WorkFlag* work_flag_ = nullptr;
  WheelTick reports_before_ = 0;
  uint32_t generation_ = 0;
  // True after renew() and false after a restart. If it is true, items that are really due fire
  // before the others.
  bool keeps_origin_ = false;
  bool renews_heap_ = false;  // whether the heap may hold items from before the renewal or restart
  // How many slots, over all levels, have been emptied since the last renewal or restart. The
  // remaining slots may still hold items from before it.
  uint32_t renewed_ = kLevels * kSlots;
  size_t stale_ = 0;                              // sum of note_stale() since the last drop_stale()
  uint64_t occupied_[kLevels][kSlots / 64] = {};  // one bit for each slot that is not empty
  std::unique_ptr<Level> levels_[kLevels];        // nullptr for a level without items
};

}  // namespace cobnut
