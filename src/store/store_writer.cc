#include "store/store_writer.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "server_state/stores.h"
#include "store/attempts/attempt_keeper.h"
#include "store/check/side_effects.h"
#include "store/writer/batch_judge.h"
#include "store/writer/batch_sender.h"

namespace cobnut::store {
namespace {

// Assumes the worst of a SQL table (triggers, cascades and foreign keys), until relate_maps() has
// seen its catalog again.
void forget_table_traits(Store& store) {
  TableTraits& table = store.table;
  for (std::atomic<bool>* trait :
       {&table.writes_run_code, &table.deletes_run_code, &table.cascades, &table.is_linked})
    trait->store(store.source.is_sql());
}

bool is_taking_over(const MapsInForce& maps, uint64_t role_epoch) {
  return std::ranges::any_of(
      maps, [&](const MapWriter* map) { return map->store.takes_over(role_epoch); });
}

void add_name(std::string& names, const Store& store) {
  names += (names.empty() ? "'" : ", '") + printable(store.name) + "'";
}

// Logs the maps in `reached`, whose earlier writes a delete in `store` must wait for. Also warns if
// another writer thread uses the same database, because the two threads' writes may be reordered.
// `stores` are this writer's maps. `logged` holds the last message, to avoid repeats.
void log_relations(const Server& server, const Store& store,
                   const std::array<Store*, kMapNumbers>& stores,
                   const std::bitset<kMapNumbers>& reached, std::string& logged) {
  if (store.catalog() == nullptr) return;
  std::string awaited, apart;
  bool is_unsafe = false;
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    if (!reached[map] || stores[map]->catalog() == nullptr) continue;
    add_name(awaited, *stores[map]);
    is_unsafe |= stores[map]->source.write == StoreWrite::kBehind && server.cluster.shows_slots();
  }
  for (const StorePointer& other : server.stores.all()) {
    if (other->writes() && other->marks != store.marks && other->shares_database_with(store) &&
        store.table.is_linked.load())
      add_name(apart, *other);
  }
  if (const std::string now = awaited + "\n" + apart; std::exchange(logged, now) == now) return;
  const std::string name = printable(store.name);
  if (!awaited.empty()) {
    log::at_level(
        is_unsafe ? log::Level::kWarning : log::Level::kNotice, "store",
        "deletes of map '{}' wait for earlier writes of {}{}", name, awaited,
        is_unsafe ? ", but only on their own node. A cascade can destroy a write-behind of another "
                    "node, so use write-through for these maps"
                  : "");
  }
  if (apart.empty()) return;
  log::warning(
      "store",
      "the writes of map '{}' keep no order with those of {} in the same database, except that of "
      "deletes. Give these maps the same store-address, credentials and store-writer",
      name, apart);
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
  judge(take_ended_slow_write(writer_));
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

// Resets the writer after a role change or a DEBUG RELOAD, which may have rebuilt the outboxes. The
// tables' triggers and foreign keys are forgotten too, since they may have changed while another
// node was the master.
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

// A new master sends nothing until take_over() has recovered the previous master's pending writes
// for all maps. Otherwise an order could be sent before the inherited insert of its customer.
bool StoreWriter::may_send(uint64_t role_epoch) const {
  const auto has_session = [](const MapWriter* map) { return map->session.is_open(); };
  return !is_taking_over(writer_.maps, role_epoch) &&
         std::ranges::any_of(writer_.maps, has_session);
}

// Returns how many milliseconds to sleep before the next round.
int64_t StoreWriter::send_batch(std::vector<ChangeQueue::Item> items, uint64_t role_epoch) {
  StepBatch batch = builder_.build(std::move(items), role_epoch);
  if (batch.steps.empty()) return 0;
  if (!begin_attempts(writer_, batch) || !await_durability(writer_, batch)) {
    writer_.settlement.release(batch);
    end_attempts(batch);
    return kWriterSoonMs;
  }
  judge(send_transaction(writer_, std::move(batch)));
  return 0;
}

void StoreWriter::judge(std::optional<StepBatch> answered) {
  if (!answered) return;
  judge_batch(writer_, *answered);
  end_attempts(*answered);
}

// ---- The maps

// Activates the maps from add_map(), and removes the stopped maps. Older maps are visited first, so
// a replaced map is removed before its replacement takes the same writer lock in the store.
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

// A slow write that is still running may refer to the map. Closing the connections ends that write.
void StoreWriter::remove_map(MapWriter& map) {
  if (writer_.slow_write || maps_.size() == 1) writer_.connections.close();
  judge(take_ended_slow_write(writer_));
  map.session.release();
  map.left.close();
}

// Recomputes which writes must wait for which, if a map or a table's SQL catalog has changed.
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

// Connects each map to its store, and marks the connected maps as ready to send. Returns how many
// milliseconds the writer may sleep. All maps run prepare() before any connects, because clients
// wait for prepare(), and connecting to a slow database may block.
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
  const bool may_open = !is_taking_over(writer_.maps, role_epoch);
  for (MapWriter* map : prepared) {
    if (!may_open && !map->session.is_open()) {
      sleep_ms = std::min(sleep_ms, kWriterSoonMs);
      continue;
    }
    const bool had_no_session_yet = map->session.number() == 0;
    const std::optional<int64_t> wait_ms = map->session.advance(role_epoch);
    // This map has just connected, so the database is up. Its writes may have to wait until the
    // other maps have connected and read their foreign keys. So end those maps' reconnect back-off.
    if (had_no_session_yet && map->session.is_open()) {
      for (MapWriter* other : prepared) other->session.note_success();
    }
    if (!wait_ms) advance_attempts(writer_, *map, role_epoch);
    if (wait_ms) sleep_ms = std::min(sleep_ms, *wait_ms);
    writer_.queue.maps[map->number].is_open = !wait_ms;
  }
  return sleep_ms;
}

// Makes the map's pending writes due now, despite the write-delay option, if a request or another
// writer waits for one of them. Also carries out a MAP.STORE RETRY that an operator has sent.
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
