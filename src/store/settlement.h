// Applies the store's answer to each step of a batch. It removes stored steps from their outboxes,
// answers the clients that wait for them, and retries, parks or gives up the steps that have
// failed. src/store/WRITES.md has the rules. Owner: the writer's thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "store/step_batch.h"

namespace cobnut::store {

class Settlement {
 public:
  Settlement(Server& server, ChangeQueue& queue, const std::atomic<bool>& stops)
      : server_(server), queue_(queue), stops_(stops) {}

  // `is_rolled_back` says that a failed batch has certainly stored nothing. Returns false if the
  // store, and not a key, seems to be to blame for a failure. REQUIRES: each step has its result.
  bool settle(StepBatch& batch, bool is_rolled_back);
  // Makes the steps of a batch pending again. It was not stored, or else it is in doubt.
  void release(StepBatch& batch, bool is_in_doubt = false);
  // Fails the clients of a write-through, or sets a write-behind aside. REQUIRES: the batch has one
  // unit, which is doomed.
  void give_up(StepBatch& batch);
  // Finishes the map's entries that need no more sending. They have stayed because writes were
  // paused, or because the writer had not fenced yet.
  void settle_answered(MapWriter& map, uint64_t role_epoch);

 private:
  // A step of the batch, with its place in the outbox. It is valid only while the shard is held.
  struct Held {
    SentStep& sent;
    Shard& shard;
    Effects* effects;
    const Key key;
    OutboxEntry& entry;
    std::list<OutboxStep>::iterator step;

    void keep_under_way() { step->is_under_way = sent.is_kept_under_way = true; }
    bool is_last() const { return step->number == entry.number; }
  };
  template <typename F>
  void for_each_held(std::span<SentStep> steps, uint64_t role_epoch, F f);

  bool judge_unit(const SentStep& sent, const StepBatch& batch);
  void judge_refusal(const SentStep& sent, const StepBatch& batch);
  void remove_stored_step(Held& held);
  void note_stored(Held& held);
  void note_doubt(Held& held);
  void note_failure(Held& held);
  void note_changed(Held& held, const StepBatch& batch);
  void join_next(Held& held);
  void set_aside(Held& held, const std::string& cause);
  void fail_clients(Held& held, const StoreFailure& failure);
  void settle_entry(MapWriter& map, Shard& shard, const Key& key, Effects* effects);
  bool is_paused(const MapWriter& map, int64_t now_ms) const;
  bool is_paused(const Held& held) const;

  Server& server_;
  ChangeQueue& queue_;
  const std::atomic<bool>& stops_;
  bool has_ticket_ = false;  // whether the batch that is being settled has one (O26)
};

}  // namespace cobnut::store
