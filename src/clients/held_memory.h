// The memory that the server holds for a client between its commands, apart from its buffers:
// subscriptions, watched keys, tracking prefixes, the keys that it waits for, and its names. The
// sizes are estimates. executor/admission/memory_claim.h limits their sum. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cobnut {

class HeldMemory {
 public:
  // total() counts whole steps of each owner, so a small owner touches nothing shared.
  static constexpr size_t kStepBytes = 4096;

  HeldMemory() = default;
  ~HeldMemory() { release(bytes()); }

  void add(size_t bytes) { change(static_cast<int64_t>(bytes)); }
  void release(size_t bytes) { change(-static_cast<int64_t>(bytes)); }
  size_t bytes() const { return static_cast<size_t>(bytes_.load(std::memory_order_relaxed)); }
  static size_t total();  // the sum over all owners

 private:
  void change(int64_t bytes);

  std::atomic<int64_t> bytes_{0};
};

// Returns a quarter of what maxmemory leaves of the machine, the container or a ulimit. So the
// data can still grow to maxmemory after clients have taken that much.
size_t room_beside_data(uint64_t maxmemory);

// Returns whether the process can spare these bytes. It asks as the owner of a large reservation,
// once for each 256 KiB of this thread.
bool can_hold_memory(size_t bytes);

}  // namespace cobnut
