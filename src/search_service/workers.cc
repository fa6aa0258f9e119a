#include "search_service/workers.h"

#include <algorithm>
#include <chrono>

#include "base/clock.h"
#include "base/log.h"

namespace cobnut::search_service {
namespace {

constexpr int64_t kPollUs = 1000;
constexpr int64_t kQuietPollUs = 25'000;  // after so long without a write
constexpr size_t kSegmentGrowth = 4;      // a small segment may be so many times its documents

bool has_backfill(const Workers::List& indexes) {
  return std::ranges::any_of(indexes, &LiveIndex::is_backfilling);
}

}  // namespace

class Workers::Maintenance final : public search::Budget {
 public:
  Maintenance(Workers& workers, const LiveIndex& index) : workers_(workers), index_(index) {}

 private:
  // Waiting queries shorten the turn. Yet a merge gets half of the time, since the dead count as
  // free memory long before it frees them.
  void checkpoint() override {
    if (workers_.threads_.is_stopping() || !index_.is_live()) return fail("the index has ended");
    const int64_t turn_us = workers_.is_wanted_.load() ? kPollUs / 10 : kPollUs;
    const int64_t now_us = monotonic_clock_us();
    if (now_us - fed_us_ < std::clamp(feeding_us_, turn_us, 10 * kPollUs)) return;
    workers_.feed();
    fed_us_ = monotonic_clock_us();
    feeding_us_ = fed_us_ - now_us;
  }

  Workers& workers_;
  const LiveIndex& index_;
  int64_t fed_us_ = monotonic_clock_us(), feeding_us_ = 0;  // when, and for how long
};

// ---- for other threads

bool Workers::replace(const List& ended, const List& begun) {
  const MutexLock lock(mutex_);
  const bool are_first = live_.empty() && !begun.empty();
  for (const IndexPointer& index : ended) std::erase(live_, index);
  ended_.insert(ended_.end(), ended.begin(), ended.end());
  live_.insert(live_.end(), begun.begin(), begun.end());
  copy_ = nullptr;
  return are_first || has_backfill(begun);
}

void Workers::wake() {
  is_wanted_.store(true);
  MutexLock lock(mutex_);
  while (threads_.running_threads() < thread_count_ && !threads_.is_stopping()) {
    const Status started = threads_.start(
        "search", [this] { run(); }, ThreadKind::kBackground);
    if (started.ok()) continue;
    if (!std::exchange(has_warned_, true))
      log::warning("search", "a search thread cannot start yet: {}", started.error());
    break;
  }
  lock.unlock();
  threads_.wake();
}

void Workers::stop() {
  MutexLock lock(mutex_);  // wake() starts no thread after this request.
  threads_.request_stop();
  lock.unlock();
  threads_.stop();
}

// ---- memory

bool Workers::is_out_of_memory() const {
  if (!is_over_hard_limit()) return false;
  for (const auto all = indexes(); const IndexPointer& index : *all) {
    if (index->queue.bytes() > 0 || index->index.may_shrink_by(0)) return false;
    index->queue.recount();  // A merge may have just ended.
  }
  return is_over_hard_limit();
}

bool Workers::is_over_hard_limit() const {
  const size_t limit = memory_limit.load();
  return limit > 0 && is_limit_hard.load() && server_.budget.used() > limit;
}

// What backfills may spend on segments that are not merged yet. A full cache lends them the size of
// a queue, or else it would merge after each slice.
size_t Workers::room() const {
  const size_t limit = memory_limit.load(), queue_bytes = backpressure_.queue_bytes_max.load();
  const size_t left = limit - std::min<size_t>(limit, server_.budget.used());
  if (limit == 0 || left > kSegmentGrowth * queue_bytes / 2) return kAmpleRoom;
  return is_limit_hard.load() ? left : std::max(left, queue_bytes);
}

bool Workers::may_read_keys(const List& all) const {
  if (is_over_hard_limit() || server_.pauses.has(PauseReason::kEvictionBehind)) return false;
  const size_t bytes = has_backfill(all) ? room() : kAmpleRoom;
  const auto may_shrink = [&](const IndexPointer& each) {
    return each->index.may_shrink_by(bytes);
  };
  return bytes == kAmpleRoom || std::ranges::none_of(all, may_shrink);
}

// ---- the threads

std::shared_ptr<const Workers::List> Workers::indexes() const {
  const MutexLock lock(mutex_);
  if (copy_ == nullptr) copy_ = std::make_shared<const List>(live_);
  return copy_;
}

void Workers::run() {
  while (!threads_.is_stopping()) {
    const bool has_fed = feed(), has_maintained = maintain();
    free_ended();
    if (!has_fed && !has_maintained) idle();
  }
}

void Workers::idle() {
  MutexLock lock(mutex_);
  if (is_wanted_.load()) return;
  const bool polls = !is_polled_ && !(live_.empty() && ended_.empty());
  is_polled_ |= polls;
  lock.unlock();
  if (!polls) return threads_.wait();
  const bool is_quiet = monotonic_clock_us() - busy_us_.load() > kQuietPollUs;
  threads_.wait_for(std::chrono::microseconds(is_quiet ? kQuietPollUs : kPollUs));
  lock.lock();
  is_polled_ = false;
}

// One turn for each queue and backfill. True: there was work.
bool Workers::feed() {
  is_wanted_.store(false);
  const auto all = indexes();
  const bool has_room = may_read_keys(*all);
  bool has_worked = false;
  for (const IndexPointer& index : *all) {
    if (index->queue.bytes() == 0 && !(has_room && index->has_keys_to_read())) continue;
    const int64_t began_us = monotonic_clock_us();
    busy_us_.store(began_us);
    if (index->queue.bytes() > 2 * ChangeQueue::kChunkBytes) threads_.wake_another();
    search::Budget unlimited;
    has_worked |= index->queue.build_next(ChangeQueue::ChunkFilter::kReady, unlimited);
    has_worked |= has_room && index->backfill(room() / kSegmentGrowth);
    index->count_work(monotonic_clock_us() - began_us);
  }
  return has_worked;
}

bool Workers::maintain() {
  const auto all = indexes();
  const size_t bytes = has_backfill(*all) ? room() : kAmpleRoom;
  bool has_worked = false;
  for (const IndexPointer& index : *all) {
    const bool shrinks = bytes != kAmpleRoom && index->index.may_shrink_by(bytes);
    if (!index->is_live() || !(shrinks || index->index.needs_maintenance())) continue;
    Maintenance budget(*this, *index);
    if (!(shrinks ? index->index.shrink_by(bytes, budget) : index->index.maintain(budget)))
      continue;
    has_worked = true;
    index->queue.recount();
    if (index->index.needs_maintenance()) threads_.wake_another();
  }
  return has_worked;
}

// A large index takes too long to free for the loop whose query has used it last.
void Workers::free_ended() {
  List unused;  // before the lock, so that they are freed outside of it
  const MutexLock lock(mutex_);
  for (IndexPointer& index : ended_) {
    if (index.use_count() == 1) unused.push_back(std::move(index));
  }
  std::erase(ended_, nullptr);
}

}  // namespace cobnut::search_service
