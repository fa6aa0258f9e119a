// What becomes of a write that the store has not taken, and of the next batch. No list of error
// codes can tell a bad key from a bad store, so these rules go by what else has passed (rule O11).
// Pure. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>

#include "config/map_definition.h"
#include "store/store_failure.h"

namespace cobnut::store {

// The record of the failed attempts to write one unit.
struct RetryState {
  uint32_t failures = 0;
  int64_t first_ms = 0;
  // The time of the next retry. A refused write waits at most until then for other maps.
  int64_t retry_ms = 0;
  uint64_t first_period = 0;      // its map's period when the first attempt failed
  uint64_t recovered_writes = 0;  // value of Stores::recovered_writes before the last attempt
  // How long the last attempt ran before it was cut off, or 0 if it was not cut off.
  int64_t slow_ms = 0;
};

// What the writer knows when one unit has failed by itself, and was not refused.
struct WriteAttempt {
  StoreFailure::Kind kind;
  bool is_through = false;
  int64_t now_ms = 0;
  uint64_t period = 0;  // It rises whenever further steps of the map become due.
  // The last period in which the store has taken a write; 0: none, or too many have failed since.
  uint64_t passed_period = 0;
};

struct RetryDecision {
  bool is_key_specific;  // the store works for others
  bool is_parked;        // other steps wait for it no longer
  // Write-through gets the error, and write-behind is set aside, though it is still retried.
  bool gives_up;
  RetryState retry_state;
};
RetryDecision decide_retry(RetryState retry_state, const WriteAttempt& attempt);

// Returns how long a map sends nothing after a failed batch. It counts the batches that have failed
// in a row, unless the store is known to work for other keys.
int64_t pause_after(const StoreFailure& failure, bool is_key_specific, uint32_t& failed_batches);

// Whether a write may have been stored although it has failed, in a batch of so many writes (O14).
bool leaves_doubt(const StoreSource& source, const StoreFailure& failure, size_t writes);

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
