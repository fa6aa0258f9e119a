// Builds a batch from the writes that the scheduler has chosen. It copies each write's data from
// its shard's outbox (the pending writes), and marks the write as being sent. A later change of the
// key then becomes a separate write (O4). Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/kept_rows.h"
#include "store/writer/writer_context.h"

namespace cobnut::store {

class BatchBuilder {
 public:
  explicit BatchBuilder(WriterContext& writer) : writer_(writer) {}

  // Returns an empty batch if no write in `items` can be sent now. Writes that have failed for good
  // are dead-lettered, or their clients get an error. REQUIRES: `items` is not empty.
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
