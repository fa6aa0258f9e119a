#include "server_state/stores.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "config/map_fields.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

bool is_store_of(const Store& store, const MapDefinition* map) {
  return map != nullptr && store.name == map->name && store.source == map->store;
}

bool share_writer(const StoreSource& one, const StoreSource& other) {
  return one.is_sql() && one.kind == other.kind && one.address == other.address &&
         one.password_file == other.password_file && one.ca_file == other.ca_file &&
         one.writer == other.writer;
}

void tune(Store& store, const StoreTuning& tuning, const Options& options) {
  constexpr uint64_t kQueueBytes = 256 << 20;  // without a maxmemory
  store.tuning.timeout_ms.store(tuning.timeout_ms);
  store.tuning.absent_ttl_ms.store(tuning.absent_ttl_ms);
  store.tuning.write_delay_ms.store(tuning.write_delay_ms);
  store.tuning.queue_keys.store(tuning.queue_keys);
  store.tuning.queue_bytes.store(
      static_cast<int64_t>(options.maxmemory > 0 ? options.maxmemory / 10 : kQueueBytes));
  store.freshness.max_stale_ms.store(tuning.max_stale_ms);
  store.tuning.misses_on_error.store(tuning.on_error == StoreOnError::kMiss);
  store.tuning.always_keeps_age.store(options.mirror_always_keeps_age);
}

}  // namespace

Status Stores::prepare(const Options& options, const MapTable& after) {
  const MapTable& before = server_.maps.in_force();
  for (MapNumber map = 1; map < kMapNumbers; map++) {
    const Store* const store = server_.maps.store_of(map);
    if (store == nullptr || outboxes_.loads[map].keys.load() == 0) continue;
    if (is_store_of(*store, find_map(options, store->name)) &&
        after.stronger_prefixes(after.find(store->name)) == before.stronger_prefixes(map))
      continue;
    return Error{"the store of map '" + printable(store->name) +
                 "' still lacks some writes, so neither it nor its keys can change: see MAP.STORE"};
  }
  for (const MapDefinition& map : options.maps) {
    const StorePointer known = find(map.name);
    if (map.store.kind.empty() || (known != nullptr && is_store_of(*known, &map))) continue;
    const Status opened = open(map);
    if (opened.ok()) continue;
    const MutexLock lock(mutex_);
    std::ranges::move(std::exchange(prepared_, {}), std::back_inserter(retired_));
    return Error{"the store of map '" + printable(map.name) + "' cannot start: " + opened.error()};
  }
  return Ok{};
}

// The store is listed before its first thread starts, so it is joined even if a later one fails.
Status Stores::open(const MapDefinition& map) {
  const StorePointer store = make_store(map);
  {
    const MutexLock lock(mutex_);
    if (is_stopping_) return Error{"the server is shutting down"};
    prepared_.push_back(store);
  }
  if (!store->writes() || !make_writer) return store->start(nullptr);
  Result<OutboxWriter*> writer = assign_writer(*store);
  RETURN_IF_ERROR(writer);
  return store->start(*writer);
}

// Returns the writer of the store's database, and starts one if there is none.
Result<OutboxWriter*> Stores::assign_writer(const Store& store) {
  const MutexLock lock(mutex_);
  for (OwnedWriter& owned : writers_) {
    if (!share_writer(owned.stores.front()->source, store.source)) continue;
    owned.stores.push_back(&store);
    return owned.writer.get();
  }
  std::unique_ptr<OutboxWriter> writer = make_writer();
  RETURN_IF_ERROR(writer->start());
  writers_.push_back({std::move(writer), {&store}});
  return writers_.back().writer.get();
}

