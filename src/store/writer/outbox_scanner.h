// Keeps a writer's queue in step with the outboxes of the shards: it adds their new steps, and
// removes steps that have vanished. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class OutboxScanner {
 public:
  explicit OutboxScanner(WriterContext& writer) : writer_(writer) {}

  // Adds the steps that were made since the last scan. It adds none if the role has ended.
  void scan(uint64_t role_epoch);
  // Makes the next scan read all steps again.
  void rewind() { scanned_number_ = 0; }
  // Removes the steps at the front of the queue that are no longer in an outbox, for example after
  // MAP.STORE DROP. While such a step is not due, it would hold up the steps that wait for it.
  void forget_dropped_steps(uint64_t role_epoch);

  // The queue has the steps of all changes up to this sequence number.
  uint64_t scanned_number() const { return scanned_number_; }
  // The highest sequence number that any scan has covered. It can exceed scanned_number(), because
  // a scan takes all steps of a request if it takes one.
  uint64_t newest_number() const { return newest_number_; }

 private:
  using Item = ChangeQueue::Item;

  void await_running_requests();
  void scan_shard(size_t index, uint64_t last_number, std::vector<Item>& items);
  bool scan_slice(const Shard& shard, uint64_t last_number, uint64_t& after,
                  std::vector<Item>& items);
  void enqueue(std::vector<Item> items);
  bool forget_dropped_heads(uint64_t role_epoch);

  WriterContext& writer_;
  Server& server_ = writer_.server;
  uint64_t scanned_number_ = 0;
  uint64_t newest_number_ = 0;
};

}  // namespace cobnut::store
