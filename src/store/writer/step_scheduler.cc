#include "store/writer/step_scheduler.h"

#include <algorithm>

#include "server_state/stores.h"
#include "store/attempts/attempt_keeper.h"

namespace cobnut::store {
namespace {

// The writer's queue is checked against the shards' pending writes at this interval. The normal
// scan sees only new writes. It misses discarded ones, and those of a slot that migrates back.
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

  publish_firsts(progress.scanned);
  limit_queue();

  queue_.begin_round();
  std::vector<ChangeQueue::Item> items = take_turn(progress, now_ms);
  if (items.empty()) items = take_turn(progress, now_ms);
  hurry_awaited();
  if (is_review) report_hold_ups(now_ms);
  return items;
}

// Reports to each map's StoreHealth which key has blocked the map for kReviewEveryMs or longer, for
// example because its row is locked. If the map waits for a map of another writer thread, the
// report has that map's name in place of a key.
void StepScheduler::report_hold_ups(int64_t now_ms) {
  const int64_t since_ms = now_ms - kReviewEveryMs;
  auto keys = queue_.hold_ups(since_ms);
  for (MapWriter* map : writer_.maps) {
    const Store* const other = awaited_by(map->number);
    if (other != nullptr && keys[map->number].empty() && map->oldest_ms.load() <= since_ms)
      keys[map->number] = other->name;
    map->context.health.set_held_up(keys[map->number]);
  }
}

// Decides whether the map may send writes now. Its database session must be open, and the outcomes
// of its earlier batches must be known. It sends nothing during the back-off after a failed batch,
// and no write-behinds during a planned failover (O26).
void StepScheduler::admit_map(MapWriter& map, uint64_t role_epoch, int64_t now_ms) {
  ChangeQueue::MapState& state = queue_.maps[map.number];
  if (!map.session.is_open()) state.is_open = false;
  if (!state.is_open) return;
  // The old master must be locked out of the database before this one sends a write (O7).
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
  if (now_ms < map.paused_until_ms || !may_begin_attempt(map, session) || is_handed_over ||
      server_.stores.batches.is_stopping.load())
    state.is_open = false;
}

// New writes wait for write-delay, so that many changes of a key merge into one write.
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

// Publishes each map's progress: the sequence number up to which all writes were sent at least
// once, and the time of the oldest pending write. With `is_review`, also repairs the queue where
// the queue disagrees with the map's pending writes in the shards (the outbox).
void StepScheduler::publish_fronts(uint64_t scanned_number, bool is_review) {
  const auto fronts = queue_.fronts();
  for (MapWriter* map : writer_.maps) {
    const ChangeQueue::Front& front = fronts[map->number];
    map->store.progress.tried_number.store(std::min(front.untried - 1, scanned_number));
    const bool has_pending_step = front.since_ms != INT64_MAX;
    if (has_pending_step) {
      map->oldest_ms.store(front.since_ms);
    } else if (is_review) {
      // The map has no pending keys, so anything still queued for it is stale. That happens when an
      // operator removes a refused write with MAP.STORE DROP.
      if (map->usage().keys.load() == 0) queue_.remove_map(map->number);
      // The map has unsent keys, but none is queued. That happens when their slot leaves this node
      // and comes back. rewind() makes the next scan queue them again.
      if (map->unsent_keys() > 0) scanner_.rewind();
    }
  }
}

// Returns the sequence number up to which each pending write was sent at least once. This covers
// all maps of the server, also those of other writer threads.
uint64_t StepScheduler::number_tried_by_all() const {
  uint64_t number = UINT64_MAX;
  for (const StorePointer& store : server_.stores.all()) {
    const OutboxUsage& usage = server_.stores.outbox_of(server_.maps.table()->find(store->name));
    if (usage.keys.load() > usage.set_aside.load())
      number = std::min(number, store->progress.tried_number.load());
  }
  return number;
}

// Alternates between retries and new writes, so that neither can starve the other.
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

// ---- Other writers of the same database

// Publishes the sequence numbers of each map's oldest pending write and oldest pending delete, so
// that other writer threads can wait for them. Writes above `scanned_number` are not queued yet.
void StepScheduler::publish_firsts(uint64_t scanned_number) {
  for (MapWriter* map : writer_.maps) {
    const ChangeQueue::Firsts firsts = queue_.firsts_of(map->number);
    map->store.progress.first_step.store(std::min(firsts.step, scanned_number + 1));
    map->store.progress.first_delete.store(std::min(firsts.deletion, scanned_number + 1));
  }
}

// Tells the queue which of its writes must wait for earlier writes of other writer threads.
void StepScheduler::limit_queue() {
  awaited_.clear();
  for (MapWriter* map : writer_.maps) queue_.maps[map->number].others = {};
  const MapTablePointer maps = server_.maps.table();
  for (const StorePointer& other : server_.stores.all()) {
    const MapNumber number = maps->find(other->name);
    const OutboxUsage& usage = server_.stores.outbox_of(number);
    if (other->source.write != StoreWrite::kBehind || writer_.maps[number] != nullptr ||
        usage.keys.load() == usage.set_aside.load())
      continue;
    for (MapWriter* map : writer_.maps) {
      const ForeignWaits waits = foreign_waits(map->store, *other);
      ChangeQueue::OtherWritersLimits& limits = queue_.maps[map->number].others;
      if (waits.deletes)
        limits.deletes = std::min(limits.deletes, other->progress.first_step.load());
      if (waits.steps) limits.steps = std::min(limits.steps, other->progress.first_delete.load());
      if (waits.deletes || waits.steps) awaited_.push_back({map->number, other});
    }
  }
}

// Wakes each other writer thread whose pending writes block this thread's writes. That thread then
// sends them at once, without waiting for write-delay.
void StepScheduler::hurry_awaited() {
  for (const auto& [by, store] : awaited_) {
    if (!queue_.maps[by].others.has_waited) continue;
    store->progress.is_awaited.store(true);
    store->wake();
  }
}

// If `map` waits for a map of another writer thread, returns that other map's store. Else nullptr.
const Store* StepScheduler::awaited_by(MapNumber map) const {
  const auto found = std::ranges::find(awaited_, map, &Awaited::by);
  const bool waits = found != awaited_.end() && queue_.maps[map].others.has_waited;
  return waits ? found->store.get() : nullptr;
}

}  // namespace cobnut::store
