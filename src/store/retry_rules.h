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
struct WriteAttempt {
  StoreFailure::Kind kind;
  bool is_through = false;
  int64_t now_ms = 0;
  int64_t grace_ms = 0;  // how long a refused write may wait for others
  uint64_t sweep = 0;
  // The last sweep in which the store has taken a write; 0: none, or too many have failed since.
  uint64_t passed_sweep = 0;
  bool has_new_columns = false;  // the table had changed
  // These three were true before the write was sent.
  uint64_t recovered_writes = 0;  // Stores::recovered_writes
  bool was_last_pending = false;  // nothing else of its map was to be sent
  bool others_have_tried = true;  // the other maps have tried all their earlier changes
};

struct RetryDecision {
  bool is_key_specific;  // the store works for others
  // Write-through gets the error, and write-behind is set aside. If `retry_state` still plans a
  // try, that goes on too.
  bool gives_up;
  RetryState retry_state;
};
RetryDecision decide_retry(RetryState retry_state, const WriteAttempt& attempt);

// Batches shrink until they pass, and grow again while the store is quick.
class BatchSize {
 public:
  static constexpr size_t kKeysMax = 1000;

  size_t keys() const { return singles_ > 0 ? 1 : keys_; }
  void note_passed(size_t keys, int64_t took_ms);
  void note_failed(size_t keys);
  void note_cut_off(size_t keys);  // it has failed for a slow statement

 private:
  size_t keys_ = kKeysMax;
  bool has_failed_ = false;  // the last batch
  size_t singles_ = 0;       // so many of the next batches have one key
};

// How long a SQL database may spend on a batch.
struct WriteLimits {
  int64_t lock_wait_ms = 0;
  int64_t statement_ms = 0;  // 0: as long as the whole batch
  int64_t timeout_ms = 0;    // if this is more than the usual timeout
};

// Keeps locked rows and slow statements from holding up other keys.
class WaitBudget {
 public:
  // A write that takes longer is slow.
  static int64_t slow_ms(int64_t store_timeout_ms);

  // `cut_off_ms`: RetryState::slow_ms.
  WriteLimits limits(int64_t statement_ms, int64_t cut_off_ms, int64_t now_ms) const;
  void note_try_again(const WriteLimits& limits, int64_t now_ms);  // the store has said "later"

 private:
  int64_t short_waits_until_ms_ = 0;
};

}  // namespace cobnut::store
