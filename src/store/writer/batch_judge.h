// Reads the store's answer to a batch, and decides what it says about each step, about the sessions
// and about the store's health. It also adapts the size and the limits of the next batches.
// store/settlement.h then applies the result of each step to its outbox entry.
//
// Owner: the writer's thread.
#pragma once

#include <cstdint>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class BatchJudge {
 public:
  explicit BatchJudge(WriterContext& writer) : writer_(writer) {}

  // A step that has neither passed nor failed by itself stays in the queue, and is sent again in a
  // smaller batch.
  // REQUIRES: the batch was sent, and its answer has come or its connection has ended.
  void judge(StepBatch& batch);

 private:
  void adapt_next_batches(StepBatch& batch, const MaybeStoreFailure& failed, int64_t took_ms);
  bool end_sessions(const StepBatch& batch, const StoreFailure& failure);
  void note_stored_order(const StepBatch& batch);
  void back_off(const StepBatch& batch, const StoreFailure& failure, bool is_key_specific);

  WriterContext& writer_;
};

}  // namespace cobnut::store
