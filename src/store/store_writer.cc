#include "store/store_writer.h"

#include <algorithm>
#include <thread>
#include <unordered_map>
#include <utility>

#include "base/clock.h"
#include "store/check/side_effects.h"
#include "store/relation_log.h"

namespace cobnut::store {
namespace {

constexpr int64_t kWriterSleepMs = 100;
constexpr int64_t kWriterSoonMs = 5;  // sleep while the writer waits for the server itself
constexpr int64_t kReviewEveryMs = 1000;

using Failure = StoreFailure::Kind;

}  // namespace

Status StoreWriter::start() {
  return thread_.start("store-writer", [this] {
    while (!wakes_->is_closed()) {
      if (const int64_t ms = round(); ms > 0) wakes_->wait_for(std::chrono::milliseconds(ms));
    }
  });
}

void StoreWriter::join() {
  wakes_->close();
  thread_.stop();
}

// ---- any thread

std::shared_ptr<MapWriter> StoreWriter::add_map(StoreContext& context,
                                                std::function<void()> wake_loader) {
  context.store.marks = marks_;
  const MutexLock lock(mutex_);
  stops_.store(false);
  maps_added_++;
  const uint64_t id = context.store.source.is_sql() ? maps_added_ : 0;
  return added_.emplace_back(
      std::make_shared<MapWriter>(context, connections_, id, std::move(wake_loader), wakes_));
}

void StoreWriter::note_stop() {
  MutexLock lock(mutex_);
  stops_.store(++maps_stopped_ == maps_added_);
  lock.unlock();
  wakes_->wake();
}

// ---- one round

int64_t StoreWriter::round() {
  update_maps();
  tend_slow_write();
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const uint64_t clears = server_.stores.outbox_clears.load();
  const bool is_reloaded = std::exchange(clears_, clears) != clears;
  if (std::exchange(role_epoch_, role_epoch) != role_epoch || is_reloaded) start_over();
  const int64_t session_ms = advance_sessions(role_epoch);
  // Only a takeover makes the steps of the last run known, and others may have to wait for them.
  const auto takes_over = [&](MapWriter* map) { return map && map->store.takes_over(role_epoch); };
  const auto is_open = [](MapWriter* map) { return map && map->session.is_open(); };
  if (std::ranges::any_of(in_force_, takes_over) || std::ranges::none_of(in_force_, is_open))
    return session_ms;
  scan(role_epoch);
  relate_maps();
  const int64_t now_ms = monotonic_clock_ms();
  for (MapWriter* map : in_force_) {
    if (map != nullptr) open_map(*map, now_ms);
  }
  std::vector<Item> items = take_steps(now_ms);
  if (items.empty()) return std::min(session_ms, sleep_ms(now_ms));
  StepBatch batch = collect(std::move(items), role_epoch);
  if (batch.steps.empty()) return 0;
  if (!await_needs(batch)) {
    settlement_.release(batch);
    return kWriterSoonMs;
  }
  if (send(batch)) {
    finish(batch);
    return 0;
  }
  queue_.trouble_of(batch.steps[0].item.unit).is_under_way = true;
  slow_write_ = std::move(batch);
  return 0;
}

// The outboxes may have been made anew from their records, as also by DEBUG RELOAD.
void StoreWriter::start_over() {
  for (MapWriter* map : in_force_) {
    if (map == nullptr) continue;
    queue_.remove_map(map->number);
    map->session.recover_outbox();
    map->has_answered_entries = true;
  }
  scanned_ = settled_ = 0;
}

// ---- the maps

// A map that was replaced leaves before its successor takes the same name.
void StoreWriter::update_maps() {
  MutexLock lock(mutex_);
  std::ranges::move(std::exchange(added_, {}), std::back_inserter(maps_));
  lock.unlock();
  const std::vector<StorePointer> stores = server_.stores.all();
  const MapTablePointer table = server_.maps.table();
  const std::array<MapWriter*, kMapNumbers> before = std::exchange(in_force_, {});
  std::erase_if(maps_, [&](const std::shared_ptr<MapWriter>& map) {
    const bool is_listed = std::ranges::count(stores, &map->store, &StorePointer::get) > 0;
    if (map->context.stops.load() || (!is_listed && map->number != kNoMap)) {
      remove_map(*map);
      return true;
    }
    if (const MapNumber number = is_listed ? table->find(map->store.name) : kNoMap;
        number != kNoMap)
      in_force_[map->number = number] = map.get();
    return false;
  });
  connections_.maps = maps_.size();
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    if (before[map] == in_force_[map]) continue;
    queue_.remove_map(map);
    queue_.maps[map] = {};
    scanned_ = 0;
    are_related_ = false;
  }
}

