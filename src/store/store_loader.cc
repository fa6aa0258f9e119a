#include "store/store_loader.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/map_eviction_round.h"
#include "executor/stores/loaded_rows.h"
#include "executor/stores/write_basis.h"
#include "server_state/server.h"
#include "tier/tier.h"

namespace cobnut::store {
namespace {

constexpr int64_t kProbeEveryMs = 1000;
constexpr int64_t kLoaderSleepMs = 100;

// MAP.LOAD stops when live values take this share of the disk tier, well before the tier's garbage
// collector begins to evict keys.
constexpr uint64_t kFilledPercent = 75;
// MAP.LOAD moves values to disk for at most this long for one row, and then lets clients run.
constexpr int64_t kDemotionUs = 1000;

tier::Room demote_for_row(Server& server, DemotionRound round) {
  const tier::Tier* const file = server.tier.get();
  if (file == nullptr ||
      file->segments.live_bytes() >= file->geometry.file_bytes() / 100 * kFilledPercent)
    return tier::Room::kNo;
  const DemotionRound::End end = round.run_in_held(server.shards.all());
  if (round.excess() <= 0) return tier::Room::kYes;
  return end == DemotionRound::End::kExhausted ? tier::Room::kNo : tier::Room::kSoon;
}

// Returns whether one more row of MAP.LOAD fits into memory. It may move values to the disk tier,
// but evicts no key. kSoon means: unlock the shards, wait for the disk, and call again. REQUIRES:
// an event loop has locked all shards.
tier::Room make_room_for_row(Server& server, MapNumber map) {
  DEBUG_ASSERT(server.shards.are_all_held());
  const MapTable& maps = server.maps.in_force();
  if (maps[map].is_limited() && !has_room(maps, map, {.keys = 1, .bytes = 1})) {
    if (!maps[map].is_tiered || maps[map].max_bytes == 0) return tier::Room::kNo;
    const tier::Room room = demote_for_row(server, {server, maps, map, kDemotionUs});
    if (room != tier::Room::kYes) return room;
  }
  if (own_limit(server) == 0 || server.budget.used() < data_limit(server)) return tier::Room::kYes;
  return demote_for_row(server, {server, kDemotionUs});
}

}  // namespace

bool StoreLoader::submit(FetchPointer load) {
  const MutexLock lock(mutex_);
  if (queued_.size() == kQueuedMax) return false;
  queued_.push_back(std::move(load));
  return true;
}

void StoreLoader::wake() {
  MutexLock lock(mutex_);
  if (queued_.empty()) return;
  lock.unlock();
  context_.loader_threads.wake();
}

bool StoreLoader::begin_fill() { return !is_filling_.exchange(true); }

// If the map also writes, loads wait until this node has the store's writer lock. Otherwise a late
// write of the previous master could make a loaded row stale (O7). If another server keeps the lock
// (is_fenced()), loads run anyway.
bool StoreLoader::may_ask() const {
  return !context_.store.writes() || context_.health.is_fenced() ||
         context_.store.progress.fenced_role_epoch.load() ==
             context_.server.replication.role_epoch.load();
}

// If the map follows its database's changes, MAP.LOAD waits until the change stream is connected.
// Connecting invalidates all keys of the map, so rows loaded sooner would be dropped (F4).
bool StoreLoader::may_fill() const {
  const uint64_t role_epoch = context_.server.replication.role_epoch.load();
  return !context_.store.source.follows ||
         (context_.store.freshness.is_fresh(role_epoch, monotonic_clock_ms()) &&
          context_.has_stream.load());
}

bool StoreLoader::is_failing() const {
  return context_.health.is_failing(StoreHealth::kLoads) ||
         context_.health.is_failing(StoreHealth::kWrites);
}

void StoreLoader::run(size_t index) {
  StoreConnection connection(context_.stops);
  StoreLink link(context_.program, context_.store, connection);
  Fill fill;
  int64_t probed_ms = 0;
  bool has_probed = false;
  while (!context_.stops.load()) {
    const std::vector<FetchPointer> query = next_query();
    const bool is_due =
        !has_probed || (is_failing() && monotonic_clock_ms() - probed_ms >= kProbeEveryMs);
    if (!query.empty()) {
      wake();  // Another thread takes the loads that are still queued.
      ask(link, query);
      if (context_.store.mirror != nullptr) context_.mirror_thread.wake();
    } else if (index == 0 && is_due) {
      const MaybeStoreFailure failed = link.ping();
      // A ping fails when the map stops, and the store is not to blame for that.
      if (context_.stops.load()) return;
      if (failed) {
        context_.health.note_failure(StoreHealth::kLoads, StoreHealth::Operation::kSession,
                                     failed->cause);
      } else {
        context_.health.note_success(StoreHealth::kLoads, StoreHealth::Operation::kSession);
      }
      probed_ms = monotonic_clock_ms();
      has_probed = true;
    } else if (index + 1 == kThreads && is_filling_.load() && may_ask() && may_fill()) {
      if (fill_page(link, fill)) continue;
      fill = {};
      is_filling_.store(false);
    } else {
      if (index == 0 && may_ask()) types_.refresh_if_due(link);
      context_.loader_threads.wait_for(std::chrono::milliseconds(kLoaderSleepMs));
    }
  }
}

// Takes the loads for the next query from the queue. A load fails at once, without a query, if
// nobody waits for it any more or the store has an outage.
std::vector<FetchPointer> StoreLoader::next_query() {
  const int64_t now_ms = monotonic_clock_ms();
  const bool may = may_ask();
  const StoreHealth& health = context_.health;
  const bool cannot_fence = !may && health.is_failing(StoreHealth::kWrites);
  const std::string outage =
      cannot_fence ? health.last_error() : health.outage(StoreHealth::kLoads);
  std::vector<FetchPointer> query;
  const MutexLock lock(mutex_);
  while (!queued_.empty() && query.size() < kQueryKeysMax) {
    const FetchPointer& load = queued_.front();
    if (!outage.empty() || load->wanted_until_ms.load() < now_ms) {
      answer(*load, {}, outage.empty() ? "timeout" : outage);
    } else if (may) {
      query.push_back(load);
    } else {
      break;
    }
    queued_.pop_front();
  }
  return query;
}

// Sends one query and answers its loads. If one key may have failed the whole query, each half is
// asked again, so that the other keys still get their rows.
void StoreLoader::ask(StoreLink& link, std::span<const FetchPointer> loads) {
  std::vector<Bytes> keys;
  keys.reserve(loads.size());
  for (const FetchPointer& load : loads) keys.emplace_back(load->key);
  std::vector<LoadResult> results;
  const int64_t began_us = monotonic_clock_us();
  const MaybeStoreFailure failed = link.load(keys, &results);
  StoreHealth& health = context_.health;
  health.note_duration(StoreHealth::kLoads, monotonic_clock_us() - began_us);
  if (failed && loads.size() > 1 && may_be_key_specific(link, loads, *failed)) {
    ask(link, loads.first(loads.size() / 2));
    return ask(link, loads.subspan(loads.size() / 2));
  }
  if (failed) results.assign(loads.size(), {{}, failed, false});
  const auto passed = std::ranges::count_if(results, [](const auto& each) { return !each.failed; });
  health.loads.fetch_add(static_cast<uint64_t>(passed));
  if (passed > 0) {
    health.note_success(StoreHealth::kLoads, StoreHealth::Operation::kRequest);
    types_.check_after_load(link);
  } else {
    note_failure(*loads[0], *results[0].failed);
  }
  for (size_t i = 0; i < loads.size(); i++) {
    // is_refused means that this key's row is at fault. If the whole query was refused, the row is
    // blamed only in a SQL store. A user's store program may refuse a query for any reason.
    loads[i]->is_refused = results[i].failed &&
                           results[i].failed->kind == StoreFailure::Kind::kRefused &&
                           (results[i].is_of_key || context_.store.source.is_sql());
    answer(*loads[i], std::move(results[i].row), results[i].failed ? results[i].failed->cause : "");
  }
}

// Returns true if a single key may have caused the failure of the query. One key can even make the
// store seem unavailable, so after such a failure a ping tests whether the store is up.
bool StoreLoader::may_be_key_specific(StoreLink& link, std::span<const FetchPointer> loads,
                                      const StoreFailure& failure) const {
  if (!failure.ends_session()) return failure.kind != StoreFailure::Kind::kSlowDown;
  const int64_t now_ms = monotonic_clock_ms();
  const auto is_wanted = [&](const FetchPointer& load) {
    return load->wanted_until_ms.load() > now_ms;
  };
  return std::ranges::any_of(loads, is_wanted) &&
         context_.health.outage(StoreHealth::kLoads).empty() && !link.ping();
}

// Reports a failed load to StoreHealth, which marks the store as unreachable after too many
// failures in a row. Repeated failures of one key do not add to that count. Errors from a store
// that still answers do not add to it either, unless the store asks to slow down.
void StoreLoader::note_failure(const Fetch& load, const StoreFailure& failure) {
  using Kind = StoreFailure::Kind;
  if (context_.stops.load()) return;
  StoreHealth& health = context_.health;
  if (failure.kind == Kind::kRefused)
    return health.note_success(StoreHealth::kLoads, StoreHealth::Operation::kSession);
  MutexLock lock(mutex_);
  const bool is_other_key = std::exchange(failed_key_, load.key) != load.key;
  lock.unlock();
  const bool counts = is_other_key && (failure.ends_session() || failure.kind == Kind::kSlowDown);
  health.note_failure(StoreHealth::kLoads,
                      counts ? StoreHealth::Operation::kRequest : StoreHealth::Operation::kSameKey,
                      failure.cause);
}

// Gives a load its row or error, and wakes the client requests that wait for the load. A woken
// request may run late, after earlier commands of its pipeline. So the row stays usable until
// fresh_until_ms.
void StoreLoader::answer(Fetch& load, StoreRow row, std::string error) const {
  const Store& store = context_.store;
  load.answered_ms = monotonic_clock_ms();
  const int64_t fresh_ms =
      row.texts.empty() ? store.tuning.absent_ttl_ms.load() : store.tuning.timeout_ms.load();
  load.fresh_until_ms = error.empty() ? load.answered_ms + fresh_ms : 0;
  load.row = std::move(row);
  load.error = std::move(error);
  load.fire();
}

// ---- MAP.LOAD

// Loads the next page of the table. Returns false if MAP.LOAD has ended.
bool StoreLoader::fill_page(StoreLink& link, Fill& fill) {
  if (context_.server.pauses.has(PauseReason::kIndexBehind)) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return true;
  }
  std::vector<std::string> keys;
  std::string cause;
  if (const MaybeStoreFailure failed = link.scan(&fill.cursor, kQueryKeysMax, &keys))
    cause = failed->cause;
  const std::vector<FetchPointer> loads = begin_loads(keys);
  for (size_t at = 0; at < loads.size(); at += kQueryKeysMax)
    ask(link, std::span(loads).subspan(at, std::min(kQueryKeysMax, loads.size() - at)));
  for (const FetchPointer& load : loads) {
    if (load->error.empty()) continue;
    fill.failed_rows++;
    fill.last_cause = load->error;
  }
  if (cause.empty()) cause = context_.health.outage(StoreHealth::kLoads);
  if (!cause.empty()) cause = log::user_data(cause, cause.size());
  if (cause.empty() && !keep_rows(loads))
    cause = "the map or the server is full, or takes no writes";
  if (cause.empty() && fill.cursor != "0") return true;
  const std::string name = printable(context_.store.name);
  if (!cause.empty()) {
    log::warning("store", "MAP.LOAD of map '{}' has stopped: {}", name, cause);
  } else if (fill.failed_rows > 0) {
    log::warning("store", "MAP.LOAD of map '{}' has ended without {} rows that failed: {}", name,
                 fill.failed_rows, log::user_data(fill.last_cause, fill.last_cause.size()));
  } else {
    log::info("store", "MAP.LOAD has filled map '{}'", name);
  }
  return false;
}

