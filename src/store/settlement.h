// Draws the consequences of a store's answer, for the entries, their clients and the queue.
// src/store/WRITES.md has the rules. Owner: the writer's thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "store/step_batch.h"

namespace cobnut::store {

class Settlement {
 public:
  Settlement(Server& server, ChangeQueue& queue, const std::atomic<bool>& stops)
      : server_(server), queue_(queue), stops_(stops) {}

  // Each step has its result. `is_rolled_back`: a failure has left no doubt. Returns false if a
  // failure speaks against the store.
  bool settle(StepBatch& batch, bool is_rolled_back);
  void release(StepBatch& batch);  // It was not sent.
  void give_up(StepBatch& batch);  // REQUIRES: it has one unit, which is doomed.
  // Removes the entries that had to wait for the end of a pause, or for the fence.
  void settle_answered(MapWriter& map, uint64_t role_epoch);

 private:
  // A step, while its shard is held.
  struct Held {
    SentStep& sent;
    Shard& shard;
    Effects* effects;
    const Key key;
    OutboxEntry& entry;
    std::list<OutboxStep>::iterator step;

    bool is_last() const { return step->number == entry.number; }
  };
  template <typename F>
  void for_each_held(std::span<SentStep> steps, uint64_t role_epoch, F f);

  bool judge_unit(const SentStep& sent, const StepBatch& batch);
  void judge_refusal(const SentStep& sent, const StepBatch& batch);
  void note_stored(Held& held);
  void note_failure(Held& held);
  void note_changed(Held& held);
  void join_next(Held& held);
  void set_aside(Held& held, const std::string& cause);
  void fail_clients(Held& held, const StoreFailure& failure);
  void settle_entry(MapWriter& map, Shard& shard, const Key& key, Effects* effects);
  bool is_paused(const Shard& shard) const;

  Server& server_;
  ChangeQueue& queue_;
  const std::atomic<bool>& stops_;
};

}  // namespace cobnut::store
