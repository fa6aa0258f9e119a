// Decides when a failed write is retried or given up, and how large the next batch is. An error
// code does not tell whether the key or the store is at fault. So a key is blamed only if the store
// has accepted other writes meanwhile (O11).
//
// Nothing here does I/O or takes a lock. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>

#include "config/map_definition.h"
#include "store/store_failure.h"

namespace cobnut::store {

// The history of the failed attempts to store one write-behind, or one request's write-throughs.
struct RetryState {
  uint32_t failures = 0;
  int64_t first_ms = 0;  // when the first attempt failed
  // When to retry. If the store has refused the write, this is a deadline instead: until then, the
  // write waits for other maps to insert a row that it may refer to.
  int64_t retry_ms = 0;
  // how many write-delay periods had ended when the first attempt failed
  uint64_t first_period = 0;
  // The server's count of successful retries, as of this write's last attempt. If the count has
  // grown, a row that this write needs may have arrived, so another retry is worthwhile.
  uint64_t recovered_writes = 0;
  // How long the last attempt ran until the database cancelled it as too slow, or 0 if it did not.
  int64_t slow_ms = 0;
};

// The input of decide_retry(), about a write that was sent alone and has failed (not kRefused).
struct WriteAttempt {
  StoreFailure::Kind kind;
  bool is_through = false;
  int64_t now_ms = 0;
  uint64_t period = 0;  // how many write-delay periods of the map have ended
  // The value of `period` when the store last accepted a write, which shows that the store works.
  // It is 0 if the store has accepted none, or if many keys have failed since.
  uint64_t passed_period = 0;
};

struct RetryDecision {
  bool is_key_specific;  // whether the failure is blamed on this key, and not on the store
  bool is_parked;        // whether later writes may overtake this one
  // Whether the write is given up. A write-through's client then gets the error. A write-behind is
  // set aside (dead-lettered), but is still retried.
  bool gives_up;
  RetryState retry_state;
};
RetryDecision decide_retry(RetryState retry_state, const WriteAttempt& attempt);

// Returns for how many milliseconds a map stops sending after a failed batch. It increments
// `failed_batches` if the store, and not a key, may be at fault.
int64_t pause_after(const StoreFailure& failure, bool is_key_specific, uint32_t& failed_batches);

// Returns true if the store may have kept a write of a failed batch of `writes` writes. The client
// must then not be told "not stored" (O14).
bool leaves_doubt(const StoreSource& source, const StoreFailure& failure, size_t writes);

// The maximum number of keys in a batch of writes. It shrinks until batches succeed, and grows
// again while the store answers quickly.
class BatchSize {
 public:
  static constexpr size_t kKeysMax = 1000;

  size_t keys() const { return singles_ > 0 ? 1 : keys_; }
  void note_passed(size_t keys, int64_t took_ms);
  // Halves the size limit after a batch of `keys` keys has failed. If all keys came from one client
  // request, `request` is its id, and its writes may now be split across batches. Otherwise pass 0.
  void note_failed(size_t keys, uint64_t request = 0);
  // Returns true if all writes of this client request should go into the same batch.
  bool keeps_whole(uint64_t request) const {
    return singles_ == 0 && request != 0 && request != split_request_;
  }
  // Notes that the database has cancelled a slow statement of a batch. If the batch was small, its
  // keys are now sent one by one.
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
  int64_t timeout_ms = 0;    // for the whole batch; it can only extend the map's store-timeout
};

// Chooses the time limits of each batch, so that locked rows and slow statements do not hold up
// other keys.
class WaitBudget {
 public:
  // Returns after how many milliseconds a write counts as slow.
  static int64_t slow_ms(int64_t store_timeout_ms);

  // `cut_off_ms` is how long the batch's last attempt ran until it was cancelled as too slow, or 0.
  WriteLimits limits(int64_t statement_ms, int64_t cut_off_ms, int64_t now_ms) const;
  // Notes that a batch, sent with `limits`, has failed on a locked row (kTryAgain). For the next
  // 400 ms, batches hardly wait for row locks.
  void note_try_again(const WriteLimits& limits, int64_t now_ms);

 private:
  int64_t short_waits_until_ms_ = 0;
};

}  // namespace cobnut::store
