#include "executor/admission/eviction.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "base/clock.h"
#include "clients/transaction.h"
#include "command/introspection.h"
#include "executor/executor.h"
#include "executor/held_shards.h"

namespace cobnut {

EvictionSettings eviction_settings(const Options& options) {
  const Bytes policy = options.maxmemory_policy;
  const auto is = [&](Bytes order) { return policy.ends_with(order); };
  EvictionSettings settings;
  settings.order = is("-lru")      ? EvictionOrder::kLru
                   : is("-lfu")    ? EvictionOrder::kLfu
                   : is("-lrm")    ? EvictionOrder::kLrm
                   : is("-random") ? EvictionOrder::kRandom
                   : is("-ttl")    ? EvictionOrder::kTtl
                                   : EvictionOrder::kNone;
  settings.only_expiring = policy.starts_with("volatile-");
  settings.limited = options.maxmemory > 0;
  settings.frequency = {static_cast<uint32_t>(options.lfu_log_factor),
                        static_cast<uint32_t>(options.lfu_decay_time)};
  return settings;
}

void follow_eviction_options(Server& server) {
  const EvictionSettings settings = eviction_settings(server.options.current());
  for (Shard* shard : server.shards) shard->keyspace.set_eviction(settings);
}

namespace {

// As Redis: up to 10 it grows by 50 us a step, above by 15 %, and 100 means without end.
int64_t command_budget_us(int64_t tenacity) {
  if (tenacity <= 10) return 50 * tenacity;
  if (tenacity >= 100) return INT64_MAX / 2;
  return static_cast<int64_t>(500 * std::pow(1.15, static_cast<double>(tenacity - 10)));
}

// How many keys of the shard may go; at most, since some may stay. Any thread.
uint64_t candidates(const Shard& shard, bool only_expiring) {
  if (!shard.keyspace.may_evict()) return 0;
  const KeyspaceStats& stats = shard.keyspace.stats();
  if (!only_expiring) return stats.keys.get();
  uint64_t expiring = 0;
  for (const KeyspaceStats::Database& db : stats.databases) expiring += db.expiring.get();
  return expiring;
}

// Above it keys are evicted.
uint64_t data_limit(const Server& server) {
  const uint64_t limit = server.options.current().maxmemory;
  const uint64_t withheld = server.budget.withheld();
  return withheld == 0 ? limit : limit - std::min(withheld_most(limit), withheld);
}

// The keys that a request names, those of EXEC being all that its queue names. They are not evicted
// for it: it would find nothing where its client has just seen a value.
class NamedKeys {
 public:
  explicit NamedKeys(const Request& request) {
    if (request.spec->route == Route::kQueued) {
      for (const Transaction::Queued& queued : request.session->transaction->queued())
        add(*queued.spec, queued.args);
    } else if (request.args.key_count() == 1) {
      one_ = request.args.key().position;
      has_one_ = true;  // as most requests, which so need no vector
    } else {
      add(*request.spec, request.args);
    }
    std::ranges::sort(all_);
  }

  std::span<const Position> positions() const {  // sorted
    return has_one_ ? std::span(&one_, 1) : std::span(all_);
  }

 private:
  void add(const CommandSpec& spec, Args args) {
    for (size_t i = 0; i < args.key_count(); i++) all_.push_back(args.key(i).position);
    if (args.key_count() > 0 || args.size() == 0) return;
    for (const KeyUse& use : key_uses(spec)) {  // scripts, ZUNIONSTORE
      const KeyRange range = key_range_by_rule(use.keys, args.words());
      for (size_t i = 0; i < range.count; i++)
        all_.push_back(key_position(args[range.first + i * range.step]));
    }
  }