void StoreWriter::remove_map(MapWriter& map) {
  if (slow_write_ || maps_.size() == 1) connections_.close();
  tend_slow_write();
  map.session.release();
  map.left.close();
}

// Takeovers come first, because they need no database.
int64_t StoreWriter::advance_sessions(uint64_t role_epoch) {
  int64_t least_ms = kWriterSleepMs;
  std::vector<MapWriter*> prepared;
  for (MapWriter* map : in_force_) {
    if (map == nullptr) continue;
    const int64_t now_ms = monotonic_clock_ms();
    map->oldest_ms.store(map->unsent_keys() == 0 ? INT64_MAX
                                                 : std::min(map->oldest_ms.load(), now_ms));
    queue_.maps[map->number].is_open = false;
    if (map->store.progress.is_awaited.exchange(false)) map->due_ms = 0;
    if (map->retries.exchange(false)) {
      map->session.take_by_force();
      map->paused_until_ms = map->due_ms = 0;
      queue_.remove_map(map->number);
      scanned_ = 0;
    }
    const std::optional<int64_t> ms = map->session.prepare(role_epoch);
    if (ms) {
      least_ms = std::min(least_ms, *ms);
    } else {
      prepared.push_back(map);
    }
  }
  for (MapWriter* map : prepared) {
    const bool is_first = map->session.number() == 0;
    const std::optional<int64_t> ms = map->session.advance(role_epoch);
    // The database has come up. The other maps need their catalogs before this one sends.
    if (is_first && map->session.is_open()) {
      for (MapWriter* other : prepared) other->session.note_success();
    }
    least_ms = std::min(least_ms, ms.value_or(least_ms));
    queue_.maps[map->number].is_open = !ms;
  }
  return least_ms;
}

void StoreWriter::relate_maps() {
  std::array<Store*, kMapNumbers> stores{};
  for (MapWriter* map : in_force_) {
    if (map == nullptr) continue;
    stores[map->number] = &map->store;
    const auto catalog = map->store.catalog();
    are_related_ &= std::exchange(map->catalog, catalog) == catalog;
  }
  if (std::exchange(are_related_, true)) return;
  queue_.relations = MapRelations::of(stores);
  for (MapWriter* map : in_force_) {
    if (map == nullptr) continue;
    log_relations(server_, map->store, stores, queue_.relations.reached[map->number],
                  map->logged_relations);
  }
  log_side_effects(server_);
}

// New steps wait for write-delay, so that many changes of a key make one write.
void StoreWriter::open_map(MapWriter& map, int64_t now_ms) {
  const Store& store = map.store;
  ChangeQueue::MapState& state = queue_.maps[map.number];
  state.is_open &= map.session.is_open();
  if (state.is_open) {
    ASSERT_EQ(store.progress.fenced_role_epoch.load(), role_epoch_);  // O7
    if (std::exchange(map.known_session, map.session.number()) != map.session.number()) {
      map.has_answered_entries = true;
      map.due_ms = 0;
    } else if (map.unsent_keys() == 0) {
      map.due_ms = now_ms;
    }
    if (map.has_answered_entries) settlement_.settle_answered(map, role_epoch_);
  }
  state.is_open &= now_ms >= map.paused_until_ms;
  state.is_sql = store.source.is_sql();
  const int64_t delay_ms =
      map.is_through() || server_.stores.drains() ? 0 : store.tuning.write_delay_ms.load();
  state.delete_delay_ms = state.is_sql ? delay_ms : 0;
  const bool is_pressed = 2 * map.usage().steps.load() >= store.tuning.queue_keys.load() ||
                          2 * map.usage().bytes.load() >= store.tuning.queue_bytes.load();
  const bool is_due = is_pressed || map.due_ms == 0 || now_ms - map.due_ms >= delay_ms;
  if (!is_due || (state.due >= newest_ && map.due_ms != 0)) return;
  state.due = newest_;
  map.due_ms = now_ms;
  map.period++;
}

