#include "executor/background/shard_schedule.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "keyspace/upkeep.h"
#include "shard/shard_sum.h"

namespace cobnut {
namespace {

constexpr int64_t kCreditOfVisit = 1000;

}  // namespace

ShardAgenda::~ShardAgenda() {
  for (const TendedShard& tended : shards_) {
    tended.shard->lock.report_next_holder(nullptr);
    tended.shard->keyspace.upkeep().watch_deadlines(nullptr);
  }
}

// After a quiet time the credit suffices for all shards twice, as FLUSHALL may need it.
void ShardAgenda::choose(int64_t now_ms) {
  const int64_t passed_ms = std::max<int64_t>(now_ms - std::exchange(credited_ms_, now_ms), 0);
  credit_ = std::min(credit_ + passed_ms * kRoutinePerSecond,
                     2 * kCreditOfVisit * static_cast<int64_t>(shards_.size()));
  const int64_t unix_ms = moment_at(now_ms).unix_ms;
  const bool had_news = has_news_.exchange(false);
  if (had_news) choose_routine();
  if (had_news || due_ms_ <= unix_ms) choose_due(unix_ms);
}

bool ShardAgenda::spend_credit() {
  if (credit_ < kCreditOfVisit) return false;
  credit_ -= kCreditOfVisit;
  return true;
}

void ShardAgenda::choose_routine() {
  if (wants_all_.exchange(false)) {
    for (TendedShard& tended : shards_) tended.news.raise(NewsFlag::kRoutine);
  }
  for (size_t passed = 0; passed < shards_.size(); passed++, next_routine_++) {
    TendedShard& tended = shards_[next_routine_ % shards_.size()];
    if (!tended.news.has(NewsFlag::kRoutine)) continue;
    if (!spend_credit()) return ask_for_tick();
    push_chosen(tended);
  }
}

void ShardAgenda::choose_due(int64_t unix_ms) {
  due_ms_ = INT64_MAX;
  for (TendedShard& tended : shards_) {
    if (tended.is_chosen) continue;
    if (tended.due_ms <= unix_ms || tended.news.has(NewsFlag::kUrgent)) {
      push_chosen(tended, !spend_credit());
    } else {
      due_ms_ = std::min(due_ms_, tended.due_ms);
    }
  }
}

void ShardAgenda::push_chosen(TendedShard& tended, bool only_expires) {
  tended.only_expires = only_expires;
  if (!std::exchange(tended.is_chosen, true)) chosen_.push_back(&tended);
}

TendedShard& ShardAgenda::take_chosen() {
  TendedShard& tended = *chosen_.front();
  chosen_.pop_front();
  tended.is_chosen = false;
  return tended;
}

// A visit that only expires counts as any other holder, so a whole one follows.
void ShardAgenda::end_visit(TendedShard& tended) {
  tended.news.clear(NewsFlag::kUrgent);
  tended.due_ms = tended.shard->keyspace.upkeep().watch_deadlines(&tended.news);
  due_ms_ = std::min(due_ms_, tended.due_ms);
  if (tended.only_expires) return;
  tended.news.clear(NewsFlag::kRoutine);
  versions_.report_next_holder(*tended.shard, tended.news);
}

}  // namespace cobnut
