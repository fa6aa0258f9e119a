// The writes that a writer sends to its store in one transaction. Owner: the writer's thread.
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

// One write (step) of a batch, with the change that is sent for it, and later the store's answer.
struct SentStep {
  ChangeQueue::Item item;
  MapWriter* map;
  std::string key;
  uint64_t number = 0;  // the sequence number of the newest change in `change`, or 0 if unset
  std::shared_ptr<const RowChange> change;  // nullptr if the write cannot be sent now
  bool has_dropped_fields = false;  // whether fields of dropped columns were left out of `change`
  RowWriteResult result;
  // Whether `result` applies to this write itself: it was stored, or it or its client request has
  // caused the failure. False if another write of the batch may have caused the failure.
  bool is_judged = false;
  // Whether the outbox keeps this write marked as being sent, because the store's reply was lost or
  // could not be recorded in the AOF. advance_attempts() finishes the write later.
  bool is_kept_under_way = false;

  // REQUIRES: the step has its result.
  bool has_passed() const { return !result.failed; }
  bool is_delete() const { return change != nullptr && change->kind == RowChange::Kind::kDelete; }
  // Looks this write up in the shard's outbox. Returns nullptr if it is gone or reordered, or if a
  // client has changed its value since it was sent. That newer value is not stored yet (O4).
  const Outbox::Placed* find_in(const Shard& shard) const {
    const Outbox::Placed* const placed = shard.outbox.find_step(item.order);
    const bool is_same = placed != nullptr && placed->step->id == item.id &&
                         (number == 0 || placed->step->number == number);
    return is_same ? placed : nullptr;
  }
};

struct StepBatch {
  std::vector<SentStep> steps;  // They are in the order of sending.
  uint64_t role_epoch = 0;
  // the log positions that the disk and the synchronous replicas must reach before sending
  AwaitedPositions needs;
  WriteTransaction transaction;

  // -- store/attempts/attempt_keeper.h sets the next four fields.
  // A planned failover waits while this ticket exists. It is null if a failover had already begun.
  BatchesUnderWay::Ticket ticket;
  size_t session = 0;
  std::vector<MapWriter*> attempting;  // the maps whose MapAttempts list this batch as unfinished
  // The batch is sent only after the AOF is fsynced up to this position, whatever appendfsync says.
  uint64_t record_position = 0;

  MapAttempts::Outcome outcome = MapAttempts::Outcome::kNotStored;  // judge_batch() sets it.
  int64_t began_us = 0;
  // If the database has cancelled the latest attempt at these writes as too slow, how long that
  // attempt ran. Otherwise it is 0.
  int64_t cut_off_ms = 0;
  uint64_t recovered_writes = 0;  // Stores::recovered_writes (successful retries) before sending
  bool was_last_pending = false;  // whether the whole server had only one unsent key

  bool has_one_unit() const { return steps.front().item.unit == steps.back().item.unit; }
};

// Calls f(SentStep&, Shard&, Effects*) for each write while its shard is held, and locks each shard
// once. The writes of a key keep their order. If the node's role changes, the rest are skipped.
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
    // Prefetches the next two shards. With many shards, nearly every key is in a different one,
    // whose data are not in the CPU's cache.
    if (by_shard.end() - end >= 2) {
      server.shards[shard_of(end[0])]->outbox.prefetch_tables();
      server.shards[shard_of(end[1])]->prefetch_fields(LockMode::kExclusive);
    }
    const auto visit = [&](Effects* effects) {
      if (server.replication.role_epoch.load() != role_epoch) return;
      // Only a master sends writes to a store, or applies their outcomes (O5).
      ASSERT(!server.replication.is_replica.load());
      for (SentStep* each : std::span(begin, end))
        f(*each, *server.shards[shard_of(each)], effects);
    };
    with_shard(server, shard_of(*begin), visit, &stops);
    begin = end;
  }
}

}  // namespace cobnut::store
