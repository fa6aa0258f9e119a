#include "executor/background/shard_schedule.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "keyspace/upkeep.h"
#include "shard/shard_sum.h"

namespace cobnut {
namespace {

constexpr int64_t kCreditOfVisit = 1000;

}  // namespace

ShardSchedule::~ShardSchedule() {
  for (const ScheduledShard& scheduled : shards_) {
    scheduled.shard->lock.report_next_holder(nullptr);
    scheduled.shard->keyspace.upkeep().watch_deadlines(nullptr);
  }
}

// After a quiet time the credit suffices for all shards twice, as FLUSHALL may need it.
void ShardSchedule::choose(int64_t now_ms) {
  const int64_t passed_ms = std::max<int64_t>(now_ms - std::exchange(credited_ms_, now_ms), 0);
  credit_ = std::min(credit_ + passed_ms * kRoutinePerSecond,
                     2 * kCreditOfVisit * static_cast<int64_t>(shards_.size()));
  const int64_t unix_ms = timestamp_at(now_ms).unix_ms;
  const bool had_new_work = has_new_work_.exchange(false);
  if (had_new_work) choose_routine();
  if (had_new_work || due_ms_ <= unix_ms) choose_due(unix_ms);
}

bool ShardSchedule::spend_credit() {
  if (credit_ < kCreditOfVisit) return false;
  credit_ -= kCreditOfVisit;
  return true;
}

void ShardSchedule::choose_routine() {
  if (wants_all_.exchange(false)) {
    for (ScheduledShard& scheduled : shards_) scheduled.work_flag.raise(WorkFlag::kRoutine);
  }
  for (size_t passed = 0; passed < shards_.size(); passed++, next_routine_++) {
    ScheduledShard& scheduled = shards_[next_routine_ % shards_.size()];
    if (!scheduled.work_flag.has(WorkFlag::kRoutine)) continue;
    if (!spend_credit()) return ask_for_tick();
    push_chosen(scheduled);
  }
}

void ShardSchedule::choose_due(int64_t unix_ms) {
  due_ms_ = INT64_MAX;
  for (ScheduledShard& scheduled : shards_) {
    if (scheduled.is_chosen) continue;
    if (scheduled.due_ms <= unix_ms || scheduled.work_flag.has(WorkFlag::kUrgent)) {
      push_chosen(scheduled, !spend_credit());
    } else {
      due_ms_ = std::min(due_ms_, scheduled.due_ms);
    }
  }
}

void ShardSchedule::push_chosen(ScheduledShard& scheduled, bool only_expires) {
  scheduled.only_expires = only_expires;
  if (!std::exchange(scheduled.is_chosen, true)) chosen_.push_back(&scheduled);
}

void ShardSchedule::pop_chosen() {
  first_chosen().is_chosen = false;
  chosen_.pop_front();
}

// A visit that only expires keys counts as any other holder of the lock, so a full visit follows.
void ShardSchedule::end_visit(ScheduledShard& scheduled) {
  DEBUG_ASSERT(scheduled.shard->lock.held());
  scheduled.work_flag.clear(WorkFlag::kUrgent);
  scheduled.due_ms = scheduled.shard->keyspace.upkeep().watch_deadlines(&scheduled.work_flag);
  due_ms_ = std::min(due_ms_, scheduled.due_ms);
  if (scheduled.only_expires) return;
  scheduled.work_flag.clear(WorkFlag::kRoutine);
  versions_.report_next_holder(*scheduled.shard, scheduled.work_flag);
}

}  // namespace cobnut
