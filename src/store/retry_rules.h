// What becomes of a write that the store has not taken, and of the next batch. No list of error
// codes can tell a bad key from a bad store, so these rules go by what else has passed (rule O11).
// Pure. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>

#include "shard/outbox.h"
#include "store/store_failure.h"

namespace cobnut::store {

// What the writer knows when one write has failed by itself.
struct Try {
  StoreFailure::Kind kind;
  bool is_through = false;
  int64_t now_ms = 0;
  int64_t patience_ms = 0;  // how long a refused write may wait for others
  uint64_t sweep = 0;
  // The last sweep in which the store has taken a write; 0: none, or too many have failed since.
  uint64_t passed_sweep = 0;
  bool has_new_columns = false;  // the table had changed
  // These three were true before the write was sent.
  uint64_t mended = 0;            // Stores::mended
  bool was_last_word = false;     // nothing else of its map was to be sent
  bool others_have_tried = true;  // the other maps have tried all their earlier changes
};

struct Judgement {
  bool is_of_key;  // the store works for others
  // Write-through gets the error, and write-behind is set aside. If `trouble` still plans a try,
  // that goes on too.
  bool gives_up;
  WriteTrouble trouble;
};
Judgement judge(WriteTrouble trouble, const Try& attempt);

// Batches shrink until they pass, and grow again while the store is quick.
class BatchSize {
 public:
  static constexpr size_t kKeysMax = 1000;

  size_t keys() const { return keys_; }
  void note_passed(size_t keys, int64_t took_ms);
  void note_failed(size_t keys);

 private:
  size_t keys_ = kKeysMax;
  bool has_failed_ = false;  // the last batch
};

}  // namespace cobnut::store
