#include "executor/entered_shards.h"

#include <algorithm>

#include "base/clock.h"
#include "base/spin.h"

namespace cobnut {

EnteredShards::EnteredShards(Server& server, LoopPort& port)
    : server_(server), port_(port), set_(server.shards) {
  indexes_.reserve(server.shards.size());
}

[[gnu::noinline]] bool EnteredShards::enter(size_t index) {
  if (set_.has(index)) return true;
  Shard& shard = *server_.shards[index];
  if (!shard.lock.try_enter()) {
    busy_ = &shard.lock;
    return false;
  }
  set_.add_shard(index);
  indexes_.push_back(static_cast<uint32_t>(index));
  clock_ms_ = std::max(clock_ms_, shard.keyspace.clock_ms());
  have_waiters_ |= !shard.waits.empty();
  return true;
}

bool EnteredShards::enter_all(std::span<Shard* const> shards) {
  return std::ranges::all_of(shards, [this](const Shard* shard) {
    return has(shard->lock.id()) || enter(shard->lock.id());
  });
}

bool EnteredShards::outwait_holder() {
  leave();
  if (patient_until_us_ == 0) patient_until_us_ = monotonic_clock_us() + kPatienceUs;
  // Any bit but kHeld says that others have given up waiting already.
  while (monotonic_clock_us() < patient_until_us_ && (busy_->word() & ~ShardLock::kHeld) == 0) {
    if (!busy_->held()) return true;
    spin_pause();
  }
  patient_until_us_ = 0;
  return false;
}

void EnteredShards::stamp() {
  patient_until_us_ = 0;
  DEBUG_ASSERT(empty() || server_.lifecycle.phase() != Phase::kLastSave);
  const Moment now = moment_at(clock_ms_);
  now_ms_ = now.unix_ms;
  for (const uint32_t index : indexes_) server_.shards[index]->keyspace.set_time(now);
}

void EnteredShards::record() {
  recording_ = &effects_;
  effects_.begin(server_.change_listeners);
  for (const uint32_t index : indexes_) effects_.attach(*server_.shards[index]);
}

void EnteredShards::leave() {
  if (recording_ != nullptr) [[unlikely]] {
    log_needs_ = effects_.finish();
    recording_ = nullptr;
  }
  for (const uint32_t index : indexes_) {
    set_.remove_shard(index);
    server_.shards[index]->leave(port_);
  }
  indexes_.clear();
  have_waiters_ = false;
}

void EnteredShards::give_away(std::span<Shard* const> shards) {
  for (const Shard* shard : shards) {
    set_.remove_shard(shard->lock.id());
    std::erase(indexes_, shard->lock.id());
  }
}

}  // namespace cobnut