  Position one_ = 0;
  bool has_one_ = false;
  std::vector<Position> all_;
};

// One round of evictions, until less than maxmemory is used or the time is up. `spared`: the
// positions of keys that stay, sorted.
class Relief {
 public:
  Relief(Server& server, int64_t budget_us, std::span<const Position> spared = {})
      : server_(server),
        spared_(spared),
        limit_(static_cast<int64_t>(data_limit(server))),
        budget_us_(budget_us),
        only_expiring_(server.options.current().maxmemory_policy.starts_with("volatile-")) {}

  int64_t excess() const { return static_cast<int64_t>(server_.budget.used()) - limit_; }
  bool done() const { return excess() <= 0 || time_is_up_; }
  // A shard with candidates was busy, or its search has not ended, or CLIENT PAUSE keeps all keys.
  bool may_find_more() const { return may_find_more_; }

  uint64_t candidates_of(const Shard& shard) const { return candidates(shard, only_expiring_); }
  // False: the shard has nothing to give. REQUIRES: it is held.
  bool relieve(Shard& shard);
  // Enters those that are free, the one with the most candidates first. `held`: which the thread
  // holds. `me`: its loop, nullptr: a command runs. False: no shard has anything to give.
  template <typename IsHeld>
  bool relieve_all(LoopPort* me, IsHeld held);

 private:
  static constexpr uint64_t kVictimsPerLook = 16;  // at the clock
  static constexpr size_t kPiecesFreed = 32;       // at once: of 1 MiB each, in 30 us

  bool look_at_clock(uint64_t victims);
  void count_duel(size_t index, uint64_t victims);

  Server& server_;
  const std::span<const Position> spared_;
  const int64_t limit_;
  const int64_t budget_us_;
  const bool only_expiring_;
  int64_t deadline_us_ = 0;  // 0: so few were evicted that the clock was not read
  bool time_is_up_ = false;
  bool may_find_more_ = false;
};

bool Relief::look_at_clock(uint64_t victims) {
  if (victims % kVictimsPerLook != 0) return false;
  const int64_t now_us = monotonic_clock_us();
  if (deadline_us_ == 0) deadline_us_ = now_us + budget_us_;
  time_is_up_ = now_us >= deadline_us_;
  return time_is_up_;
}

void Relief::count_duel(size_t index, uint64_t victims) {
  const auto side = [&](size_t at) -> SetDueling::Side {
    const Shard& shard = *server_.shards[at];
    return {candidates_of(shard), shard.keyspace.stats().misses.get()};
  };
  server_.dueling.count(index, victims, {side(0), side(server_.shards.size() / 2)});
}

bool Relief::relieve(Shard& shard) {
  Keyspace& keyspace = shard.keyspace;
  if (keyspace.expiry_paused()) {  // CLIENT PAUSE: nothing changes
    may_find_more_ = true;
    return false;
  }
  const size_t index = shard.lock.id(), count = server_.shards.size();
  if (keyspace.eviction().order == EvictionOrder::kLru)
    keyspace.set_favour(server_.dueling.favour_of(index, count));
  const auto used = [&] { return static_cast<int64_t>(keyspace.used_bytes()); };
  int64_t target = used() - excess();
  keyspace.expire_due(budget_us_ / 4);
  uint64_t victims = 0;
  auto evicted = Keyspace::Evicted::kYes;
  while (used() > target) {
    evicted = keyspace.evict(spared_);
    if (evicted != Keyspace::Evicted::kYes || look_at_clock(++victims)) break;
    if (victims % kVictimsPerLook != 0) continue;
    shard.publish_all_memory();  // others evict for the same excess
    target = used() - excess();
  }
  may_find_more_ |= evicted == Keyspace::Evicted::kNotYet;
  // What large victims had goes back to the system now, since something else comes in its place.
  for (size_t pieces = 0; pieces < kPiecesFreed && keyspace.free_piece();) pieces++;
  shard.publish_all_memory();
  if (victims > 0 && SetDueling::takes_part(index, count)) count_duel(index, victims);
  return evicted == Keyspace::Evicted::kYes;
}

template <typename IsHeld>
bool Relief::relieve_all(LoopPort* me, IsHeld held) {
  std::vector<std::pair<uint64_t, Shard*>> by_keys;
  by_keys.reserve(server_.shards.size());
  for (Shard* shard : server_.shards) by_keys.emplace_back(candidates_of(*shard), shard);
  std::ranges::sort(by_keys, std::greater());
  bool gave = false;
  for (const auto& [keys, shard] : by_keys) {
    if (done() || keys == 0) break;
    if (held(*shard)) {
      gave |= relieve(*shard);
      continue;
    }
    const HeldShards entered(server_, {&shard, 1}, me);
    if (entered.entered())
      gave |= relieve(*shard);
    else
      may_find_more_ = true;
  }
  return gave;
}

// The shards that this thread holds while it runs the request.
class ShardsOfRequest {
 public:
  ShardsOfRequest(const Request& request, const Keys* keys, const Server& server)
      : request_(request),
        keys_(keys),
        several_(keys != nullptr && request.spec->route > Route::kAll ? keys->held() : nullptr),
        server_(server) {
    if (request.session != nullptr) executor_ = request.session->info().executor;
  }