void Stores::follow(const Options& options) {
  const MapTable& maps = server_.maps.in_force();
  MutexLock reading(mutex_);
  std::vector<StorePointer> candidates = all_, kept, gone;
  candidates.insert(candidates.end(), prepared_.begin(), prepared_.end());
  reading.unlock();
  Maps::StoreByMap in_force{};
  for (const StorePointer& store : candidates) {
    const MapDefinition* const map = find_map(options, store->name);
    const bool stays = is_store_of(*store, map);
    (stays ? kept : gone).push_back(store);
    store->set_in_force(stays);
    if (!stays) continue;
    tune(*store, map->store_tuning, options);
    in_force[maps.find(store->name)] = store.get();
  }
  server_.maps.set_stores(in_force);
  assign_entries();
  server_.write_guards.set(WriteGuard::kStores, !kept.empty());
  // The outbox is made from the changes that Effects collects.
  const bool listens = std::ranges::any_of(kept, &Store::writes);
  if (std::exchange(listens_, listens) != listens)
    listens ? server_.change_listeners.listen() : server_.change_listeners.stop_listening();
  MutexLock lock(mutex_);
  prepared_.clear();
  all_ = std::move(kept);
  std::ranges::move(gone, std::back_inserter(retired_));
  lock.unlock();
  resume_waiting();  // a queue may have grown, or its store may have gone
}

// A new store takes the entries that a start has found without one.
void Stores::assign_entries() {
  static_assert(FilledOutboxes::kShards == ShardMap::kCountMax);
  const MapTable& maps = server_.maps.in_force();
  for (Shard* shard : server_.shards) {
    shard->outbox.count_in(outboxes_, shard->lock.id());
    if (outboxes_.loads[kNoMap].keys.load() == 0) continue;
    for (const auto& [name, entry] : shard->outbox.entries()) {
      const MapNumber map = maps.match(0, name);
      const Store* const store = server_.maps.store_of(map);
      if (entry.map == kNoMap && store != nullptr && store->writes())
        shard->outbox.edit({name, entry.position}, [map](OutboxEntry& own) { own.map = map; });
    }
  }
}

// ---- any thread

StorePointer Stores::find(Bytes map_name) const {
  const MutexLock lock(mutex_);
  const auto found = std::ranges::find(all_, map_name, &Store::name);
  return found == all_.end() ? nullptr : *found;
}

std::vector<StorePointer> Stores::all() const {
  const MutexLock lock(mutex_);
  return all_;
}

int64_t Stores::outbox_keys() const {
  int64_t keys = 0;
  for (const OutboxUsage& load : outboxes_.loads) keys += load.keys.load();
  return keys;
}

int64_t Stores::unsent_keys() const {
  int64_t keys = 0;
  for (const OutboxUsage& load : std::span(outboxes_.loads).subspan(1))
    keys += load.keys.load() - load.set_aside.load();
  return keys;
}

StoreStats Stores::stats(const Store& store, MapNumber map) const {
  const auto count = [](const std::atomic<int64_t>& sum) {
    return static_cast<uint64_t>(std::max<int64_t>(sum.load(), 0));
  };
  StoreStats stats = store.stats();
  stats.outbox_keys = count(outboxes_.loads[map].keys);
  stats.outbox_bytes = count(outboxes_.loads[map].bytes);
  stats.index_warning = server_.search->warning_for(store.name);
  stats.forced_merges = store.progress.forced_merges.load();
  stats.set_aside = count(outboxes_.loads[map].set_aside) + count(outboxes_.loads[map].displaced);
  return stats;
}

void Stores::wake_all() const {
  const MutexLock lock(mutex_);
  for (const StorePointer& store : all_) store->wake();
}

void Stores::resume_waiting() const {
  for (const StorePointer& store : owned_stores()) store->note_change();
}

void Stores::guard_near_caches(int64_t now_ms) {
  if (!server_.write_guards.has(WriteGuard::kStores) || now_ms <= guarded_ms_.load()) return;
  const MutexLock lock(mutex_);
  for (const StorePointer& store : all_) {
    if (store->freshness.has_just_lapsed(now_ms)) server_.tracking.invalidate_all();
  }
  guarded_ms_.store(now_ms);
}