// ---- the queue

void StoreWriter::scan(uint64_t role_epoch) {
  const uint64_t last_number = server_.stores.last_number();
  if (last_number == scanned_) return;
  const FilledOutboxes& filled = server_.stores.filled_outboxes();
  // A transaction that has begun holds one of these shards until it has made all its steps.
  filled.each([&](size_t index) {
    if (!server_.shards[index]->lock.is_unlocked())
      with_shard(
          server_, index, [] {}, &stops_);
  });
  std::vector<Item> items;
  filled.each([&](size_t index) {
    const Shard& shard = *server_.shards[index];
    uint64_t after = scanned_;
    for (bool has_more = shard.outbox.newest_order() > after; std::exchange(has_more, false);)
      with_shard(
          server_, index, [&] { has_more = scan_slice(shard, last_number, after, items); },
          &stops_);
  });
  if (stops_.load() || server_.replication.role_epoch.load() != role_epoch) return;
  scanned_ = last_number;
  newest_ = std::max(newest_, last_number);
  std::bitset<kMapNumbers> deleting;
  for (Item& item : items) {
    deleting[item.map] = deleting[item.map] || item.kind == OutboxStep::Kind::kDelete;
    newest_ = std::max(newest_, item.order);
    queue_.add(std::move(item));
  }
  // A migration may just have added a cascade.
  for (MapWriter* map : in_force_) {
    if (map != nullptr && deleting[map->number] && server_.stores.outbox_keys() > 1)
      map->session.look_at_catalog();
  }
}

// A step after `last_number` could overtake one in a shard that the scan has passed, unless it is
// of an earlier request. True: the shard has more.
bool StoreWriter::scan_slice(const Shard& shard, uint64_t last_number, uint64_t& after,
                             std::vector<Item>& items) {
  constexpr size_t kLooksMax = 1000;
  auto at = shard.outbox.steps().upper_bound(after);
  for (size_t looks = 0; at != shard.outbox.steps().end(); ++at, looks++) {
    if (looks == kLooksMax) return true;
    const auto& [named, step] = at->second;
    after = step->order;
    if (after > last_number && (step->request == 0 || step->request > last_number)) continue;
    if (in_force_[named->second.map] != nullptr)
      items.push_back(ChangeQueue::item_of(at->second, shard.lock.id(),
                                           in_force_[named->second.map]->store.source.is_sql()));
  }
  return false;
}

// A step that cannot be sent yet holds up others, even after MAP.STORE DROP has taken it.
void StoreWriter::forget_dropped_steps() {
  for (bool has_found = true; std::exchange(has_found, false);) {
    std::vector<SentStep> steps;
    for (Item& item : queue_.first_steps()) steps.push_back({std::move(item)});
    for_each_step(server_, steps, role_epoch_, stops_, [&](SentStep& step, Shard& shard, Effects*) {
      if (step.find_in(shard) != nullptr) return;
      queue_.remove(step.item.id);
      has_found = true;
    });
  }
}