  bool has(const Shard& shard) const {
    const uint32_t index = shard.lock.id();
    if (executor_ != nullptr && executor_->holds(index)) return true;
    if (several_ != nullptr && several_->has(index)) return true;
    for (size_t i = 0; keys_ != nullptr && i < request_.args.key_count(); i++) {
      if (shard_of(i) == &shard) return true;
    }
    return false;
  }
  template <typename F>
  void each(F f) const {
    for (size_t i = 0; keys_ != nullptr && i < request_.args.key_count(); i++) f(*shard_of(i));
    for (size_t i = 0; several_ != nullptr && i < server_.shards.size(); i++) {
      if (several_->has(i)) f(*server_.shards[i]);
    }
    if (executor_ == nullptr) return;
    for (const uint32_t index : executor_->held()) f(*server_.shards[index]);
  }

 private:
  Shard* shard_of(size_t i) const {
    return keys_->shards()[keys_->shard_index(request_.args.key(i).position)];
  }

  const Request& request_;
  const Keys* keys_;
  const ShardSet* several_;  // of EXEC and scripts
  const Server& server_;
  const Executor* executor_ = nullptr;
};

// The data may grow by so much above the limit before the clients that write have to wait.
int64_t tolerance(int64_t limit) { return limit / 100; }

int64_t growth(Server& server) {
  return static_cast<int64_t>(server.budget.growth_above(server.options.current().maxmemory));
}

// REQUIRES: the thread holds no shard.
void let_writers_go_on(Server& server) {
  if (!server.pause.is_full()) return;
  server.pause.end_full();
  server.resume_clients();
}

// Shows to LATENCY how long an eviction took, if that was long.
class Spike {
 public:
  explicit Spike(Server& server)
      : server_(server),
        threshold_ms_(server.options.current().latency_monitor_threshold),
        begin_ms_(threshold_ms_ > 0 ? monotonic_clock_ms() : 0) {}
  ~Spike() {
    if (threshold_ms_ <= 0) return;
    const int64_t now_ms = monotonic_clock_ms();
    if (now_ms - begin_ms_ >= threshold_ms_)
      server_.latency.add("eviction-cycle", moment_at(now_ms), now_ms - begin_ms_);
  }
  Spike(const Spike&) = delete;
  Spike& operator=(const Spike&) = delete;

