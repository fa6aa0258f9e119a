// Each shard keeps the writes that the database still lacks in an outbox. The scanner adds new
// writes from the outboxes to the writer's queue. It also removes queued writes that no outbox has
// any more. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class OutboxScanner {
 public:
  explicit OutboxScanner(WriterContext& writer) : writer_(writer) {}

  // Queues the writes made since the last scan. It does nothing if the node's role has changed.
  void scan(uint64_t role_epoch);
  // Makes the next scan read all pending writes again.
  void rewind() { scanned_number_ = 0; }
  // Removes writes from the front of the queue if they were discarded, as by MAP.STORE DROP. A
  // discarded write would otherwise block later writes until its write-delay ends.
  void forget_dropped_steps(uint64_t role_epoch);

  // The queue has the writes of all changes up to this sequence number.
  uint64_t scanned_number() const { return scanned_number_; }
  // The highest sequence number that a scan has reached. It can exceed scanned_number(), because a
  // scan queues all writes of a request, such as EXEC, together.
  uint64_t newest_number() const { return newest_number_; }

 private:
  using Item = ChangeQueue::Item;

  void await_running_requests();
  void scan_shard(size_t index, uint64_t last_number, std::vector<Item>& items);
  bool scan_slice(const Shard& shard, uint64_t last_number, uint64_t& after,
                  std::vector<Item>& items);
  void enqueue(std::vector<Item> items);

  WriterContext& writer_;
  Server& server_ = writer_.server;
  uint64_t scanned_number_ = 0;
  uint64_t newest_number_ = 0;
};

}  // namespace cobnut::store
