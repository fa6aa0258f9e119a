// Sends a batch to the store as one transaction, and waits until its answer has come. It leaves
// reading that answer to store/writer/batch_judge.h.
//
// If a batch of one unit takes long while other keys wait, the sender opens a second connection for
// those. The batch then goes on as the writer's slow write. In any other batch, the database cuts
// off a slow statement. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <optional>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class BatchSender {
 public:
  explicit BatchSender(WriterContext& writer) : writer_(writer) {}

  // Waits until no failover or restart can take back a change of the batch (O5), or the record of
  // its attempt (O23). Returns false if the role or the lease has ended, and then the batch must
  // not be sent.
  bool await_durability(const StepBatch& batch) const;
  // Returns the batch when its answer has come, or its connection has ended. Returns nothing if the
  // batch has become the slow write.
  std::optional<StepBatch> send(StepBatch batch);
  // Returns the slow write if there is one and it has ended. This call does not wait.
  std::optional<StepBatch> take_ended_slow_write();

 private:
  bool is_durable(const AwaitedPositions& needs, uint64_t logged_position) const;
  bool is_record_synced(const StepBatch& batch) const;
  bool are_other_keys_waiting(const StepBatch& batch) const;
  bool open_second_connection();

  WriterContext& writer_;
  Server& server_ = writer_.server;
  WriterConnections& connections_ = writer_.connections;
};

}  // namespace cobnut::store