 private:
  Server& server_;
  const int64_t threshold_ms_;
  const int64_t begin_ms_;
};

// False: no key may go.
bool make_room(const Request& request, const ShardsOfRequest& held, Server& server) {
  const Spike spike(server);
  const Options& options = server.options.current();
  const NamedKeys named(request);
  Relief relief(server, command_budget_us(options.maxmemory_eviction_tenacity), named.positions());
  Shard* fullest = nullptr;
  uint64_t most = 0;
  held.each([&](Shard& shard) {
    const uint64_t keys = relief.candidates_of(shard);
    if (keys <= most) return;
    most = keys;
    fullest = &shard;
  });
  // A shard to which most requests go is not emptied for the others: it gives while it has half of
  // its share.
  const uint64_t share = server.budget.used() / server.shards.size();
  const bool gives = fullest != nullptr && fullest->keyspace.used_bytes() >= share / 2;
  bool gave = gives && relief.relieve(*fullest);
  if (!relief.done())
    gave |= relief.relieve_all(nullptr, [&](const Shard& shard) { return held.has(shard); });
  // Other threads may have taken at once what was given.
  if (!relief.done() && !gave && !relief.may_find_more()) return false;
  if (growth(server) > tolerance(static_cast<int64_t>(options.maxmemory)))
    server.pause.begin_full();
  return true;
}

// A replica has what its master has.
uint64_t own_limit(const Server& server) {
  return server.replication.is_replica.load() ? 0 : server.options.current().maxmemory;
}

size_t word_bytes(const Args& args) {
  size_t bytes = 0;
  for (const Bytes word : args.words()) bytes += word.size();
  return bytes;
}

// Frees at least as much of what was flushed or deleted as the request may bring.
void free_for(const Args& args, Keyspace& keyspace) {
  constexpr size_t kPieceBytes = 32 << 10;  // of a table of small values
  constexpr size_t kPiecesMost = 16;
  if (!keyspace.free_piece()) return;
  size_t pieces = std::min(word_bytes(args) / kPieceBytes, kPiecesMost);
  while (pieces > 0 && keyspace.free_piece()) pieces--;
}

}  // namespace

bool is_far_over_limit(const Server& server) {
  const auto limit = static_cast<int64_t>(own_limit(server));
  return limit > 0 && static_cast<int64_t>(server.budget.used()) > limit + tolerance(limit);
}

bool memory_admits(const Request& request, Keys* keys, Server& server) {
  const Options& options = server.options.current();
  if (own_limit(server) == 0) return true;
  const bool may_be_long = request.session == nullptr || request.session->input.has_long_words();
  if (may_be_long && word_bytes(request.args) > options.maxmemory) return false;
  const uint64_t limit = data_limit(server);
  const size_t key_count = keys == nullptr ? 0 : request.args.key_count();
  if (key_count > 0) free_for(request.args, keys->at(request.args.key()));
  for (size_t i = 0; i < key_count; i++)
    keys->shards()[keys->shard_index(request.args.key(i).position)]->publish_memory();
  if (server.budget.used() <= limit) return true;
  const ShardsOfRequest held(request, keys, server);
  held.each([](Shard& shard) { shard.publish_memory(); });
  if (server.budget.used() <= limit) return true;
  if (options.maxmemory_policy != "noeviction" && make_room(request, held, server)) return true;
  return server.budget.used() <= options.maxmemory;  // refuses nothing for what is withheld
}

bool is_nearly_full(const Server& server) {
  const uint64_t limit = own_limit(server);
  return limit > 0 && server.budget.used() > limit - limit / 8;
}

bool evict_in_background(Server& server, LoopPort& me, int64_t budget_us) {
  const Options& options = server.options.current();
  if (!server.lifecycle.has_data()) server.budget.mark();
  Relief relief(server, budget_us);
  if (own_limit(server) == 0 || options.maxmemory_policy == "noeviction" || relief.done()) {
    let_writers_go_on(server);
    return false;
  }
  const Spike spike(server);
  const bool gave = relief.relieve_all(&me, [](const Shard&) { return false; });
  const bool goes_on = gave || relief.may_find_more();
  // If no key may go, those that wait are refused.
  const int64_t allowed = tolerance(static_cast<int64_t>(options.maxmemory));
  if (!goes_on || growth(server) <= allowed / 2) {
    let_writers_go_on(server);
  } else if (growth(server) > allowed) {
    server.pause.begin_full();
  }
  return goes_on && relief.excess() > 0;
}

}  // namespace cobnut
