#include "memory/reservation.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <deque>

#include "memory/memory_limit.h"

namespace cobnut {
namespace {

// Reserves all that a large owner can get. No page becomes resident.
void reserve_all_memory(std::deque<MemoryReservation>& owners) {
  for (size_t bytes = read_memory_limit().bytes; bytes > MemoryReservation::kSmallBytes;) {
    if (!owners.emplace_back().take(bytes)) bytes = bytes / 2;
  }
}

}  // namespace

TEST_CASE("a reservation counts before its memory is resident, until it is released") {
  constexpr size_t kLarge = 8 * MemoryReservation::kSmallBytes;
  std::deque<MemoryReservation> owners;
  reserve_all_memory(owners);
  CHECK(!MemoryReservation().take(kLarge));
  CHECK(!reserve_for_turn(kLarge));
  CHECK(MemoryReservation().take(MemoryReservation::kSmallBytes));
  CHECK(memory_overdraft() == 0);
  for (MemoryReservation& owner : owners) owner.release();
  CHECK(MemoryReservation().take(kLarge));
  CHECK(reserve_for_turn(kLarge));
  release_turn_memory();
}

TEST_CASE("a refused reservation stays refused") {
  MemoryReservation memory;
  CHECK(memory.take(1));
  CHECK(!memory.take(SIZE_MAX));
  CHECK(memory.is_refused());
  CHECK(!memory.take(1));
}

}  // namespace cobnut
