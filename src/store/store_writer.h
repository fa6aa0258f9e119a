// A thread that sends the pending writes (outboxes) of maps to their store. Maps with the same SQL
// database share one writer, and any other map has its own. A write-through is queued like a
// write-behind without a delay, but its client's reply waits for the store.
//
// The writer works in rounds, and each stage of a round has a header of its own:
//
//   WriterSession     takes each map over, and fences other writers      store/writer_session.h
//   OutboxScanner     adds the new steps of the outboxes to the queue    store/writer/
//   StepScheduler     chooses the steps that are due
//   BatchBuilder      takes their changes, and marks them as under way
//   attempt_keeper.h  records the attempt, and recovers a lost answer    store/attempts/
//   batch_sender.h    waits until the changes are durable, and sends them
//   batch_judge.h     reads the answer, and decides who is to blame for a failure
//   Settlement        updates the outboxes, and answers waiting clients  store/settlement.h
//
// One batch is under way at a time, so that an older write cannot overtake a newer one. Only a slow
// write may still be running beside it, on another connection (O4).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "base/worker.h"
#include "store/writer/batch_builder.h"
#include "store/writer/outbox_scanner.h"
#include "store/writer/step_scheduler.h"
#include "store/writer/writer_context.h"

namespace cobnut::store {

class StoreWriter final : public OutboxWriter {
 public:
  explicit StoreWriter(Server& server) : server_(server) {}
  // REQUIRES: the main thread has joined the writer's thread (O22).
  ~StoreWriter() override { ASSERT(!thread_.is_running()); }

  Status start() override;
  void join() override;

  // -- Any thread may call add_map() and note_stop().
  // Adds a map to the writer. The writer's thread calls `wake_loader` when it has taken the map's
  // writer lock in the store, or has failed to.
  std::shared_ptr<MapWriter> add_map(StoreContext& context, std::function<void()> wake_loader);
  // Tells the writer that one of its maps has set StoreContext::stops.
  void note_stop();

  // Sends at most one batch, and returns how many milliseconds to sleep before the next round.
  int64_t round();

 private:
  void follow_role(uint64_t role_epoch);
  bool may_send(uint64_t role_epoch) const;
  int64_t send_batch(std::vector<ChangeQueue::Item> items, uint64_t role_epoch);
  void judge(std::optional<StepBatch> answered);

  void update_maps();
  void remove_map(MapWriter& map);
  void relate_maps();

  int64_t advance_sessions(uint64_t role_epoch);
  void take_requests(MapWriter& map);

  Server& server_;
  const std::shared_ptr<ChangeMarks> marks_ = std::make_shared<ChangeMarks>();
  const std::shared_ptr<WakeEvent> wakes_ = std::make_shared<WakeEvent>();
  Mutex mutex_;
  // The maps from add_map(), until the writer's thread moves them to maps_.
  std::vector<std::shared_ptr<MapWriter>> added_ GUARDED_BY(mutex_);
  uint64_t maps_added_ GUARDED_BY(mutex_) = 0;
  uint64_t maps_stopped_ GUARDED_BY(mutex_) = 0;

  // -- The remaining fields belong to the writer's thread.
  WriterContext writer_{server_};
  OutboxScanner scanner_{writer_};
  StepScheduler scheduler_{writer_, scanner_};
  BatchBuilder builder_{writer_};
  // All maps of the writer, including those that are not in the server's map table yet.
  std::vector<std::shared_ptr<MapWriter>> maps_;
  bool are_relations_current_ = false;  // whether ChangeQueue::relations fits the active maps
  uint64_t role_epoch_ = 0;             // the server's role epoch in the last round
  uint64_t outbox_clears_ = 0;          // the value of Stores::outbox_clears in the last round
  Worker thread_;
};

}  // namespace cobnut::store
