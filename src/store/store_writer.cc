#include "store/store_writer.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "store/check/side_effects.h"
#include "store/relation_log.h"

namespace cobnut::store {
namespace {

// A SQL table may do anything until relate_maps() has seen its catalog again.
void forget_table_traits(Store& store) {
  TableTraits& table = store.table;
  for (std::atomic<bool>* trait :
       {&table.writes_run_code, &table.deletes_run_code, &table.cascades, &table.is_linked})
    trait->store(store.source.is_sql());
}

}  // namespace

Status StoreWriter::start() {
  return thread_.start("store-writer", [this] {
    while (!wakes_->is_closed()) {
      const int64_t sleep_ms = round();
      if (sleep_ms > 0) wakes_->wait_for(std::chrono::milliseconds(sleep_ms));
    }
  });
}

void StoreWriter::join() {
  wakes_->close();
  thread_.stop();
}

// ---- Calls from any thread

std::shared_ptr<MapWriter> StoreWriter::add_map(StoreContext& context,
                                                std::function<void()> wake_loader) {
  context.store.marks = marks_;
  const MutexLock lock(mutex_);
  writer_.stops.store(false);
  maps_added_++;
  const uint64_t id = context.store.source.is_sql() ? maps_added_ : 0;
  added_.push_back(std::make_shared<MapWriter>(context, writer_.connections, id,
                                               std::move(wake_loader), wakes_));
  return added_.back();
}

void StoreWriter::note_stop() {
  MutexLock lock(mutex_);
  maps_stopped_++;
  writer_.stops.store(maps_stopped_ == maps_added_);
  lock.unlock();
  wakes_->wake();
}

// ---- One round

int64_t StoreWriter::round() {
  update_maps();
  judge(sender_.take_ended_slow_write());
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  follow_role(role_epoch);
  const int64_t session_sleep_ms = advance_sessions(role_epoch);
  if (!may_send(role_epoch)) return session_sleep_ms;

  scanner_.scan(role_epoch);
  relate_maps();
  const int64_t now_ms = monotonic_clock_ms();
  std::vector<ChangeQueue::Item> items = scheduler_.choose(role_epoch, now_ms);
  if (items.empty()) return std::min(session_sleep_ms, scheduler_.sleep_ms(now_ms));
  return send_batch(std::move(items), role_epoch);
}

// After a change of role or a DEBUG RELOAD, the outboxes may have been rebuilt from their records.
// The writer then forgets its queue, and takes its maps over again. It also forgets what the tables
// do, since they may have got triggers while another node led.
void StoreWriter::follow_role(uint64_t role_epoch) {
  const uint64_t outbox_clears = server_.stores.outbox_clears.load();
  if (role_epoch == role_epoch_ && outbox_clears == outbox_clears_) return;
  role_epoch_ = role_epoch;
  outbox_clears_ = outbox_clears;
  for (MapWriter* map : writer_.maps) {
    writer_.queue.remove_map(map->number);
    forget_table_traits(map->store);
    map->session.recover_outbox();
    map->has_answered_entries = true;
    map->store.progress.first_step.store(0);
    map->store.progress.first_delete.store(0);
    map->context.health.set_held_up({});
  }
  scanner_.rewind();
  are_relations_current_ = false;
  writer_.settled_position = 0;
}

// No map sends while another one is being taken over. Only the takeover makes the steps of the last
// run known, and the steps of other maps may have to wait for those.
bool StoreWriter::may_send(uint64_t role_epoch) const {
  const auto takes_over = [&](const MapWriter* map) { return map->store.takes_over(role_epoch); };
  const auto has_session = [](const MapWriter* map) { return map->session.is_open(); };
  return std::ranges::none_of(writer_.maps, takes_over) &&
         std::ranges::any_of(writer_.maps, has_session);
}

// Returns how long to sleep.
int64_t StoreWriter::send_batch(std::vector<ChangeQueue::Item> items, uint64_t role_epoch) {
  StepBatch batch = builder_.build(std::move(items), role_epoch);
  if (batch.steps.empty()) return 0;
  if (!keeper_.begin_attempts(batch) || !sender_.await_durability(batch)) {
    writer_.settlement.release(batch);
    keeper_.end_attempts(batch);
    return kWriterSoonMs;
  }
  judge(sender_.send(std::move(batch)));
  return 0;
}

void StoreWriter::judge(std::optional<StepBatch> answered) {
  if (!answered) return;
  judge_.judge(*answered);
  keeper_.end_attempts(*answered);
}

// ---- The maps

// The maps are visited in the order of their arrival. So a map that was replaced leaves before its
// successor takes the same name.
void StoreWriter::update_maps() {
  MutexLock lock(mutex_);
  maps_.insert(maps_.end(), added_.begin(), added_.end());
  added_.clear();
  lock.unlock();

  const std::vector<StorePointer> stores = server_.stores.all();
  const MapTablePointer table = server_.maps.table();
  const MapsInForce::ByNumber before = writer_.maps.by_number();
  writer_.maps.clear();
  for (std::shared_ptr<MapWriter>& map : maps_) {
    const bool is_listed = std::ranges::count(stores, &map->store, &StorePointer::get) > 0;
    const bool was_in_force = map->number != kNoMap;
    if (map->context.stops.load() || (was_in_force && !is_listed)) {
      remove_map(*map);
      map = nullptr;
      continue;
    }
    const MapNumber number = is_listed ? table->find(map->store.name) : kNoMap;
    if (number == kNoMap) continue;
    map->number = number;
    writer_.maps.add(*map);
  }
  std::erase(maps_, nullptr);
  writer_.connections.maps = maps_.size();

  for (MapNumber number = 0; number < kMapNumbers; number++) {
    if (before[number] == writer_.maps[number]) continue;
    writer_.queue.remove_map(number);
    writer_.queue.maps[number] = {};
    scanner_.rewind();
    are_relations_current_ = false;
  }
}

// The slow write may refer to the map. Closing its connection ends it at once.
void StoreWriter::remove_map(MapWriter& map) {
  if (writer_.slow_write || maps_.size() == 1) writer_.connections.close();
  judge(sender_.take_ended_slow_write());
  map.session.release();
  map.left.close();
}

// Tells the queue which steps wait for which, whenever a map or a catalog has changed.
void StoreWriter::relate_maps() {
  std::array<Store*, kMapNumbers> stores{};
  for (MapWriter* map : writer_.maps) {
    stores[map->number] = &map->store;
    std::shared_ptr<const TableCatalog> catalog = map->store.catalog();
    if (catalog != map->catalog) are_relations_current_ = false;
    map->catalog = std::move(catalog);
  }
  if (are_relations_current_) return;
  are_relations_current_ = true;
  writer_.queue.relations = MapRelations::of(stores);
  for (MapWriter* map : writer_.maps) {
    log_relations(server_, map->store, stores, writer_.queue.relations.reached[map->number],
                  map->logged_relations);
  }
  log_side_effects(server_);
}

// ---- The sessions

// Opens the queue for each map whose session is ready, and returns how long the others can sleep.
// The takeovers of all maps come first, because they need no database.
int64_t StoreWriter::advance_sessions(uint64_t role_epoch) {
  int64_t sleep_ms = kWriterSleepMs;
  std::vector<MapWriter*> prepared;
  for (MapWriter* map : writer_.maps) {
    map->update_oldest_ms(monotonic_clock_ms());
    writer_.queue.maps[map->number].is_open = false;
    take_requests(*map);
    if (const std::optional<int64_t> wait_ms = map->session.prepare(role_epoch)) {
      sleep_ms = std::min(sleep_ms, *wait_ms);
    } else {
      prepared.push_back(map);
    }
  }
  for (MapWriter* map : prepared) {
    const bool had_no_session_yet = map->session.number() == 0;
    const std::optional<int64_t> wait_ms = map->session.advance(role_epoch);
    // The database has come up. The other maps end their back-off, because the writer needs their
    // catalogs before this map sends.
    if (had_no_session_yet && map->session.is_open()) {
      for (MapWriter* other : prepared) other->session.note_success();
    }
    if (!wait_ms) keeper_.advance(*map, role_epoch);
    if (wait_ms) sleep_ms = std::min(sleep_ms, *wait_ms);
    writer_.queue.maps[map->number].is_open = !wait_ms;
  }
  return sleep_ms;
}

// Acts on the flags that other threads have set: a client waits for a step, or an operator has sent
// MAP.STORE RETRY.
void StoreWriter::take_requests(MapWriter& map) {
  if (map.store.progress.is_awaited.exchange(false)) map.due_ms = 0;
  if (!map.retries.exchange(false)) return;
  map.session.take_by_force();
  map.paused_until_ms = 0;
  map.due_ms = 0;
  writer_.queue.remove_map(map.number);
  scanner_.rewind();
}

}  // namespace cobnut::store
