// Turns the steps that the scheduler has chosen into a batch. The queue only names steps, so the
// builder looks each one up in its outbox, takes its change, and marks it as under way. No further
// change merges into the step from then on (O4). Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/kept_rows.h"
#include "store/writer/writer_context.h"

namespace cobnut::store {

class BatchBuilder {
 public:
  explicit BatchBuilder(WriterContext& writer) : writer_(writer) {}

  // Returns a batch without steps if nothing can be sent after all. If the items are a unit that is
  // doomed, it gives that unit up instead. REQUIRES: there is at least one item.
  StepBatch build(std::vector<ChangeQueue::Item> items, uint64_t role_epoch);

 private:
  void take_step(SentStep& sent, Shard& shard, StepBatch& batch);
  bool is_ours_to_send(const SentStep& sent, const OutboxEntry& entry) const;
  bool postpone_step(const ChangeQueue::Item& item, const Outbox::Placed& placed,
                     const StepBatch& batch, int64_t now_ms);
  bool overtakes_postponed_step(const StepBatch& batch) const;

  WriterContext& writer_;
  Server& server_ = writer_.server;
  ChangeQueue& queue_ = writer_.queue;
  KeptRows kept_rows_{writer_};
};

}  // namespace cobnut::store