// Retries take turns with new steps, so that neither hold up the others.
std::vector<ChangeQueue::Item> StoreWriter::take_steps(int64_t now_ms) {
  const bool reviews = now_ms - reviewed_ms_ >= kReviewEveryMs;
  if (reviews) {
    reviewed_ms_ = now_ms;
    forget_dropped_steps();
  }
  const auto fronts = queue_.fronts();
  ChangeQueue::Progress progress{scanned_, UINT64_MAX, server_.stores.recovered_writes.load()};
  for (MapWriter* map : in_force_) {
    if (map == nullptr) continue;
    const ChangeQueue::Front& front = fronts[map->number];
    map->store.progress.tried_number.store(std::min(front.untried - 1, progress.scanned));
    if (front.since_ms != INT64_MAX) map->oldest_ms.store(front.since_ms);
    if (!reviews || front.since_ms != INT64_MAX) continue;
    if (map->usage().keys.load() == 0) queue_.remove_map(map->number);  // held ones were dropped
    if (map->unsent_keys() > 0) scanned_ = 0;  // their slots may have come back
  }
  if (queue_.has_troubles()) {
    for (const StorePointer& store : server_.stores.all()) {
      const OutboxUsage& load = server_.stores.outbox_of(server_.maps.table()->find(store->name));
      if (load.keys.load() > load.set_aside.load())
        progress.others_tried =
            std::min(progress.others_tried, store->progress.tried_number.load());
    }
  }
  queue_.begin_round();
  for (int turn = 0; turn < 2; turn++) {
    const bool retries = std::exchange(prefers_retry_, !prefers_retry_);
    std::vector<Item> items =
        retries ? queue_.take_retry(progress, now_ms) : queue_.take_new(size_.keys(), now_ms);
    if (!items.empty()) return items;
  }
  return {};
}

int64_t StoreWriter::sleep_ms(int64_t now_ms) const {
  int64_t least_ms =
      std::min(queue_.next_ms() - now_ms, slow_write_ ? kWriterSoonMs : kWriterSleepMs);
  for (const MapWriter* map : in_force_) {
    if (map == nullptr) continue;
    if (!map->is_through())
      least_ms = std::min(least_ms, map->store.tuning.write_delay_ms.load() / 4);
    if (map->paused_until_ms > now_ms) least_ms = std::min(least_ms, map->paused_until_ms - now_ms);
  }
  return std::max<int64_t>(least_ms, 1);
}

// ---- one batch

// A step that has to stay behind may have others behind it. Then nothing is sent in this round.
StepBatch StoreWriter::collect(std::vector<Item> items, uint64_t role_epoch) {
  StepBatch batch{.role_epoch = role_epoch,
                  .recovered_writes = server_.stores.recovered_writes.load(),
                  .was_last_pending = server_.stores.unsent_keys() == 1};
  batch.steps.reserve(items.size());
  for (Item& item : items) {
    MapWriter* const map = in_force_[item.map];
    batch.steps.push_back({std::move(item), map});
  }
  if (const ChangeQueue::Trouble* trouble = queue_.find_trouble(batch.steps[0].item.unit)) {
    if (trouble->is_doomed) {
      settlement_.give_up(batch);
      return StepBatch();
    }
    batch.cut_off_ms = trouble->retry_state.slow_ms;
  }
  for_each_step(server_, batch.steps, role_epoch, stops_,
                [&](SentStep& sent, Shard& shard, Effects*) { collect_step(sent, shard, batch); });
  std::vector<const Item*> behind;
  bool overtakes = false;
  for (const SentStep& sent : batch.steps) {
    const Item* const item = sent.change == nullptr ? queue_.find(sent.item.id) : nullptr;
    if (item != nullptr && !item->is_aside) behind.push_back(item);
    if (sent.change == nullptr) continue;
    overtakes |= std::ranges::any_of(
        behind, [&](const Item* each) { return queue_.waits_for(sent.item, *each); });
  }
  std::erase_if(batch.steps, [](const SentStep& each) { return each.change == nullptr; });
  if (overtakes) {
    settlement_.release(batch);
    return StepBatch();
  }
  collect_kept(batch);
  return batch;
}

