#include "store/store_loader.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/admission/eviction_round.h"
#include "executor/admission/map_round.h"
#include "executor/stores/loaded_rows.h"

namespace cobnut::store {
namespace {

constexpr int64_t kProbeEveryMs = 1000;
constexpr int64_t kLoaderSleepMs = 100;

}  // namespace

bool StoreLoader::submit(LoadPointer load) {
  const MutexLock lock(mutex_);
  if (queued_.size() == kQueuedMax) return false;
  queued_.push_back(std::move(load));
  return true;
}

void StoreLoader::wake() {
  MutexLock lock(mutex_);
  if (queued_.empty()) return;
  lock.unlock();
  bell_.ring();
}

void StoreLoader::wake_all() {
  for (size_t i = 0; i < kThreads; i++) bell_.ring();
}

bool StoreLoader::begin_fill() { return !is_filling_.exchange(true); }

// O7. A server that another one has fenced only reads.
bool StoreLoader::may_ask() const {
  return !context_.store.writes() || context_.health.is_fenced() ||
         context_.fenced_role.load() == context_.server.replication.epoch.load();
}

bool StoreLoader::is_failing() const {
  return context_.health.is_failing(StoreHealth::kLoads) ||
         context_.health.is_failing(StoreHealth::kWrites);
}

void StoreLoader::run(size_t index) {
  StoreLink link = context_.make_link();
  std::string cursor = "0";
  int64_t probed_ms = 0;
  bool has_probed = false;
  while (!context_.stops.load()) {
    const std::vector<LoadPointer> question = next_question();
    const bool is_due =
        !has_probed || (is_failing() && monotonic_clock_ms() - probed_ms >= kProbeEveryMs);
    if (!question.empty()) {
      wake();  // another thread takes the rest
      ask(link, question);
      context_.server.stores.resume_waiting();
    } else if (index == 0 && is_due) {
      const Failed failed = link.ping();
      failed ? context_.health.note_failure(StoreHealth::kLoads, failed->cause)
             : context_.health.note_success(StoreHealth::kLoads);
      probed_ms = monotonic_clock_ms();
      has_probed = true;
    } else if (index + 1 == kThreads && is_filling_.load() && may_ask()) {
      if (fill_page(link, cursor)) continue;
      cursor = "0";
      is_filling_.store(false);
    } else {
      bell_.sleep(kLoaderSleepMs);
    }
  }
  bell_.ring();
}

// Nobody waits for a load that has been queued for longer than the timeout.
std::vector<LoadPointer> StoreLoader::next_question() {
  const int64_t late_ms = monotonic_clock_ms() - context_.store.timeout_ms.load();
  const bool may = may_ask();
  const StoreHealth& health = context_.health;
  const bool cannot_fence = !may && health.is_failing(StoreHealth::kWrites);
  const std::string outage =
      cannot_fence ? health.last_error() : health.outage(StoreHealth::kLoads);
  std::vector<LoadPointer> question;
  bool has_answered = false;
  MutexLock lock(mutex_);
  for (; !queued_.empty() && question.size() < kQuestionKeys; queued_.pop_front()) {
    const LoadPointer& load = queued_.front();
    if (!outage.empty() || (load->began_ms < late_ms && load.use_count() <= 2)) {
      answer(*load, {}, outage.empty() ? "timeout" : outage);
      has_answered = true;
    } else if (may) {
      question.push_back(load);
    } else {
      break;
    }
  }
  lock.unlock();
  if (has_answered) context_.server.stores.resume_waiting();
  return question;
}

// If the store refuses one key, the others are asked without it.
void StoreLoader::ask(StoreLink& link, std::span<const LoadPointer> loads) {
  std::vector<Bytes> keys;
  keys.reserve(loads.size());
  for (const LoadPointer& load : loads) keys.emplace_back(load->key);
  std::vector<Row> rows;
  const Failed failed = link.load(keys, &rows);
  const bool is_refused = failed && failed->kind == StoreFailure::Kind::kRefused;
  if (is_refused && loads.size() > 1) {
    ask(link, loads.first(loads.size() / 2));
    return ask(link, loads.subspan(loads.size() / 2));
  }
  failed && !is_refused ? context_.health.note_failure(StoreHealth::kLoads, failed->cause)
                        : context_.health.note_success(StoreHealth::kLoads);
  if (!failed) context_.health.loads.fetch_add(loads.size());
  for (size_t i = 0; i < loads.size(); i++)
    failed ? answer(*loads[i], {}, failed->cause) : answer(*loads[i], std::move(rows[i]), {});
}

// A row waits for the request that stands later in a pipeline.
void StoreLoader::answer(Load& load, Row row, std::string error) const {
  const Store& store = context_.store;
  load.answered_ms = monotonic_clock_ms();
  const int64_t fresh_ms = row.texts.empty() ? store.absent_ttl_ms.load() : store.timeout_ms.load();
  load.fresh_until_ms = error.empty() ? load.answered_ms + fresh_ms : 0;
  load.row = std::move(row);
  load.error = std::move(error);
  load.has_answer.store(true);
}

// ---- MAP.LOAD

// False: the fill has ended.
bool StoreLoader::fill_page(StoreLink& link, std::string& cursor) {
  std::vector<std::string> keys;
  std::string cause;
  if (const Failed failed = link.scan(&cursor, &keys)) cause = failed->cause;
  const std::vector<LoadPointer> loads = begin_loads(keys);
  for (size_t at = 0; at < loads.size(); at += kQuestionKeys)
    ask(link, std::span(loads).subspan(at, std::min(kQuestionKeys, loads.size() - at)));
  context_.server.stores.resume_waiting();  // clients may have joined these loads
  if (cause.empty()) cause = context_.health.outage(StoreHealth::kLoads);
  if (cause.empty() && !keep_rows(loads))
    cause = "the map or the server is full, or takes no writes";
  if (cause.empty() && cursor != "0") return true;
  const std::string name = printable(context_.store.name);
  cause.empty()
      ? log::info("store", "MAP.LOAD has filled map '%s'", name.c_str())
      : log::warning("store", "MAP.LOAD of map '%s' has stopped: %s", name.c_str(), cause.c_str());
  return false;
}

// They stand in the shards' tables as all loads do, so that a change cancels them (O3).
std::vector<LoadPointer> StoreLoader::begin_loads(std::span<const std::string> keys) {
  Server& server = context_.server;
  std::vector<LoadPointer> loads;
  for (const std::string& name : keys) {
    const Key key(name);
    const bool is_served = !server.cluster.enabled() ||
                           server.cluster.slots.state(slot_of(key.position)) == SlotState::kServed;
    if (!is_served) continue;
    context_.with_own_shard(
        server.shards.index_of(key.position), [&](Shard& shard, MapNumber map, Effects*) {
          if (server.maps.in_force().match(0, name) != map || shard.keyspace.peek(0, key) ||
              shard.outbox.find(name) != nullptr || shard.loads.find(name) != nullptr)
            return;
          loads.push_back(std::make_shared<Load>(name, shard.keyspace.clock_ms(),
                                                 server.replication.epoch.load()));
          shard.loads.add(loads.back());
        });
  }
  return loads;
}

// On a loop, since admission reads the options. It evicts nothing: a full map ends the fill.
bool StoreLoader::keep_rows(std::span<const LoadPointer> loads) {
  Server& server = context_.server;
  bool has_room_left = !context_.stops.load();
  const auto keep = [&] {
    const MapNumber map = server.maps.in_force().find(context_.store.name);
    has_room_left =
        server.stores.of(map) == &context_.store && !server.replication.is_replica.load();
    Effects effects;
    effects.begin(server.change_listeners, server.shards.all());
    Keys keys(server.shards, 0, server.shards[0]->keyspace.now_ms(), nullptr, effects.if_begun());
    for (const LoadPointer& load : loads) {
      const Key key(load->key);
      Shard& shard = server.shards.of(key.position);
      const bool is_wanted = shard.loads.find(key.bytes) == load &&
                             load->role == server.replication.epoch.load() &&
                             load->row.makes_key(keys.now_ms()) && !keys.peek(key);
      if (!has_room_left || !is_wanted) continue;
      const MapTable& maps = server.maps.in_force();
      has_room_left = (!maps[map].is_limited() || has_room(maps, map, {.keys = 1, .bytes = 1})) &&
                      (own_limit(server) == 0 || server.budget.used() < data_limit(server)) &&
                      !server.holds_writes(shard.keyspace.clock_ms()) &&
                      admit_rows(server, nullptr, keys, {&key, 1}).empty() &&
                      keep_row(server, keys, key, load->row, load->row.expiry_ms);
      shard.loads.note_use(load);
      shard.publish_memory();
    }
    effects.finish();
  };
  if (has_room_left) run_with_all_shards(server, keep).wait();
  return has_room_left;
}

}  // namespace cobnut::store
