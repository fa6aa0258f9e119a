// Chooses the steps of a writer's next batch. It tells the queue which maps may send and which
// steps have waited for write-delay, and lets retries take turns with new steps. The queue then
// keeps the order between steps (store/change_queue.h).
//
// Times are monotonic. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/other_writers.h"
#include "store/writer/outbox_scanner.h"
#include "store/writer/writer_context.h"

namespace cobnut::store {

class StepScheduler {
 public:
  StepScheduler(WriterContext& writer, OutboxScanner& scanner)
      : writer_(writer), scanner_(scanner) {}

  // Returns the steps that may go now, in the order of sending. They stay in the queue.
  std::vector<ChangeQueue::Item> choose(uint64_t role_epoch, int64_t now_ms);
  // Returns how long the writer may sleep after choose() has found nothing.
  int64_t sleep_ms(int64_t now_ms) const;

 private:
  void admit_map(MapWriter& map, uint64_t role_epoch, int64_t now_ms);
  void advance_due_steps(MapWriter& map, int64_t now_ms);
  void publish_fronts(uint64_t scanned_number, bool is_review);
  void report_hold_ups(int64_t now_ms);
  uint64_t number_tried_by_all() const;
  std::vector<ChangeQueue::Item> take_turn(const ChangeQueue::Progress& progress, int64_t now_ms);

  WriterContext& writer_;
  Server& server_ = writer_.server;
  ChangeQueue& queue_ = writer_.queue;
  OutboxScanner& scanner_;
  OtherWriters others_{writer_};
  int64_t reviewed_ms_ = 0;  // when the queue was last checked against the outboxes
  bool is_turn_of_retries_ = false;
};

}  // namespace cobnut::store