// Registers MAP.LOAD's loads in their shards, like the loads of cache misses, so that a client's
// write of a key cancels its load (O3).
std::vector<FetchPointer> StoreLoader::begin_loads(std::span<const std::string> keys) {
  Server& server = context_.server;
  std::vector<FetchPointer> loads;
  for (const std::string& name : keys) {
    const Key key(name);
    const bool is_served = !server.cluster.shows_slots() ||
                           server.cluster.slots.state(slot_of(key.position)) == SlotState::kServed;
    if (!is_served) continue;
    context_.with_own_shard(
        server.shards.index_of(key.position), [&](Shard& shard, MapNumber map, Effects*) {
          if (server.maps.in_force().match(0, name) != map || shard.keyspace.peek(0, key) ||
              shard.outbox.unsent(name) != nullptr || shard.fetches.find(name) != nullptr ||
              !may_fill())
            return;
          loads.push_back(std::make_shared<Fetch>(name, shard.keyspace.clock_ms(),
                                                  server.replication.role_epoch.load()));
          loads.back()->wanted_until_ms.store(INT64_MAX);
          shard.fetches.add(loads.back());
        });
  }
  return loads;
}

// Puts the loaded rows into memory. It evicts nothing, so it returns false if the map is full.
bool StoreLoader::keep_rows(std::span<const FetchPointer> loads) {
  Server& server = context_.server;
  while (!context_.stops.load()) {
    tier::Room room = tier::Room::kNo;
    const auto keep = [&](Effects* effects) { room = keep_while_room(loads, effects); };
    post_with_all_shards(server, keep).wait();
    if (room != tier::Room::kSoon) return room == tier::Room::kYes;
    server.tier->writer.await_room();
  }
  return false;
}