void StoreWriter::collect_step(SentStep& sent, Shard& shard, StepBatch& batch) {
  const Outbox::Placed* const placed = sent.find_in(shard);
  const Item& item = sent.item;
  if (placed == nullptr || server_.stores.of(placed->named->second.map) != &sent.map->store ||
      (server_.cluster.shows_slots() &&
       server_.cluster.slots.state(slot_of(placed->named->second.position)) ==
           SlotState::kElsewhere))
    return queue_.remove(item.id);
  const auto& [key, entry] = *placed->named;
  OutboxStep& step = *placed->step;
  const ChangeQueue::Trouble* const trouble = queue_.find_trouble(item.unit);
  const bool is_retried = trouble != nullptr && trouble->is_parked && !entry.is_outdated();  // O9
  if (!entry.set_aside.empty() && !is_retried) return queue_.set_aside(item.id);
  const int64_t now_ms = shard.keyspace.clock_ms();
  // Slow writes take turns.
  if (step.is_under_way || entry.answer != OutboxEntry::Answer::kNone ||
      (slow_write_ && batch.cut_off_ms > 0)) {
    queue_.trouble_of(item.unit).retry_state.retry_ms = now_ms + kWriterSleepMs;
    return;
  }
  if (step.is_delete() && step.deleted_ms != item.deleted_ms &&
      now_ms < step.deleted_ms + queue_.maps[item.map].delete_delay_ms) {
    queue_.find(item.id)->deleted_ms = step.deleted_ms;
    queue_.find(item.id)->has_become_delete = true;
    return;
  }
  step.is_under_way = true;
  sent.key = key;
  sent.number = step.number;
  sent.change = step.change;
  const Awaits awaits = shard.keyspace.map_table()[entry.map].awaits;
  batch.needs.raise(shard.log_needs, awaits);
  batch.needs.raise(AwaitedPositions::both(settled_), awaits);  // O20
}

// O15
void StoreWriter::collect_kept(StepBatch& batch) {
  std::bitset<kMapNumbers> deleting;
  for (const SentStep& sent : batch.steps)
    deleting[sent.item.map] = deleting[sent.item.map] || sent.is_delete();
  for (const Item& item : queue_.held_writes(deleting))
    batch.kept.push_back({item, in_force_[item.map]});
  for_each_step(server_, batch.kept, batch.role_epoch, stops_,
                [&](SentStep& held, Shard& shard, Effects*) {
                  const Outbox::Placed* const placed = held.find_in(shard);
                  // A step that has moved is found again by the next scan.
                  if (placed == nullptr) return queue_.remove(held.item.id);
                  if (!placed->step->is_delete()) held.key = placed->named->first;
                });
  std::erase_if(batch.kept, [](const SentStep& held) { return held.key.empty(); });
}

// O5: the store gets no change that a failover or a restart could take back. After a crash of the
// process, the log also knows which steps the store has had before (O19). False: the role or the
// lease has ended.
bool StoreWriter::await_needs(const StepBatch& batch) {
  const BackupState& backups = server_.backups;
  const AwaitedPositions& needs = batch.needs;
  const WriterSession& session = batch.steps[0].map->session;
  const uint64_t logged = server_.aof.gates_writes() ? server_.aof.log->appended() : 0;
  for (; session.leads(batch.role_epoch);
       std::this_thread::sleep_for(std::chrono::microseconds(100))) {
    const bool awaits_backups = backups.gates_replies.load();
    const bool is_backed = !awaits_backups || needs.backups <= backups.answered.load() ||
                           backups.unanswered.load() == BackupState::Fate::kUnbacked ||
                           monotonic_clock_ms() >= backups.stores_wait_until_ms.load();
    if (is_backed && server_.aof.hand_to_kernel(logged) &&
        !server_.aof.must_wait(std::max(needs.disk, awaits_backups ? needs.backups : 0)))
      return session.leads(batch.role_epoch);
  }
  return false;
}

