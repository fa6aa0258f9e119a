#include "executor/admission/eviction.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "clients/transaction.h"
#include "command/effects.h"
#include "command/introspection.h"
#include "executor/admission/eviction_round.h"
#include "executor/home_loop.h"
#include "executor/shard_entry.h"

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

// The shards that this thread holds while it runs the request.
class ShardsOfRequest {
 public:
  ShardsOfRequest(const Request& request, const Keys* keys, const Server& server)
      : request_(request),
        keys_(keys),
        several_(keys != nullptr && request.spec->route > Route::kAll ? keys->held() : nullptr),
        server_(server) {
    if (request.session != nullptr && request.session->info().home != nullptr)
      batch_ = &request.session->info().home->entered;
  }

  bool has(const Shard& shard) const {
    const uint32_t index = shard.lock.id();
    if (batch_ != nullptr && batch_->has(index)) return true;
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
    if (batch_ == nullptr) return;
    for (const uint32_t index : batch_->indexes()) f(*server_.shards[index]);
  }

 private:
  Shard* shard_of(size_t i) const {
    return keys_->shards()[keys_->shard_index(request_.args.key(i).position)];
  }

  const Request& request_;
  const Keys* keys_;
  const ShardSet* several_;  // of EXEC and scripts
  const Server& server_;
  const EnteredShards* batch_ = nullptr;  // of the request's loop
};

// False: the shard is busy.
bool evict_from_other(EvictionRound& round, Shard& shard, Server& server) {
  Shard* const shards[] = {&shard};
  if (!try_enter_shards(server, shards)) return false;
  Effects effects;
  effects.begin(server.change_listeners, shards);
  round.evict_from(shard);
  effects.finish();
  leave_shards(server, shards);
  return true;
}

// False: no key may go.
bool make_room(const Request& request, const ShardsOfRequest& held, Server& server) {
  const EvictionSpike spike(server);
  const Options& options = server.options.current();
  const NamedKeys named(request);
  EvictionRound round(server, command_budget_us(options.maxmemory_eviction_tenacity),
                      named.positions());
  Shard* fullest = nullptr;
  uint64_t most = 0;
  held.each([&](Shard& shard) {
    const uint64_t keys = round.candidates_of(shard);
    if (keys <= most) return;
    most = keys;
    fullest = &shard;
  });
  // A shard to which most requests go is not emptied for the others: it gives while it has half of
  // its share.
  const uint64_t share = server.budget.used() / server.shards.size();
  if (fullest != nullptr && fullest->keyspace.used_bytes() >= share / 2) round.evict_from(*fullest);
  if (!round.done()) {
    round.visit_fullest_first([&](Shard& shard) {
      if (!held.has(shard)) return evict_from_other(round, shard, server);
      round.evict_from(shard);
      return true;
    });
  }
  // Other threads may have taken at once what was given.
  if (!round.done() && !round.may_free_more()) return false;
  if (growth_above_limit(server) > growth_tolerated(server))
    server.holds.begin(Hold::kEvictionBehind);
  return true;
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

}  // namespace cobnut
