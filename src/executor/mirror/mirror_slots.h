// The slots whose rows a mirror *holds*, and the queries that rely on them (F19, F20).
//
// A master holds the slots that it serves. It also holds a migrating or importing slot, until a
// tool begins to move keys out of it. Mirror::holds() has an exception for maps that write (F21).
// Any thread, unless a function says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <bitset>
#include <cstdint>
#include <list>
#include <vector>

#include "base/mutex.h"
#include "shard/slot_states.h"

namespace cobnut {

constexpr bool is_open_slot(SlotState state) {
  return state == SlotState::kMigrating || state == SlotState::kImporting;
}

// The target takes the writes to keys that are absent here. A row that was loaded here afterwards
// would hide these writes, and take further ones (F21).
constexpr bool leaves_slot_to_target(SlotState state, bool map_writes) {
  return state == SlotState::kMigrating && map_writes;
}

class MirrorSlots {
  struct Query {
    uint64_t number = 0;
    std::bitset<kSlots> shrunk = {};  // Keys have left these slots since it began.
  };

 public:
  // A query has one from before it asks holds() until it has read its rows.
  class Reader {
   public:
    explicit Reader(MirrorSlots& slots);
    ~Reader();
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    bool has_lost_rows_of(const std::bitset<kSlots>& slots) const;

   private:
    MirrorSlots& slots_;
    std::list<Query>::iterator query_;
  };

  bool holds(uint32_t slot, SlotState state) const {
    return state == SlotState::kServed || (is_open_slot(state) && !is_given_up_[slot].load());
  }
  bool give_up(uint32_t slot);       // False: it was given up before. REQUIRES: its shard is held.
  void take(uint32_t slot);          // It is held from now on. REQUIRES: all shards are held.
  void note_removal(uint32_t slot);  // A key has left a slot that is not held.
  void note_move() { moves_++; }     // The mirror has stopped holding a slot for its own reason.
  uint64_t moves() const { return moves_.load(); }  // give_up() and take() raise it too.

  uint64_t queries_begun() const;
  bool have_queries_ended(uint64_t count) const;  // the first so many

  // The former owner may have stored a write that this node has not heard of yet. So commands do
  // not trust a new slot until the mirror is younger than that. REQUIRES: its shard is held.
  bool is_trusted(uint32_t slot, SlotState state) const {
    return state != SlotState::kImporting &&
           (taken_ms_.empty() || taken_ms_[slot] < confirmed_ms_.load());
  }
  void confirm(int64_t as_of_ms) { confirmed_ms_.store(as_of_ms); }

 private:
  std::array<std::atomic<bool>, kSlots> is_given_up_{};
  std::vector<int64_t> taken_ms_;  // by slot, and monotonic. It is empty until the first take().
  std::atomic<int64_t> confirmed_ms_{0};
  std::atomic<uint64_t> moves_{0};

  mutable Mutex mutex_;
  std::list<Query> queries_ GUARDED_BY(mutex_);  // The oldest comes first.
  uint64_t queries_begun_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
