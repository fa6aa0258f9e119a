// Sends the outboxes of the maps that share a database, on a thread of its own. Any other store has
// a writer to itself. Write-through is write-behind without a delay, whose replies wait: there is
// one queue, one order and one retry.
//
// Each round sees to the sessions (writer_session.h), adds the new steps to the queue
// (change_queue.h), takes those that may go, waits until they may be shown (O5), sends them, and
// settles their entries (settlement.h). One batch is under way at a time, and perhaps one slow unit
// beside it (O4).
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/worker.h"
#include "store/settlement.h"
#include "store/step_batch.h"

namespace cobnut::store {

class StoreWriter final : public OutboxWriter {
 public:
  explicit StoreWriter(Server& server) : server_(server) {}
  ~StoreWriter() override { ASSERT(!thread_.is_running()); }  // O22

  Status start() override;
  void join() override;

  // -- any thread
  // `wake_loader`: called on the writer's thread when it has fenced for the map, or has failed.
  std::shared_ptr<MapWriter> add_map(StoreContext& context, std::function<void()> wake_loader);
  void note_stop();  // one of the maps has set its StoreContext::stops

  int64_t round();  // sends at most one batch, and returns how long to sleep

 private:
  using Item = ChangeQueue::Item;

  void start_over();
  void update_maps();
  void remove_map(MapWriter& map);
  int64_t advance_sessions(uint64_t role_epoch);
  void scan(uint64_t role_epoch);
  bool scan_slice(const Shard& shard, uint64_t last_number, uint64_t& after,
                  std::vector<Item>& items);
  void relate_maps();
  void open_map(MapWriter& map, int64_t now_ms);
  void forget_dropped_steps();
  std::vector<Item> take_steps(int64_t now_ms);
  int64_t sleep_ms(int64_t now_ms) const;
  StepBatch collect(std::vector<Item> items, uint64_t role_epoch);
  void collect_step(SentStep& sent, Shard& shard, StepBatch& batch);
  void collect_kept(StepBatch& batch);
  bool await_needs(const StepBatch& batch);
  bool send(StepBatch& batch);
  bool open_second();
  void tend_slow_write();
  void finish(StepBatch& batch);
  MaybeStoreFailure receive(StepBatch& batch);
  void note_delay(StepBatch& batch, const MaybeStoreFailure& failed, int64_t took_ms);
  bool end_sessions(const StepBatch& batch, const StoreFailure& failure);

  Server& server_;
  const std::shared_ptr<ChangeMarks> marks_ = std::make_shared<ChangeMarks>();
  const std::shared_ptr<WakeEvent> wakes_ = std::make_shared<WakeEvent>();
  std::atomic<bool> stops_{false};  // all its maps do
  Mutex mutex_;
  std::vector<std::shared_ptr<MapWriter>> added_ GUARDED_BY(mutex_);
  uint64_t maps_added_ GUARDED_BY(mutex_) = 0, maps_stopped_ GUARDED_BY(mutex_) = 0;

  // the writer's thread; times are monotonic
  WriterConnections connections_{stops_};
  std::vector<std::shared_ptr<MapWriter>> maps_;
  std::array<MapWriter*, kMapNumbers> in_force_{};
  bool are_related_ = false;  // queue_.relations are those of these maps
  ChangeQueue queue_;
  uint64_t role_epoch_ = 0, clears_ = 0;
  uint64_t scanned_ = 0;  // the queue has the steps up to this number
  uint64_t newest_ = 0;   // and the rest of their requests, up to this one
  uint64_t settled_ = 0;  // the log's position after the last batch whose order matters
  int64_t reviewed_ms_ = 0;
  bool prefers_retry_ = false;
  Settlement settlement_{server_, queue_, stops_};
  BatchSize size_;
  WaitBudget waits_;
  std::optional<StepBatch> slow_write_;  // it has one unit, and occupies the first connection
  Worker thread_;
};

}  // namespace cobnut::store
