// The state of each hash slot on this server. A slot's state changes only while its shard is held
// (I22), so it is stable for a command that holds the shard. Any thread may also read it without
// the lock, as MULTI and sharded pub/sub do.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "base/hash.h"

namespace cobnut {

enum class SlotState : uint8_t {
  kElsewhere,  // neither this node nor its master owns the slot
  kServed,
  kMigrating,  // this node still owns the slot, and its keys are moving out
  kImporting,  // another node still owns the slot, and its keys are moving in
  kOfMaster,   // this node is a replica of the slot's owner
};

constexpr bool is_owned(SlotState state) {
  return state == SlotState::kServed || state == SlotState::kMigrating;
}

class SlotStates {
 public:
  SlotState state(uint32_t slot) const { return states_[slot].load(std::memory_order_acquire); }
  void set(uint32_t slot, SlotState state) { states_[slot].store(state); }

  // A slot is closed while MIGRATE copies some of its keys, even outside of cluster mode. Commands
  // that may change its keys wait meanwhile (I23).
  bool is_closed(uint32_t slot) const { return closed_[slot].load(); }
  void set_closed(uint32_t slot, bool closed) { closed_[slot].store(closed); }

  // A slot is throttled while the target of its migration catches up. Writes to it wait meanwhile,
  // but correctness does not depend on that.
  bool is_throttled(uint32_t slot) const { return throttled_[slot].load(); }
  void set_throttled(uint32_t slot, bool throttled) { throttled_[slot].store(throttled); }

  // A slot is split while it is no longer open, but another node may still have keys of it (I62).
  bool is_split(uint32_t slot) const { return split_[slot].load(); }
  void set_split(uint32_t slot, bool split) { split_[slot].store(split); }

 private:
  std::array<std::atomic<SlotState>, kSlots> states_{};
  std::array<std::atomic<bool>, kSlots> closed_{}, throttled_{}, split_{};
};

}  // namespace cobnut
