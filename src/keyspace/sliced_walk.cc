#include "keyspace/sliced_walk.h"

#include <utility>

#include "base/clock.h"
#include "keyspace/table/scan.h"

namespace cobnut {

SlicedWalk::SlicedWalk(const Keyspace& keyspace)
    : cursors_(static_cast<size_t>(keyspace.databases()), scan_cursor_at(keyspace.first_slot())) {}

bool SlicedWalk::slice(Keyspace& keyspace, const Visit& visit, const GoesOn& goes_on) {
  constexpr int64_t kSliceUs = 50;
  constexpr size_t kKeysPerStep = 16;  // between two looks at the clock
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  const uint64_t end = scan_cursor_at(keyspace.first_slot() + keyspace.slot_count());
  for (size_t i = 0; i < cursors_.size(); i++) {
    const int db = static_cast<int>(i);
    std::optional<uint64_t>& cursor = cursors_[i];
    if (keyspace.size(db) == 0) cursor.reset();
    while (cursor) {
      cursor = keyspace.scan(db, *cursor, kKeysPerStep,
                             [&](Bytes key, const Entry& entry) { visit(db, key, entry); });
      if (cursor == end) cursor.reset();
      if (!goes_on() || monotonic_clock_us() >= deadline_us) return true;
    }
  }
  return false;
}

void SlicedWalk::swap_databases(int a, int b) {
  std::swap(cursors_[static_cast<size_t>(a)], cursors_[static_cast<size_t>(b)]);
}

}  // namespace cobnut
