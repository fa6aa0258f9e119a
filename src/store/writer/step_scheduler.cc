#include "store/writer/step_scheduler.h"

#include <algorithm>

#include "store/attempts/attempt_keeper.h"

namespace cobnut::store {
namespace {

// A step can leave an outbox, or return to it with its slot, without a new sequence number, and the
// scanner then misses the change. So the queue is compared with the outboxes at this interval,
// which is called a review.
constexpr int64_t kReviewEveryMs = 1000;

bool is_outbox_half_full(const MapWriter& map) {
  const LiveTuning& tuning = map.store.tuning;
  return 2 * map.usage().steps.load() >= tuning.queue_keys.load() ||
         2 * map.usage().bytes.load() >= tuning.queue_bytes.load();
}

}  // namespace

std::vector<ChangeQueue::Item> StepScheduler::choose(uint64_t role_epoch, int64_t now_ms) {
  for (MapWriter* map : writer_.maps) {
    admit_map(*map, role_epoch, now_ms);
    advance_due_steps(*map, now_ms);
  }
  const bool is_review = now_ms - reviewed_ms_ >= kReviewEveryMs;
  if (is_review) {
    reviewed_ms_ = now_ms;
    scanner_.forget_dropped_steps(role_epoch);
  }
  ChangeQueue::Progress progress{.scanned = scanner_.scanned_number(),
                                 .others_tried = UINT64_MAX,
                                 .recovered_writes = server_.stores.recovered_writes.load()};
  publish_fronts(progress.scanned, is_review);
  if (queue_.has_troubles()) progress.others_tried = number_tried_by_all();

  others_.publish(progress.scanned);
  others_.limit_queue();

  queue_.begin_round();
  std::vector<ChangeQueue::Item> items = take_turn(progress, now_ms);
  if (items.empty()) items = take_turn(progress, now_ms);
  others_.hurry_awaited();
  if (is_review) report_hold_ups(now_ms);
  return items;
}

// A map is held up if its steps wait for one that has not passed for a review's time, as with a
// locked row. If that step is another writer's, the map may name only the other map.
void StepScheduler::report_hold_ups(int64_t now_ms) {
  const int64_t since_ms = now_ms - kReviewEveryMs;
  auto keys = queue_.hold_ups(since_ms);
  for (MapWriter* map : writer_.maps) {
    const Store* const other = others_.awaited_by(map->number);
    if (other != nullptr && keys[map->number].empty() && map->oldest_ms.load() <= since_ms)
      keys[map->number] = other->name;
    map->context.health.set_held_up(keys[map->number]);
  }
}

// Decides whether the map may send in this round. It may if its session is ready, the outcomes of
// its attempts are known, and it is not pausing after a failed batch or for a handover (O26).
void StepScheduler::admit_map(MapWriter& map, uint64_t role_epoch, int64_t now_ms) {
  ChangeQueue::MapState& state = queue_.maps[map.number];
  if (!map.session.is_open()) state.is_open = false;
  if (!state.is_open) return;
  // The writer has fenced before it sends anything (O7).
  ASSERT_EQ(map.store.progress.fenced_role_epoch.load(), role_epoch);
  if (map.known_session != map.session.number()) {
    map.known_session = map.session.number();
    map.has_answered_entries = true;
    map.due_ms = 0;
  } else if (map.unsent_keys() == 0) {
    map.due_ms = now_ms;
  }
  if (map.has_answered_entries) writer_.settlement.settle_answered(map, role_epoch);
  const size_t session = writer_.connections.has_second ? 1 : 0;
  const bool is_handed_over = records_attempts(map.store) && server_.hands_over();
  if (now_ms < map.paused_until_ms || !AttemptKeeper::may_send(map, session) || is_handed_over ||
      server_.stores.batches.is_stopping.load())
    state.is_open = false;
}

// New steps wait for write-delay, so that many changes of a key make one write.
void StepScheduler::advance_due_steps(MapWriter& map, int64_t now_ms) {
  ChangeQueue::MapState& state = queue_.maps[map.number];
  const bool has_delay = !map.is_through() && !server_.stores.drains();
  const int64_t delay_ms = has_delay ? map.store.tuning.write_delay_ms.load() : 0;
  state.is_sql = map.store.source.is_sql();
  state.delete_delay_ms = state.is_sql ? delay_ms : 0;

  const bool is_hurried = map.due_ms == 0;
  const bool has_waited = now_ms - map.due_ms >= delay_ms || is_outbox_half_full(map);
  const bool has_new_steps = state.due < scanner_.newest_number();
  if (is_hurried || (has_waited && has_new_steps)) {
    state.due = scanner_.newest_number();
    map.due_ms = now_ms;
    map.period++;
  }
}

// Publishes, for each map, up to which sequence number its changes have been tried, and when its
// oldest pending step was made. During a review, it also corrects the queue for each map that has
// no pending step there.
void StepScheduler::publish_fronts(uint64_t scanned_number, bool is_review) {
  const auto fronts = queue_.fronts();
  for (MapWriter* map : writer_.maps) {
    const ChangeQueue::Front& front = fronts[map->number];
    map->store.progress.tried_number.store(std::min(front.untried - 1, scanned_number));
    const bool has_pending_step = front.since_ms != INT64_MAX;
    if (has_pending_step) {
      map->oldest_ms.store(front.since_ms);
    } else if (is_review) {
      // If the map's outbox is empty, any step of it in the queue is left over: the store refused
      // it, and an operator has since removed it with MAP.STORE DROP.
      if (map->usage().keys.load() == 0) queue_.remove_map(map->number);
      // If the outbox has unsent keys that the queue lacks, their slot has left this node and come
      // back. A scan from the beginning finds their steps.
      if (map->unsent_keys() > 0) scanner_.rewind();
    }
  }
}

// Returns the sequence number up to which all maps of the server, also those of other writers, have
// tried their changes.
uint64_t StepScheduler::number_tried_by_all() const {
  uint64_t number = UINT64_MAX;
  for (const StorePointer& store : server_.stores.all()) {
    const OutboxUsage& usage = server_.stores.outbox_of(server_.maps.table()->find(store->name));
    if (usage.keys.load() > usage.set_aside.load())
      number = std::min(number, store->progress.tried_number.load());
  }
  return number;
}

// Retries and new steps take turns, so that neither can hold up the other.
std::vector<ChangeQueue::Item> StepScheduler::take_turn(const ChangeQueue::Progress& progress,
                                                        int64_t now_ms) {
  const bool takes_retry = is_turn_of_retries_;
  is_turn_of_retries_ = !takes_retry;
  if (takes_retry) return queue_.take_retry(progress, now_ms);
  return queue_.take_new(writer_.batch_size, now_ms);
}

int64_t StepScheduler::sleep_ms(int64_t now_ms) const {
  const int64_t longest_ms = writer_.slow_write ? kWriterSoonMs : kWriterSleepMs;
  int64_t least_ms = std::min(queue_.next_ms() - now_ms, longest_ms);
  for (const MapWriter* map : writer_.maps) {
    if (!map->is_through())
      least_ms = std::min(least_ms, map->store.tuning.write_delay_ms.load() / 4);
    if (map->paused_until_ms > now_ms) least_ms = std::min(least_ms, map->paused_until_ms - now_ms);
  }
  return std::max<int64_t>(least_ms, 1);
}

}  // namespace cobnut::store