// False: the write is slow, and goes on beside the next batches. Only a batch of one unit may do
// so, and the database cuts off a slow statement in any other.
bool StoreWriter::send(StepBatch& batch) {
  WriteTransaction& transaction = batch.transaction;
  std::unordered_map<uint64_t, const RowChange*> quiet;  // the steps since code has last run, by id
  int64_t slow_ms = INT64_MAX;
  for (SentStep& each : batch.steps) {
    std::shared_ptr<const RowChange> rest = each.map->context.columns.without_dropped(*each.change);
    each.has_dropped_fields = rest != nullptr;
    if (rest != nullptr) each.change = std::move(rest);
    const auto before = quiet.find(each.item.previous);
    transaction.writes.push_back({&each.map->session.link(), each.key, each.change.get(),
                                  before != quiet.end() ? before->second : nullptr});
    const bool runs_code = each.is_delete() || each.map->store.table.writes_run_code.load();
    if (runs_code) {
      quiet.clear();
    } else {
      quiet.emplace(each.item.id, each.change.get());
    }
    slow_ms = std::min(slow_ms, WaitBudget::slow_ms(each.map->store.tuning.timeout_ms.load()));
  }
  for (const SentStep& held : batch.kept)
    transaction.kept.emplace_back(&held.map->session.link(), held.key);
  transaction.may_reorder = batch.has_one_unit() && batch.steps.size() > 1;
  const bool may_be_slow = batch.has_one_unit() && !slow_write_;
  transaction.limits =
      waits_.limits(may_be_slow ? 0 : slow_ms, batch.cut_off_ms, monotonic_clock_ms());
  batch.began_us = monotonic_clock_us();
  transaction.writes[0].link->begin_write(transaction);
  for (int64_t wait_ms = batch.cut_off_ms > 0 ? kWriterSoonMs : slow_ms;
       !connections_.current().await_answer(wait_ms); wait_ms = kWriterSoonMs) {
    int64_t keys = 0;
    for (const MapWriter* map : in_force_) keys += map != nullptr ? map->unsent_keys() : 0;
    if (may_be_slow && keys > std::ssize(batch.steps) && open_second()) return false;
  }
  return true;
}

bool StoreWriter::open_second() {
  constexpr int64_t kJoinPauseMs = 5000;
  if (monotonic_clock_ms() < connections_.second_due_ms) return false;
  connections_.has_second = std::ranges::all_of(
      in_force_, [](MapWriter* map) { return map == nullptr || map->session.join_second(); });
  if (connections_.has_second) return true;
  connections_.second.close();
  connections_.second_due_ms = monotonic_clock_ms() + kJoinPauseMs;
  return false;
}

void StoreWriter::tend_slow_write() {
  if (!slow_write_ || !connections_.first.await_answer(0)) return;
  connections_.second.close();
  connections_.has_second = false;
  StepBatch batch = *std::exchange(slow_write_, std::nullopt);
  queue_.trouble_of(batch.steps[0].item.unit).is_under_way = false;
  finish(batch);
}

// The steps that were not judged are sent again, in smaller batches.
void StoreWriter::finish(StepBatch& batch) {
  const MaybeStoreFailure failed = receive(batch);
  const bool ends_session = failed && failed->ends_session();
  const bool is_rolled_back = ends_session && !end_sessions(batch, *failed);
  const bool is_key_specific = settlement_.settle(batch, is_rolled_back);
  const auto is_ordered = [](const SentStep& sent) {
    return !sent.map->is_through() &&
           (sent.map->store.table.is_linked.load() || sent.map->store.table.writes_run_code.load());
  };
  if (!failed && server_.aof.log != nullptr && std::ranges::any_of(batch.steps, is_ordered))
    settled_ = server_.aof.log->appended();
  if (!failed) return;
  const bool has_failed_whole = std::ranges::none_of(batch.steps, &SentStep::is_judged);
  const int64_t now_ms = monotonic_clock_ms();
  for (MapWriter* map : in_force_) {
    if (std::ranges::count(batch.steps, map, &SentStep::map) == 0) continue;
    const bool is_of_store = failed->kind == Failure::kSlowDown ||
                             (failed->kind == Failure::kUnavailable && !map->session.is_open());
    if (has_failed_whole && is_of_store && !map->context.stops.load())
      map->context.health.note_failure(StoreHealth::kWrites, StoreHealth::Operation::kSameKey,
                                       failed->cause);
    if (ends_session && is_key_specific && !has_failed_whole) map->session.note_success();
    if (!ends_session)
      map->paused_until_ms = now_ms + pause_after(*failed, is_key_specific, map->failed_batches);
  }
}

