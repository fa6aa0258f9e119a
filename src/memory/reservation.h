// A request reserves memory before it builds a long reply, or expands or copies a value. If the
// process cannot spare it, the request fails. Otherwise an allocation would end the process, or the
// kernel would kill it. README.md says how much the process can spare.
//
// A reservation counts for all threads until it is released, since its pages may not be resident
// yet. Pages that are resident count twice until then. So release it as soon as they are written.
// Owner: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace cobnut {

class MemoryReservation {
 public:
  // Bytes. An owner always gets so much, and touches nothing shared for it.
  static constexpr size_t kUncheckedBytes = 64 << 10;
  // Bytes. An owner of at most so much may use half of the margin that larger ones must leave.
  static constexpr size_t kSmallBytes = 1 << 20;

  MemoryReservation() = default;
  // The owner has `held` bytes already.
  explicit MemoryReservation(size_t held)
      : held_(held), left_(held < kUncheckedBytes ? kUncheckedBytes - held : 0) {}
  MemoryReservation(const MemoryReservation&) = delete;
  MemoryReservation& operator=(const MemoryReservation&) = delete;
  ~MemoryReservation() { release(); }

  // Adds `bytes` to the reservation. After one refusal, all further bytes are refused too.
  [[nodiscard]] bool take(size_t bytes) {
    if (bytes > left_) [[unlikely]]
      return take_from_process(bytes);
    left_ -= bytes;
    return true;
  }
  // Keeps bytes that were taken but not needed for the next take(). REQUIRES: !is_refused()
  void put_back(size_t bytes) { left_ += bytes; }
  bool is_refused() const { return is_refused_; }
  // Call it when all that was taken is written or freed. The owner may then take more.
  void release() {
    if (reserved_ > 0) [[unlikely]]
      return_to_process();
  }

 private:
  bool take_from_process(size_t bytes);
  void return_to_process();

  size_t held_ = 0;                // all that the owner has got
  size_t reserved_ = 0;            // the part that counts for other threads
  size_t left_ = kUncheckedBytes;  // granted, and not taken yet
  bool is_refused_ = false;
};

// Reserves memory that is written after the caller has returned, such as a record for the AOF. The
// reservation lasts until this thread makes another one, or releases it.
[[nodiscard]] bool reserve_for_turn(size_t bytes);
void release_turn_memory(size_t bytes_max = SIZE_MAX);
// Returns the sum of those reservations since the last call on this thread.
size_t take_sum_of_turn_memory();

// Returns by how many bytes the process has passed the point at which even small reservations are
// refused, if it takes `more_bytes` too. Any thread.
size_t memory_overdraft(size_t more_bytes = 0);

// Returns the lower one of `ulimit -v` and `ulimit -d`, or UINT64_MAX.
uint64_t address_ulimit();

// The error reply to a refused request, which names the limit. Any thread.
std::string no_spare_memory_error();

}  // namespace cobnut
