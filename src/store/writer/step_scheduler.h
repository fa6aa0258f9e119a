// Chooses which pending writes (steps) go into the next batch for the database. It decides which
// maps may send, and whose write-delay has ended. It alternates between retries and new writes.
// store/change_queue.h keeps dependent writes in order.
//
// Maps that reach one database by different addresses or users have different writer threads. A
// delete in one thread may have to wait for an earlier write in another (O27). So each thread
// publishes the sequence number of each map's oldest pending write. A write waits only for earlier
// writes, so two threads cannot deadlock.
//
// Times are monotonic. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/outbox_scanner.h"
#include "store/writer/writer_context.h"

namespace cobnut::store {

class StepScheduler {
 public:
  StepScheduler(WriterContext& writer, OutboxScanner& scanner)
      : writer_(writer), scanner_(scanner) {}

  // Returns the writes that may be sent now, in the order of sending. They stay in the queue.
  std::vector<ChangeQueue::Item> choose(uint64_t role_epoch, int64_t now_ms);
  // Returns how long the writer may sleep after choose() has found nothing.
  int64_t sleep_ms(int64_t now_ms) const;

 private:
  struct Awaited {
    MapNumber by;
    StorePointer store;
  };

  void admit_map(MapWriter& map, uint64_t role_epoch, int64_t now_ms);
  void advance_due_steps(MapWriter& map, int64_t now_ms);
  void publish_fronts(uint64_t scanned_number, bool is_review);
  void report_hold_ups(int64_t now_ms);
  uint64_t number_tried_by_all() const;
  std::vector<ChangeQueue::Item> take_turn(const ChangeQueue::Progress& progress, int64_t now_ms);
  void publish_firsts(uint64_t scanned_number);
  void limit_queue();
  void hurry_awaited();
  const Store* awaited_by(MapNumber map) const;

  WriterContext& writer_;
  Server& server_ = writer_.server;
  ChangeQueue& queue_ = writer_.queue;
  OutboxScanner& scanner_;
  std::vector<Awaited> awaited_;
  int64_t reviewed_ms_ = 0;  // when `queue_` was last compared with the shards' pending writes
  bool is_turn_of_retries_ = false;
};

}  // namespace cobnut::store
