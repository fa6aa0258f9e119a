// The steps that a writer sends in one transaction. Owner: the writer's thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "store/change_queue.h"
#include "store/map_writer.h"

namespace cobnut::store {

struct SentStep {
  ChangeQueue::Item item;
  MapWriter* map;
  std::string key;
  uint64_t number = 0;
  std::shared_ptr<const RowChange> change;  // nullptr: there is nothing to send any more
  bool has_dropped_fields = false;
  RowWriteResult result;
  bool is_judged = false;  // it has passed, or has failed by itself

  bool has_passed() const { return !result.failed; }
  bool is_delete() const { return change != nullptr && change->kind == RowChange::Kind::kDelete; }
  // nullptr: the step has left the outbox, or has moved.
  const Outbox::Placed* find_in(const Shard& shard) const {
    const Outbox::Placed* const placed = shard.outbox.find_step(item.order);
    const bool is_same = placed != nullptr && placed->step->id == item.id &&
                         (number == 0 || placed->step->number == number);  // O4
    return is_same ? placed : nullptr;
  }
};

struct StepBatch {
  std::vector<SentStep> steps;  // in the order of sending
  std::vector<SentStep> kept;   // held writes, whose rows its deletes must spare
  uint64_t role_epoch = 0;
  AwaitedPositions needs;
  WriteTransaction transaction;
  int64_t began_us = 0;
  int64_t cut_off_ms = 0;  // RetryState::slow_ms of its unit; after sending, that of this try
  uint64_t recovered_writes = 0;  // Stores::recovered_writes before it was sent
  bool was_last_pending = false;  // the server had nothing else to send

  bool has_one_unit() const { return steps.front().item.unit == steps.back().item.unit; }
};

// Calls f(SentStep&, Shard&, Effects*) for each step, and locks each shard once. The steps of a key
// keep their order. It leaves out all steps once the role has ended.
template <typename F>
void for_each_step(Server& server, std::span<SentStep> steps, uint64_t role_epoch,
                   const std::atomic<bool>& stops, F f) {
  std::vector<SentStep*> by_shard;
  by_shard.reserve(steps.size());
  for (SentStep& each : steps) by_shard.push_back(&each);
  const auto shard_of = [](const SentStep* each) { return each->item.shard; };
  std::ranges::stable_sort(by_shard, {}, shard_of);
  for (auto begin = by_shard.begin(); begin != by_shard.end() && !stops.load();) {
    const auto end =
        std::ranges::upper_bound(begin, by_shard.end(), shard_of(*begin), {}, shard_of);
    // With many shards, nearly each key has one of its own, which is not in the processor's cache.
    if (by_shard.end() - end >= 2) {
      server.shards[shard_of(end[0])]->outbox.prefetch_tables();
      server.shards[shard_of(end[1])]->prefetch_fields(LockMode::kExclusive);
    }
    const auto visit = [&](Effects* effects) {
      if (server.replication.role_epoch.load() != role_epoch) return;
      ASSERT(!server.replication.is_replica.load());  // O5
      for (SentStep* each : std::span(begin, end))
        f(*each, *server.shards[shard_of(each)], effects);
    };
    with_shard(server, shard_of(*begin), visit, &stops);
    begin = end;
  }
}

}  // namespace cobnut::store
