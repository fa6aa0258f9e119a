// Sends a batch of writes to the database (the store) as one transaction, and waits for the answer.
// store/writer/batch_judge.h then interprets the answer.
//
// A slow write must not block other keys. So a slow batch of a single write, or of one request's
// write-throughs, keeps running while later batches use a second connection. Any other slow batch
// is aborted by a statement timeout. Owner: the writer's thread.
#pragma once

#include <optional>

#include "store/writer/writer_context.h"

namespace cobnut::store {

// Waits until the batch's changes would survive a failover or restart, so that the store never gets
// a change that the server then loses (O5). Also waits for the AOF record that lists them as sent
// (O23). Returns false if this node no longer serves as master. The batch must not be sent then.
bool await_durability(const WriterContext& writer, const StepBatch& batch);
// Sends the batch, and returns it when the database has replied or the connection is lost. Returns
// nullopt if the batch is slow. It then keeps running in `writer.slow_write`.
std::optional<StepBatch> send_transaction(WriterContext& writer, StepBatch batch);
// Returns the batch that was left running in `writer.slow_write`, if it has finished. Never waits.
std::optional<StepBatch> take_ended_slow_write(WriterContext& writer);

}  // namespace cobnut::store
