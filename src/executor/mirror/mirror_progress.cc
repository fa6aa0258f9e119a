#include "executor/mirror/mirror_progress.h"

#include <algorithm>

#include "base/assert.h"

namespace cobnut {

// Holds the mutex for one change. At its end, it checks the state and publishes it.
class COBNUT_THREAD_SAFETY(scoped_lockable) ProgressTracker::Change {
 public:
  explicit Change(ProgressTracker* tracker)
      COBNUT_THREAD_SAFETY(acquire_capability(tracker->mutex_))
      : tracker_(tracker), lock_(tracker->mutex_) {}
  ~Change() COBNUT_THREAD_SAFETY(release_capability()) {
    tracker_->check_invariants();
    tracker_->publish();
  }

 private:
  ProgressTracker* const tracker_;
  const MutexLock lock_;
};

void ProgressTracker::check_invariants() const {
  ASSERT(state_.starts <= state_.resets && state_.gaps <= state_.losses);
  ASSERT(state_.scanned_resets <= state_.resets && state_.scanned_gaps <= state_.gaps);
  ASSERT_EQ(state_.settled + queue_.size(), state_.marked);
  ASSERT_EQ(state_.queue_bytes == 0, queue_.empty());
  ASSERT(state_.last_lost <= state_.last_needed && state_.last_needed <= state_.marked);
  ASSERT_OP(state_.last_arrival, <=, state_.marked);
}

// A reader that sees a new reset must not trust the scan before it, so is_scanned_ comes first.
// Equal values are not stored, since that would take the cache line from the readers.
void ProgressTracker::publish() {
  if (is_scanned() != state_.is_scanned()) is_scanned_.store(state_.is_scanned());
  if (resets() != state_.resets) resets_.store(state_.resets);
}

MirrorProgress ProgressTracker::now() const {
  const MutexLock lock(mutex_);
  return state_;
}

MirrorStats ProgressTracker::stats(uint64_t role_epoch, int64_t now_ms,
                                   int64_t max_stale_ms) const {
  const MutexLock lock(mutex_);
  MirrorStats stats;
  if (const std::optional<int64_t> as_of_ms = state_.as_of_ms(role_epoch)) {
    stats.age_ms = std::max<int64_t>(now_ms - *as_of_ms, 0);
    stats.serves = now_ms < *as_of_ms + max_stale_ms;
  }
  stats.state = stats.serves && state_.is_whole() ? MirrorState::kWhole : MirrorState::kFilling;
  if (state_.trouble != MirrorState::kWhole) {
    stats.state = state_.trouble;
    stats.cause = trouble_cause_;
  }
  stats.method = state_.age.method;
  stats.method_cause = method_cause_;
  stats.pass_ms = static_cast<uint64_t>(state_.age.pass_ms);
  const bool repeats = stats.method > MirrorMethod::kFollow;
  const int64_t holding_ms = state_.age.pass_ms * (repeats ? MirrorAge::kPassesPerBound : 1);
  if (holding_ms > max_stale_ms) stats.holding_ms = static_cast<uint64_t>(holding_ms);
  stats.pending_keys = queue_.size();
  return stats;
}

// ---- the queue

bool ProgressTracker::enqueue(Bytes key, bool is_new) {
  const Change change(this);
  if (is_new && state_.queue_bytes > MirrorProgress::kQueueBytesMax) {
    add_gap();
    return false;
  }
  queue_.emplace_back(key);
  state_.queue_bytes += MirrorProgress::bytes_of(key);
  state_.marked++;
  return true;
}

std::vector<std::string> ProgressTracker::next_keys(size_t count_max, uint64_t* last) const {
  const MutexLock lock(mutex_);
  const size_t count = std::min(count_max, queue_.size());
  *last = state_.settled + count;
  return {queue_.begin(), queue_.begin() + static_cast<ptrdiff_t>(count)};
}

void ProgressTracker::settle_up_to(uint64_t last) {
  const Change change(this);
  for (; state_.settled < last; state_.settled++) {
    state_.queue_bytes -= MirrorProgress::bytes_of(queue_.front());
    queue_.pop_front();
  }
}

// ---- what memory may lack

void ProgressTracker::reset() {
  const Change change(this);
  state_.resets++;
}

void ProgressTracker::start_over() {
  const Change change(this);
  if (state_.settled < std::max(state_.last_lost, state_.last_arrival)) add_gap();
  state_.starts++;
  state_.resets++;
  queue_.clear();
  state_.queue_bytes = 0;
  state_.settled = state_.marked;
}

void ProgressTracker::note_gap() {
  const Change change(this);
  add_gap();
}

// The role is read under the mutex, so that an earlier one cannot replace a later one.
void ProgressTracker::add_gap() {
  state_.gaps++;
  state_.losses++;
  state_.age.forget();
  if (const uint64_t role = role_(); role != MirrorProgress::kNoRole) state_.gap_role_epoch = role;
}

void ProgressTracker::await_marked() {
  const Change change(this);
  state_.last_needed = state_.last_lost = state_.marked;
}

void ProgressTracker::note_loss() {
  const Change change(this);
  state_.last_needed = state_.last_lost = state_.marked;
  state_.losses++;
}

// The mutex keeps note_scanned() from finishing the directory meanwhile.
std::optional<std::vector<std::string>> ProgressTracker::keys_of_new_slot(uint32_t slot,
                                                                          uint64_t role_epoch) {
  using enum KeyDirectory::State;
  const Change change(this);
  const KeyDirectory::State listed = directory_.state(role_epoch);
  if ((listed == kListing || listed == kComplete) &&
      state_.queue_bytes <= MirrorProgress::kQueueBytesMax) {
    state_.awaits_scan |= listed == kListing;
    std::vector<std::string> names = directory_.keys_in(slot);
    if (directory_.state(role_epoch) == listed) return names;  // Otherwise it has just overflowed.
  }
  add_gap();
  return std::nullopt;
}

void ProgressTracker::note_arrival() {
  const Change change(this);
  state_.last_arrival = state_.marked;
}

// A repeated pass leaves a whole map whole.
void ProgressTracker::note_scanned(uint64_t resets, uint64_t gaps) {
  const Change change(this);
  if (!state_.is_scanned()) state_.last_needed = state_.marked;
  if (std::exchange(state_.awaits_scan, false))
    state_.last_needed = state_.last_lost = state_.marked;
  directory_.finish_scan();
  state_.scanned_gaps = gaps;
  state_.scanned_resets = resets;
}

void ProgressTracker::set_trouble(MirrorState trouble, std::string cause) {
  const Change change(this);
  state_.trouble = trouble;
  trouble_cause_ = std::move(cause);
}

// ---- the age

void ProgressTracker::note_pass(uint64_t role_epoch, int64_t began_ms, uint64_t gaps) {
  const Change change(this);
  if (gaps != state_.gaps) return;
  state_.age.pass_began_ms = began_ms;
  state_.age.advance(role_epoch, began_ms);
}

void ProgressTracker::note_followed(uint64_t role_epoch, int64_t as_of_ms, int64_t max_stale_ms) {
  const Change change(this);
  if (state_.is_whole() && !state_.age.needs_passes(max_stale_ms))
    state_.age.advance(role_epoch, as_of_ms);
}

void ProgressTracker::inherit(uint64_t role_epoch, int64_t as_of_ms) {
  const Change change(this);
  if (!state_.may_inherit(role_epoch)) return;
  state_.age.advance(role_epoch, as_of_ms);
  state_.inherited_role_epoch = role_epoch;
}

void ProgressTracker::promise(int64_t as_of_ms) {
  const Change change(this);
  state_.age.promise(as_of_ms);
}

void ProgressTracker::order_pass(int64_t after_ms) {
  const Change change(this);
  state_.age.ordered_ms = std::max(state_.age.ordered_ms, after_ms);
}

void ProgressTracker::set_method(MirrorMethod method, std::string cause) {
  const Change change(this);
  state_.age.method = method;
  method_cause_ = std::move(cause);
}

void ProgressTracker::set_pass_ms(int64_t pass_ms) {
  const Change change(this);
  state_.age.pass_ms = pass_ms;
}

}  // namespace cobnut
