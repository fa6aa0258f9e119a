// Applies the store's answer to each write (step) of a batch. It removes stored writes from their
// outboxes, answers the clients that wait for them, and retries or gives up the writes that have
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

  // Applies the store's answer to each write of the batch. `is_rolled_back` says that a failed
  // batch has certainly stored nothing. Returns false if the store, and not a key, seems to be at
  // fault. REQUIRES: each SentStep::result is set.
  bool settle(StepBatch& batch, bool is_rolled_back);
  // Marks the writes of a batch as no longer being sent, so that a later batch takes them.
  // `is_in_doubt` says that the store may have them already.
  void release(StepBatch& batch, bool is_in_doubt = false);
  // Stops retrying the batch's writes. A write-through's clients get the error, and a write-behind
  // is dead-lettered. REQUIRES: the writes share one retry state, whose is_doomed is set.
  void give_up(StepBatch& batch);
  // Removes the map's finished writes from the outbox, or dead-letters the refused ones. It catches
  // up on work that had to wait, for example during CLIENT PAUSE.
  void settle_answered(MapWriter& map, uint64_t role_epoch);

 private:
  // A write of the batch, with its outbox entry. It is valid only while the shard is locked.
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
  // Whether the current batch makes a planned failover wait until the AOF has its outcome (O26).
  bool has_ticket_ = false;
};

}  // namespace cobnut::store
