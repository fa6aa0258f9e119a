// What eviction needs to know of the request for which it makes room: the keys that it names, and
// the shards that its thread holds.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "executor/admission/request_keys.h"
#include "executor/home_loop.h"
#include "executor/locks/shard_guard.h"

namespace cobnut {

// The keys that a request names, or for EXEC the keys of all queued commands. They are not evicted
// to make room for that request, or it would miss a value that its client has just seen.
class NamedKeys {
 public:
  explicit NamedKeys(const Request& request) {
    if (request.args.key_count() == 1) {
      one_ = request.args.key().position;
      has_one_ = true;  // most requests have one key, so this avoids allocating a vector
      return;
    }
    for_each_command(request, [&](const CommandSpec& spec, const Args& args) {
      for_each_key(spec, args, [&](const Key& key) { all_.push_back(key.position); });
    });
    std::ranges::sort(all_);
  }

  std::span<const Position> positions() const {  // returns them in ascending order
    return has_one_ ? std::span(&one_, 1) : std::span(all_);
  }

 private:
  Position one_ = 0;
  bool has_one_ = false;
  std::vector<Position> all_;
};

// The shards that this thread holds exclusively while it runs the request. A request may be queued
// after MULTI while a batch is still being gathered. The shards of that batch then count as busy,
// and EXEC evicts from them later.
class ShardsOfRequest {
 public:
  ShardsOfRequest(const Request& request, const Keys* keys, Server& server)
      : request_(request),
        keys_(keys),
        several_(keys != nullptr && request.spec->route > Route::kAll ? keys->held() : nullptr),
        server_(server) {
    const HomeLoop* home = request.session != nullptr ? request.session->info().home : nullptr;
    if (home != nullptr && home->locks.is_running()) batch_ = &home->locks;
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
    if (several_ != nullptr) several_->each(f);
    if (batch_ == nullptr) return;
    for (const uint32_t index : batch_->indexes()) f(*server_.shards[index]);
  }
  // Calls f(shard), and locks the shard for the call unless this thread already holds it. Returns
  // false if the shard is busy.
  template <typename F>
  bool try_with(Shard& shard, const F& f) const {
    if (has(shard)) {
      f(shard);
      return true;
    }
    return try_with_shard(server_, shard.lock.id(), [&] { f(shard); });
  }

 private:
  Shard* shard_of(size_t i) const {
    return keys_->shards()[keys_->shard_index(request_.args.key(i).position)];
  }

  const Request& request_;
  const Keys* keys_;
  const ShardSet* several_;  // the held shards; set only for EXEC and scripts
  Server& server_;
  const BatchLocks* batch_ = nullptr;  // the batch that the request's loop is running
};

inline size_t arg_bytes(const Args& args) {
  size_t bytes = 0;
  for (const Bytes arg : args.argv()) bytes += arg.size();
  return bytes;
}

}  // namespace cobnut
