#include "store/retry_rules.h"

#include <doctest/doctest.h>

namespace cobnut::store {
namespace {

using Kind = StoreFailure::Kind;

// The number of the try that gives up; 0: none of 100 does.
uint32_t tries_until_given_up(WriteAttempt attempt) {
  RetryState retry_state;
  for (attempt.period = 5, attempt.now_ms = 1; retry_state.failures < 100; attempt.period++) {
    const RetryDecision decision = decide_retry(retry_state, attempt);
    retry_state = decision.retry_state;
    if (decision.gives_up) return retry_state.failures;
    REQUIRE(retry_state.retry_ms >= attempt.now_ms);
    attempt.now_ms = retry_state.retry_ms;
  }
  return 0;
}

}  // namespace

TEST_CASE("O11: an unknown error belongs to a write-behind only if others have passed beside it") {
  CHECK(tries_until_given_up({.kind = Kind::kFailed, .passed_period = 4}) == 0);
  CHECK(tries_until_given_up({.kind = Kind::kFailed, .passed_period = 5}) == 3);
  CHECK(tries_until_given_up({.kind = Kind::kFailed, .is_through = true}) == 3);
}

TEST_CASE("O11: a lock, a rate limit and an outage set nothing aside") {
  for (const Kind kind : {Kind::kTryAgain, Kind::kSlowDown, Kind::kUnavailable})
    CHECK(tries_until_given_up({.kind = kind, .is_through = true, .passed_period = 9}) == 0);
}

TEST_CASE("batches shrink after a failure or a slow answer, and grow after quick ones") {
  BatchSize size;
  size.note_failed(1000);
  size.note_passed(500, 1);
  CHECK(size.keys() == 500);
  size.note_passed(500, 5000);
  CHECK(size.keys() == 250);
  for (int i = 0; i < 5; i++) size.note_passed(size.keys(), 1);
  CHECK(size.keys() == BatchSize::kKeysMax);
}

TEST_CASE("O11: after a wait in vain, batches do not wait for locks for a while") {
  WaitBudget budget;
  int64_t now_ms = 1;
  for (int locked_rows = 0; locked_rows < 100; locked_rows++) {
    const WriteLimits limits = budget.limits(0, 0, now_ms);
    budget.note_try_again(limits, now_ms += limits.lock_wait_ms);
  }
  CHECK(now_ms == 200);
  CHECK(budget.limits(0, 0, 501).lock_wait_ms == 100);
  CHECK(budget.limits(0, 10'000, now_ms).lock_wait_ms == 100);
  CHECK(budget.limits(0, 10'000, now_ms).timeout_ms == 40'000);
}

}  // namespace cobnut::store
