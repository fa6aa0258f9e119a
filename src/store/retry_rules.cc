#include "store/retry_rules.h"

#include <algorithm>

#include "store/store_program.h"

namespace cobnut::store {
namespace {

// A write must fail this often before later writes may overtake it. One failure may be chance.
constexpr uint32_t kFailuresOfKey = 3;
// The longest pause between two tries of a write that is not given up yet.
constexpr int64_t kPassingMostMs = 5000;
constexpr int64_t kPatientLockMs = 100, kHastyLockMs = 1;

}  // namespace

RetryDecision decide_retry(RetryState retry_state, const WriteAttempt& attempt) {
  using Kind = StoreFailure::Kind;
  retry_state.failures++;
  if (retry_state.failures == 1) {
    retry_state.first_ms = attempt.now_ms;
    retry_state.first_period = attempt.period;
  }
  const bool is_key_specific = attempt.passed_period >= retry_state.first_period;
  const bool is_parked = attempt.kind == Kind::kFailed && retry_state.failures >= kFailuresOfKey;
  const bool gives_up = is_parked && (is_key_specific || attempt.is_through);
  const int64_t back_off = back_off_ms(retry_state.failures);
  retry_state.retry_ms =
      attempt.now_ms + (gives_up ? back_off : std::min(back_off, kPassingMostMs));
  return {is_key_specific || attempt.kind == Kind::kTryAgain, is_parked, gives_up, retry_state};
}

int64_t pause_after(const StoreFailure& failure, bool is_key_specific, uint32_t& failed_batches) {
  constexpr uint32_t kFailedBatchesMax = 16;
  constexpr int64_t kPauseMs = 100, kSlowDownMostMs = 1000;
  const bool asks_to_slow_down = failure.kind == StoreFailure::Kind::kSlowDown;
  if (is_key_specific && !asks_to_slow_down) return 0;
  failed_batches++;
  if (!asks_to_slow_down) return failed_batches >= kFailedBatchesMax ? kPauseMs : 0;
  if (failure.wait_ms > 0) return failure.wait_ms;
  return std::min(back_off_ms(failed_batches), kSlowDownMostMs);
}

bool leaves_doubt(const StoreSource& source, const StoreFailure& failure, size_t writes) {
  using Kind = StoreFailure::Kind;
  if (failure.ends_session()) return !failure.is_unstored;
  if (source.is_sql()) return false;  // A SQL store has rolled the transaction back.
  // A user's store program may apply a batch write by write, and keep the writes before the error.
  if (source.kind != "http") return writes > 1;
  // An HTTP service, or a proxy in front of it, may answer 5xx or a redirect although the write is
  // stored.
  return failure.kind != Kind::kRefused && failure.kind != Kind::kTryAgain &&
         !failure.cause.starts_with("HTTP 4");
}

// A quick success doubles the batch size, unless the previous batch has failed. In that case, this
// batch was only the first half of the failed one, and the bad key is probably in the next batch.
void BatchSize::note_passed(size_t keys, int64_t took_ms) {
  constexpr int64_t kQuickMs = 1000, kSlowMs = 3000;
  if (took_ms > kSlowMs) return note_failed(keys);
  if (!has_failed_ && took_ms < kQuickMs) keys_ = std::min(2 * keys_, kKeysMax);
  has_failed_ = false;
  if (singles_ > 0) singles_--;
}

// Halves the smaller of `keys` and the old limit. (A batch may exceed the limit to keep a client
// request together.) If the batch was a single request, `keys` itself is halved, so that the
// request is split in two.
void BatchSize::note_failed(size_t keys, uint64_t request) {
  if (keys > 1) keys_ = ((request != 0 ? keys : std::min(keys, keys_)) + 1) / 2;
  if (keys > 1 && request != 0) split_request_ = request;
  has_failed_ = true;
  if (singles_ > 0) singles_--;
}

// After a statement timeout, the batch's keys are sent one by one. Halving the batch would wait for
// the slow statement again in each half that contains it.
void BatchSize::note_cut_off(size_t keys) {
  constexpr size_t kSinglesMax = 128;
  if (keys > 1 && keys <= kSinglesMax) singles_ = keys;
}

int64_t WaitBudget::slow_ms(int64_t store_timeout_ms) {
  return std::clamp<int64_t>(store_timeout_ms / 4, 250, 5000);
}

// A write that was cancelled as too slow gets more time with each try, so that it can finish.
WriteLimits WaitBudget::limits(int64_t statement_ms, int64_t cut_off_ms, int64_t now_ms) const {
  constexpr int64_t kWriteMostMs = 3'600'000;
  const bool is_hasty = cut_off_ms == 0 && now_ms < short_waits_until_ms_;
  return {is_hasty ? kHastyLockMs : kPatientLockMs, statement_ms,
          std::min(4 * cut_off_ms, kWriteMostMs)};
}

// After a batch has waited 100 ms in vain for a row lock, the lock timeout drops to 1 ms for 400
// ms. So lock waits take at most about a fifth of the writer's time. The timeout then goes back to
// 100 ms, because a write to a busy row might never get its lock within 1 ms.
void WaitBudget::note_try_again(const WriteLimits& limits, int64_t now_ms) {
  if (limits.lock_wait_ms == kPatientLockMs) short_waits_until_ms_ = now_ms + 4 * kPatientLockMs;
}

}  // namespace cobnut::store
