// The rows that a mirror leaves out of its queries (F15). Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"

namespace cobnut {

class LeftOutRows {
 public:
  static constexpr size_t kKeysMax = 10'000;  // The limit counts for each of the two kinds.

  // -- The store has refused a key's row for its content. A read of that key must ask again.
  bool note_refused(Bytes key, std::string cause);  // False: there are too many.
  bool is_refused(Bytes key) const;
  // -- A row has only NULLs, so it makes no hash. Beyond the limit, such rows are not counted.
  void note_empty(Bytes key);
  // -- The last whole scan has found so many rows without a usable key.
  void note_keyless(uint64_t rows, std::string example);

  void erase(Bytes key);  // Its row is loaded, or gone.
  std::vector<std::string> keys() const;
  uint64_t count() const;
  std::string example() const;  // Names one row and its cause. It is empty if there is none.

 private:
  using Causes = std::map<std::string, std::string, std::less<>>;

  std::atomic<bool> has_keys_{false};
  mutable Mutex mutex_;
  Causes refused_ GUARDED_BY(mutex_), empty_ GUARDED_BY(mutex_);
  uint64_t keyless_ GUARDED_BY(mutex_) = 0;
  std::string keyless_example_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