void Stores::note_promotion(Succession succession) {
  if (!server_.replication.is_replica.load()) return;
  before_promotion();
  const Replication* const replication = server_.replication.replication;
  const Promotion promotion{succession, replication != nullptr ? replication->stats().id : ""};
  const MutexLock lock(mutex_);
  promotion_ = {server_.replication.role_epoch.load() + 1, promotion};
}

Promotion Stores::promotion_in(uint64_t role_epoch) const {
  const MutexLock lock(mutex_);
  return promotion_.first == role_epoch ? promotion_.second : Promotion();
}

bool Stores::lacks_a_name() const {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const MutexLock lock(mutex_);
  return std::ranges::any_of(all_, [role_epoch](const StorePointer& store) {
    return store->writes() && store->progress.fenced_role_epoch.load() != role_epoch;
  });
}

bool Stores::awaits_fence() const {
  return server_.replication.role_epoch.load() != first_role_epoch && lacks_a_name();
}

void Stores::note_number(uint64_t number) { raise_to(last_number_, number); }

void Stores::note_filled_by(uint64_t script, const Store& store) {
  constexpr size_t kScriptsMax = 1000;
  const MutexLock lock(mutex_);
  if (filling_scripts_.size() == kScriptsMax) filling_scripts_.erase(filling_scripts_.begin());
  filling_scripts_.emplace(script, store.name);
  has_filling_scripts_.store(true);
}

std::vector<StorePointer> Stores::filled_by(uint64_t script) const {
  std::vector<StorePointer> stores;
  if (!has_filling_scripts_.load()) return stores;
  const MutexLock lock(mutex_);
  for (const StorePointer& store : all_) {
    if (filling_scripts_.contains({script, store->name})) stores.push_back(store);
  }
  return stores;
}

void Stores::begin_drain(const std::bitset<kSlots>& slots) {
  const MutexLock lock(mutex_);
  drained_.push_back(slots);
  drains_.fetch_add(1);
}

void Stores::end_drain(const std::bitset<kSlots>& slots) {
  {
    const MutexLock lock(mutex_);
    drained_.erase(std::ranges::find(drained_, slots));
    drains_.fetch_sub(1);
  }
  resume_waiting();
}

bool Stores::drains(uint32_t slot) const {
  if (!drains()) return false;
  const MutexLock lock(mutex_);
  return std::ranges::any_of(drained_, [slot](const auto& slots) { return slots[slot]; });
}

// ---- the main thread

void Stores::tick() {
  wake_all();
  MutexLock lock(mutex_);
  const std::vector<StorePointer> retired = retired_;
  lock.unlock();
  for (const StorePointer& store : retired) {
    store->stop();
    if (store->has_stopped()) close(store);
  }
}

// Joins a retired store, and its writer if that has no other store.
void Stores::close(const StorePointer& store) {
  store->join();
  store->note_change();  // resume_waiting() no longer finds it
  std::unique_ptr<OutboxWriter> unused;
  {
    const MutexLock lock(mutex_);
    std::erase(retired_, store);
    for (OwnedWriter& owned : writers_) {
      std::erase(owned.stores, store.get());
      if (owned.stores.empty()) unused = std::move(owned.writer);
    }
    std::erase_if(writers_, [](const OwnedWriter& owned) { return owned.stores.empty(); });
  }
  if (unused != nullptr) unused->join();
}

std::vector<StorePointer> Stores::owned_stores() const {
  const MutexLock lock(mutex_);
  std::vector<StorePointer> every = all_;
  every.insert(every.end(), prepared_.begin(), prepared_.end());
  every.insert(every.end(), retired_.begin(), retired_.end());
  return every;
}

void Stores::stop() {
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
  }
  for (const StorePointer& store : owned_stores()) store->stop();
}

// The stores come first, because each waits until its writer has let go of it.
void Stores::join() {
  stop();
  for (const StorePointer& store : owned_stores()) store->join();
  MutexLock lock(mutex_);
  const std::vector<OwnedWriter> writers = std::exchange(writers_, {});
  lock.unlock();
  for (const OwnedWriter& owned : writers) owned.writer->join();
}

}  // namespace cobnut