// Returns the failure that says most about the store. A batch that fails as a whole judges no step,
// unless it has only one unit.
MaybeStoreFailure StoreWriter::receive(StepBatch& batch) {
  const size_t steps = batch.steps.size();
  std::vector<RowWriteResult> results;
  const std::span<const RowWrite> writes = batch.transaction.writes;
  MaybeStoreFailure failed = writes[0].link->end_write(writes, &results);
  const int64_t took_us = monotonic_clock_us() - batch.began_us;
  const MaybeStoreFailure of_whole = failed;
  results.resize(steps);
  std::array<size_t, kMapNumbers> sent_of{}, passed_of{};
  size_t passed = 0;
  for (size_t i = 0; i < steps; i++) {
    SentStep& sent = batch.steps[i];
    sent.result = std::move(results[i]);
    sent.result.has_defaults |= sent.has_dropped_fields;
    MaybeStoreFailure& own = sent.result.failed;
    if (of_whole) own = of_whole;
    sent_of[sent.item.map]++;
    passed_of[sent.item.map] += !own;
    passed += !own;
    sent.is_judged = !own || (own->kind != Failure::kFenced &&
                              (of_whole ? batch.has_one_unit() : own->kind != Failure::kTryAgain));
    if (own && (!failed || own->kind == Failure::kSlowDown || own->ends_session())) failed = own;
  }
  passed > 0 ? size_.note_passed(steps, took_us / 1000) : size_.note_failed(steps);
  note_delay(batch, failed, took_us / 1000);
  for (const SentStep& sent : batch.steps) {
    if (std::exchange(sent_of[sent.item.map], 0) == 0) continue;
    MapWriter& map = *sent.map;
    StoreHealth& health = map.context.health;
    health.note_duration(StoreHealth::kWrites, took_us);
    if (passed_of[sent.item.map] == 0) continue;
    health.rows_written.fetch_add(passed_of[sent.item.map]);
    health.note_success(StoreHealth::kWrites, StoreHealth::Operation::kRequest);
    map.store.progress.write_us.store(took_us / static_cast<int64_t>(passed));
    map.session.note_success();
    map.passed_period = map.period;
    map.failed_keys = map.failed_batches = 0;
  }
  return failed;
}

// MySQL cannot cut off a statement that writes, so there the session ends in its place.
void StoreWriter::note_delay(StepBatch& batch, const MaybeStoreFailure& failed, int64_t took_ms) {
  const Store& store = batch.steps[0].map->store;
  batch.cut_off_ms = 0;
  if (!failed || !store.source.is_sql()) return;
  const bool is_later = failed->kind == Failure::kTryAgain;
  if (is_later) waits_.note_try_again(batch.transaction.limits, monotonic_clock_ms());
  if (took_ms < WaitBudget::slow_ms(store.tuning.timeout_ms.load())) return;
  if (!is_later && (failed->kind != Failure::kUnavailable || store.source.kind != "mysql")) return;
  batch.cut_off_ms = took_ms;
  size_.note_cut_off(batch.steps.size());
}

// The failure may be that of one table. So the maps that are not to blame for sure are asked.
// False: the database's session has survived.
bool StoreWriter::end_sessions(const StepBatch& batch, const StoreFailure& failure) {
  MapWriter* const first = batch.steps[0].map;
  if (std::ranges::count(batch.steps, first, &SentStep::map) == std::ssize(batch.steps))
    first->session.end(failure);
  bool has_ended = true;
  for (MapWriter* map : in_force_) has_ended &= map == nullptr || !map->session.survives();
  return has_ended;
}

}  // namespace cobnut::store
