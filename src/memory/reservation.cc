#include "memory/reservation.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "memory/discarded.h"
#include "memory/large.h"
#include "memory/memory_limit.h"
#include "memory/process_memory.h"

namespace cobnut {
namespace {

// Under `ulimit -v` or `-d`, a large reservation leaves so many bytes of addresses.
constexpr size_t kSpareAddresses = 64 << 20;

// The bytes of the limit that large reservations leave free. They are for small requests, for the
// kernel's tables and stacks, and for pages of files that are not written yet.
uint64_t reservation_margin(uint64_t limit) {
  return limit / 64 + std::min<uint64_t>(limit / 16, 16 << 20);
}

bool can_map(size_t bytes) {
  void* const mapped =
      mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) return false;
  munmap(mapped, bytes);
  return true;
}

// The sum of all reservations. Any thread.
class ReservationLedger {
 public:
  static ReservationLedger& instance() {
    static auto& ledger = *new ReservationLedger;  // never destroyed, as the allocators
    return ledger;
  }

  bool reserve(size_t bytes, bool is_small) {
    if (spend_credit(bytes)) return true;
    const MutexLock lock(mutex_);
    if (reserve_measured(bytes, is_small)) return true;
    reclaim();
    return reserve_measured(bytes, is_small);
  }
  void release(size_t bytes) { reserved_.fetch_sub(bytes); }

  size_t overdraft(size_t more_bytes) {
    const MutexLock lock(mutex_);
    if (room(more_bytes, true) >= 0) return 0;
    reclaim();
    return static_cast<size_t>(std::max<int64_t>(-room(more_bytes, true), 0));
  }

 private:
  // A measurement takes three system calls. So one that finds room grants some more in advance.
  static constexpr size_t kCreditMax = 8 << 20;

  bool spend_credit(size_t bytes) {
    size_t credit = credit_.load();
    do {
      if (bytes > credit) return false;
    } while (!credit_.compare_exchange_weak(credit, credit - bytes));
    reserved_.fetch_add(bytes);
    return true;
  }

  // It reads the reservations before the resident memory, so no page is missed by both.
  bool reserve_measured(size_t bytes, bool is_small) NEEDS(mutex_) {
    credit_.store(0);
    if (bytes > limit_.bytes) return false;
    const size_t promised = reserved_.load() + bytes;
    const int64_t left = room(promised, false);
    if (left >= 0 && can_map(promised + kSpareAddresses)) {
      const uint64_t credit_max = std::min(reservation_margin(limit_.bytes) / 8, kCreditMax);
      credit_.store(std::min(static_cast<uint64_t>(left), credit_max));
    } else if (!is_small || room(promised, true) < 0) {
      return false;
    }
    reserved_.fetch_add(bytes);
    return true;
  }

  // Returns the bytes that the process could take in addition to `promised`. It may be negative.
  int64_t room(size_t promised, bool is_small) const NEEDS(mutex_) {
    const uint64_t margin = reservation_margin(limit_.bytes) / (is_small ? 2 : 1);
    const uint64_t used = anonymous_resident_bytes() + kernel_.bytes();
    return static_cast<int64_t>(limit_.bytes - margin) - static_cast<int64_t>(used + promised);
  }

  // Freed blocks stay resident for a while, and the container may have been resized.
  void reclaim() NEEDS(mutex_) {
    discarded_blocks().free_all();
    relieve_heap(MemoryReservation::kSmallBytes);
    const MemoryLimit limit = recent_memory_limit();
    // A process without a free file descriptor finds no cgroup.
    if (limit.is_of_cgroup || !limit_.is_of_cgroup) limit_ = limit;
  }

  std::atomic<size_t> reserved_{0};
  std::atomic<size_t> credit_{0};  // bytes that may be reserved without a measurement
  Mutex mutex_;
  MemoryLimit limit_ GUARDED_BY(mutex_) = read_memory_limit();
  const CgroupKernelMemory kernel_{""};
};

thread_local size_t bytes_reserved_for_turn = 0, sum_of_turn_memory = 0;

}  // namespace

bool MemoryReservation::take_from_process(size_t bytes) {
  // An owner that comes again gets more than it asks for, so that it comes seldom.
  const size_t step = std::max(bytes - left_, reserved_ > 0 ? kUncheckedBytes : 0);
  const bool is_small = step <= kSmallBytes && held_ + step <= kSmallBytes;
  if (is_refused_ || !ReservationLedger::instance().reserve(step, is_small)) {
    is_refused_ = true;
    left_ = 0;
    return false;
  }
  held_ += step;
  reserved_ += step;
  left_ = left_ + step - bytes;
  return true;
}

void MemoryReservation::return_to_process() {
  ReservationLedger::instance().release(std::exchange(reserved_, 0));
  left_ = 0;
}

bool reserve_for_turn(size_t bytes) {
  if (bytes <= MemoryReservation::kUncheckedBytes) return true;
  release_turn_memory();
  if (!ReservationLedger::instance().reserve(bytes, bytes <= MemoryReservation::kSmallBytes))
    return false;
  bytes_reserved_for_turn = bytes;
  sum_of_turn_memory += bytes;
  return true;
}

void release_turn_memory(size_t bytes_max) {
  if (bytes_reserved_for_turn == 0) return;
  const size_t bytes = std::min(bytes_reserved_for_turn, bytes_max);
  bytes_reserved_for_turn -= bytes;
  ReservationLedger::instance().release(bytes);
}

size_t take_sum_of_turn_memory() { return std::exchange(sum_of_turn_memory, 0); }

size_t memory_overdraft(size_t more_bytes) {
  return ReservationLedger::instance().overdraft(more_bytes);
}

uint64_t address_ulimit() {
  uint64_t lowest = UINT64_MAX;
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    if (rlimit limit{}; getrlimit(resource, &limit) == 0)
      lowest = std::min<uint64_t>(lowest, limit.rlim_cur);
  }
  return lowest;
}

std::string no_spare_memory_error() {
  const MemoryLimit limit = recent_memory_limit();
  const uint64_t ulimit = address_ulimit();
  return "OOM the command needs more memory than is left of " +
         (ulimit < limit.bytes ? formatted("the ulimit of {} MB", ulimit >> 20)
                               : memory_limit_text(limit));
}

}  // namespace cobnut
