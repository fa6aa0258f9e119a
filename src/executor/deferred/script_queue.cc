#include "executor/deferred/script_queue.h"

#include <utility>

#include "base/clock.h"
#include "base/prefetch.h"
#include "executor/home_loop.h"
#include "shard/ordered_lock.h"

namespace cobnut {

ScriptLine::ScriptLine(HomeLoop& home)
    : home_(home), prefetcher_(home.server.shards), token_shards_(home.server) {
  home.token_shards = &token_shards_;
}

void ScriptLine::run() {
  if (added_.empty() && waiting_.empty()) return wake_next();
  if (added_.size() > 1) prefetch_keys();
  for (LinedScript* script : added_) {
    if (script->has_token) {
      waiting_.push_back(script);
    } else {
      start(script);
    }
  }
  added_.clear();
  if (!waiting_.empty() && !has_lent_token_ && (!has_asked_ || sequencer().offers_token(*this)))
    run_with_token();
  // Only now, so that other loops have the token meanwhile.
  for (Message* reply : replies_) reply->deliver();
  replies_.clear();
}

void ScriptLine::run_soon() {
  if (is_called_.exchange(true)) return;
  home_.port.post_call([this] {
    is_called_.exchange(false);
    run();
  });
}

void ScriptLine::wake_next() {
  if (std::exchange(owes_wake_, false)) sequencer().wake_next();
}

// Once for each wait: a slow script elsewhere must not slow down each turn of this loop. If it was
// in vain, the loop with the token may lack a core. Then the next waits do not spin.
bool ScriptLine::run_after_spinning() {
  constexpr int64_t kTurnOfScriptsUs = 2 * Patience::kUsualUs;
  constexpr size_t kWaitsAfterFailure = 16;
  if (!has_asked_ || has_spun_) return false;
  if (waits_without_spin_ > 0) {
    waits_without_spin_--;
    has_spun_ = true;
    return false;
  }
  for (Patience patience(kTurnOfScriptsUs); !sequencer().offers_token(*this);) {
    if (!home_.port.idle()) return false;
    if (patience.pause()) continue;
    waits_without_spin_ = kWaitsAfterFailure;
    has_spun_ = true;
    return false;
  }
  run();
  return true;
}

void ScriptLine::run_with_token() {
  has_asked_ = !sequencer().take_token(*this);
  if (has_asked_) return;
  has_spun_ = false;
  const int64_t began_ns = coarse_clock_ns();
  for (size_t i = 0; i < kScriptsAtOnce && !waiting_.empty(); i++) {
    LinedScript* const script = waiting_.front();
    waiting_.pop_front();
    has_lent_token_ = !start(script);
    if (has_lent_token_) return;
    if (coarse_clock_ns() != began_ns) break;
  }
  take_token_back();
}

void ScriptLine::take_token_back() {
  has_lent_token_ = false;
  owes_wake_ = true;
  sequencer().give_token_back(home_.port, true);
  if (!waiting_.empty()) run_soon();
}

// True: the script has ended, and is gone. Messages do not interrupt the wait, since a script can
// only queue afterwards, and would keep the token for longer.
bool ScriptLine::start(LinedScript* script) {
  Patience patience;
  if (enter_in_order(script->locks, LockMode::kAlone, home_.port, patience, false) ==
      Entering::kEntered)
    return script->run_entered(home_.port, replies_);
  home_.counters.transactions_queued.add();
  submit(script, home_.port);
  return false;
}

// As a reader, and before the token is taken: so it keeps nobody waiting for long.
void ScriptLine::prefetch_keys() {
  for (const LinedScript* script : added_) prefetch_for_writing(script->locks.front());
  for (const LinedScript* script : added_) {
    const Request request = script->request();
    const KeyRange range = key_range(*request.spec, request.args.words());
    for (size_t i = 0; range.count <= Prefetcher::kEntriesAtOnce && i < range.count; i++) {
      const Position position = key_position(request.args[range.word(i)]);
      if (home_.entered.enter(home_.server.shards.index_of(position), LockMode::kShared))
        prefetcher_.add_inner(script->db(), position, true);
    }
  }
  prefetcher_.warm_inner();
  home_.entered.leave();
}

}  // namespace cobnut
