// The steps that a writer sends to its store in one transaction. Owner: the writer's thread.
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

// One step of a batch, with the change that is sent for it, and later the store's answer.
struct SentStep {
  ChangeQueue::Item item;
  MapWriter* map;
  std::string key;
  uint64_t number = 0;  // the sequence number of the last change that is sent, or 0 before that
  std::shared_ptr<const RowChange> change;  // nullptr if the step cannot be sent now
  bool has_dropped_fields = false;  // whether fields of dropped columns were left out of `change`
  RowWriteResult result;
  bool is_judged = false;  // whether it has passed, or has failed through its own unit's fault
  // Whether its outcome is unknown, or could not be recorded. It then waits for the AttemptKeeper.
  bool is_kept_under_way = false;

  // REQUIRES: the step has its result.
  bool has_passed() const { return !result.failed; }
  bool is_delete() const { return change != nullptr && change->kind == RowChange::Kind::kDelete; }
  // Looks the step up in the shard's outbox. Returns nullptr if it has left, has moved to another
  // place, or has got a later change than the one that was sent (O4).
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
  AwaitedPositions needs;  // what the disk and the backups must have before it is sent
  WriteTransaction transaction;

  // -- store/attempts/attempt_keeper.h sets these four.
  BatchesUnderWay::Ticket ticket;  // It is nullptr if the batch has begun during a handover.
  size_t session = 0;
  std::vector<MapWriter*> attempting;  // the maps that have an attempt in this batch
  uint64_t record_position = 0;        // The AOF must be synced up to here, whatever its policy is.

  MapAttempts::Outcome outcome = MapAttempts::Outcome::kNotStored;  // BatchJudge sets it.
  int64_t began_us = 0;
  // How long the last attempt ran before the database cut it off, or 0 if it did not. Once the
  // answer has come, that attempt is this batch.
  int64_t cut_off_ms = 0;
  uint64_t recovered_writes = 0;  // the value of Stores::recovered_writes before it was sent
  bool was_last_pending = false;  // whether the server had no other key to send

  bool has_one_unit() const { return steps.front().item.unit == steps.back().item.unit; }
};

// Calls f(SentStep&, Shard&, Effects*) for each step while its shard is held, and locks each shard
// once. The steps of a key keep their order. It skips the remaining steps once the role has ended.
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
    // Prefetches the next two shards. With many shards, nearly each key is in another one, which is
    // not in the CPU's cache.
    if (by_shard.end() - end >= 2) {
      server.shards[shard_of(end[0])]->outbox.prefetch_tables();
      server.shards[shard_of(end[1])]->prefetch_fields(LockMode::kExclusive);
    }
    const auto visit = [&](Effects* effects) {
      if (server.replication.role_epoch.load() != role_epoch) return;
      // Only a master sends or settles steps (O5).
      ASSERT(!server.replication.is_replica.load());
      for (SentStep* each : std::span(begin, end))
        f(*each, *server.shards[shard_of(each)], effects);
    };
    with_shard(server, shard_of(*begin), visit, &stops);
    begin = end;
  }
}

}  // namespace cobnut::store
