// Decides what becomes of a write that the store has not taken, and how large the next batch is. No
// list of error codes can tell a bad key from a bad store. So these rules blame a key only if other
// writes have passed meanwhile (O11).
//
// Nothing here does I/O or takes a lock. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>

#include "config/map_definition.h"
#include "store/store_failure.h"

namespace cobnut::store {

// The record of the failed attempts to write one unit, which is a step or a request
// (change_queue.h).
struct RetryState {
  uint32_t failures = 0;
  int64_t first_ms = 0;  // when the first attempt failed
  // The time of the next retry. A refused write instead waits at most until then for the writes of
  // other maps.
  int64_t retry_ms = 0;
  uint64_t first_period = 0;      // the MapWriter::period in which the first attempt failed
  uint64_t recovered_writes = 0;  // value of Stores::recovered_writes before the last attempt
  // How long the last attempt ran before it was cut off, or 0 if it was not cut off.
  int64_t slow_ms = 0;
};

// What the writer knows when one unit has failed by itself, with another error than a refusal.
struct WriteAttempt {
  StoreFailure::Kind kind;
  bool is_through = false;
  int64_t now_ms = 0;
  uint64_t period = 0;  // It rises whenever further steps of the map become due.
  // The last period in which the store has taken a write. It is 0 if there is none, or if so many
  // keys have failed since that it proves nothing.
  uint64_t passed_period = 0;
};

struct RetryDecision {
  bool is_key_specific;  // whether the store is known to work for other keys
  bool is_parked;        // whether other steps stop waiting for this one
  // If it is true, a write-through gets the error. A write-behind is set aside, but is still
  // retried.
  bool gives_up;
  RetryState retry_state;
};
RetryDecision decide_retry(RetryState retry_state, const WriteAttempt& attempt);

// Returns how many milliseconds a map sends nothing after a failed batch. It adds the batch to
// `failed_batches` if the store may be to blame.
int64_t pause_after(const StoreFailure& failure, bool is_key_specific, uint32_t& failed_batches);

// Returns true if a write may have been stored although its batch has failed (O14). `writes` is the
// size of that batch.
bool leaves_doubt(const StoreSource& source, const StoreFailure& failure, size_t writes);

// The limit for the keys of a batch. It shrinks until batches pass, and grows again while the store
// answers quickly.
class BatchSize {
 public:
  static constexpr size_t kKeysMax = 1000;

  size_t keys() const { return singles_ > 0 ? 1 : keys_; }
  void note_passed(size_t keys, int64_t took_ms);
  // `request` has made all steps of the batch, or is 0. It is then the only one that may be split.
  void note_failed(size_t keys, uint64_t request = 0);
  // Whether a batch that has a step of this request should have them all.
  bool keeps_whole(uint64_t request) const {
    return singles_ == 0 && request != 0 && request != split_request_;
  }
  // The database has cut off a slow statement of the batch. If the batch was small, its keys are
  // now sent one by one.
  void note_cut_off(size_t keys);

 private:
  size_t keys_ = kKeysMax;
  bool has_failed_ = false;  // whether the last batch has failed
  size_t singles_ = 0;       // how many of the next batches have only one key
  uint64_t split_request_ = 0;
};

// How long a SQL database may spend on a batch.
struct WriteLimits {
  int64_t lock_wait_ms = 0;
  int64_t statement_ms = 0;  // 0 lets one statement take as long as the whole batch.
  int64_t timeout_ms = 0;    // It counts only if it exceeds the map's usual timeout.
};

// Chooses the time limits of each batch, so that locked rows and slow statements do not hold up
// other keys.
class WaitBudget {
 public:
  // Returns after how many milliseconds a write counts as slow.
  static int64_t slow_ms(int64_t store_timeout_ms);

  // `cut_off_ms` is how long the last attempt of these writes ran before it was cut off, or 0.
  WriteLimits limits(int64_t statement_ms, int64_t cut_off_ms, int64_t now_ms) const;
  // The store has answered a batch that had these limits with "later", as for a locked row. The
  // next batches then hardly wait for locks.
  void note_try_again(const WriteLimits& limits, int64_t now_ms);

 private:
  int64_t short_waits_until_ms_ = 0;
};

}  // namespace cobnut::store
