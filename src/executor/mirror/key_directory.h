// The keys of all rows of a mirrored table, by slot. With them a master loads the rows of a new
// slot without a scan of the table (F19). The directory may also name rows that are gone.
// Any thread. A key takes its length and four bytes, and up to twice that between two compactions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"

namespace cobnut {

class KeyDirectory {
 public:
  static constexpr size_t kBytesMax = 64 << 20;  // about four million short keys

  enum class State : uint8_t {
    kMissing,   // No scan has begun in this role, or later keys have found no room.
    kListing,   // It has the keys that the scan has passed.
    kComplete,  // It has each key that the mirror would have if it owned all slots.
    kTooMany,   // The table does not fit, so this role does without a directory.
  };

  explicit KeyDirectory(size_t bytes_max = kBytesMax) : bytes_max_(bytes_max) {}

  State state(uint64_t role_epoch) const;
  void begin_scan(uint64_t role_epoch);
  void finish_scan();
  void add(uint32_t slot, Bytes key);  // Call it for each key that is scanned or reported.
  std::vector<std::string> keys_in(uint32_t slot) const;  // They are sorted, and distinct.

 private:
  struct Slot {
    std::string keys;  // Each follows its length.
    size_t compacted_bytes = 0;
  };

  void compact(Slot& slot) NEEDS(mutex_);

  const size_t bytes_max_;
  mutable Mutex mutex_;
  State state_ GUARDED_BY(mutex_) = State::kMissing;
  uint64_t role_epoch_ GUARDED_BY(mutex_) = UINT64_MAX;
  std::vector<Slot> slots_ GUARDED_BY(mutex_);  // It is empty in kMissing and kTooMany.
  size_t bytes_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
