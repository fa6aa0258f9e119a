// Interprets the database's reply to a batch of writes. It decides which writes are stored, and
// whether the connection and the database still work. It also adapts the size and timeouts of later
// batches. store/settlement.h then removes or retries each write.
//
// Owner: the writer's thread.
#pragma once

#include "store/writer/writer_context.h"

namespace cobnut::store {

// Applies the store's answer to the batch. If the batch has failed and the write at fault is not
// known, its writes stay queued, and are sent again in smaller batches.
// REQUIRES: the batch was sent, and its answer has come or its connection has ended.
void judge_batch(WriterContext& writer, StepBatch& batch);

}  // namespace cobnut::store