// Puts rows into memory while there is room, and removes them from the front of `left`. It runs on
// an event loop, because admit_rows() reads the server's options.
tier::Room StoreLoader::keep_while_room(std::span<const FetchPointer>& left, Effects* effects) {
  Server& server = context_.server;
  const MapNumber map = server.maps.in_force().find(context_.store.name);
  if (server.maps.store_of(map) != &context_.store || server.replication.is_replica.load())
    return tier::Room::kNo;
  Keys keys(server.shards, 0, server.shards[0]->keyspace.now_ms(), nullptr, effects);
  tier::Room room = tier::Room::kYes;
  for (; !left.empty() && room == tier::Room::kYes; left = left.subspan(1)) {
    const FetchPointer& load = left.front();
    const Key key(load->key);
    Shard& shard = server.shards.of(key.position);
    const bool is_wanted = shard.fetches.find(key.bytes) == load &&
                           load->role_epoch == server.replication.role_epoch.load() &&
                           load->row.makes_key(keys.now_ms()) && !keys.peek(key);
    if (!is_wanted) continue;
    // A client's write of the key would have cancelled this load, so no write is pending (O2, O3).
    ASSERT(shard.outbox.unsent(key.bytes) == nullptr);
    room = make_room_for_row(server, map);
    if (room != tier::Room::kYes) break;
    if (WriteBasis::matters_to(context_.store))
      WriteBasis(server, context_.store, key).note_load(*load, &load->row, false);
    const bool is_kept = !server.pauses_writes(shard.keyspace.clock_ms()) &&
                         admit_rows(server, nullptr, keys, {&key, 1}).empty() &&
                         keep_row(server, keys, key, load->row, load->row.expiry_ms);
    if (!is_kept) room = tier::Room::kNo;
    shard.fetches.note_use(load);
    shard.publish_memory();
  }
  return room;
}

}  // namespace cobnut::store
