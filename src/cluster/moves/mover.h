// The thread that moves whole slots from and to this node. It has a loop for the connections of the
// moves. Unlike the bus thread, it waits for shards.
#pragma once

#include <memory>
#include <vector>

#include "base/thread.h"
#include "cluster/bus_step.h"
#include "cluster/moves/leftovers.h"
#include "cluster/moves/move_context.h"
#include "shard/port.h"

namespace cobnut::cluster {

class Mover final : public SlotMover, private LoopPort, private Loop::Hooks {
 public:
  // -- the main thread, in this order
  Mover(Server& server, Cluster& cluster, const Options& options);
  Status start_thread();  // REQUIRES: the shards know their slots
  // Moves write nothing from here on. The shards may be held.
  void stop() { context_.stops.store(true); }
  void end();  // REQUIRES: the shards are free, and the loops run
  ~Mover() override { discard_all(); }

  // -- any thread
  void follow_options(const Options& options);
  // Amends what the bus tells the shards, by the records of moves. Slots that are given away are
  // not served, and keys that were taken are not dropped. REQUIRES: all shards are held.
  void amend(std::vector<action::SetSlot>& changes) const;
  // Takes out the slots whose keys are here because of a move, so that the bus does not open them.
  void amend(input::Start& start) const;

  // -- SlotMover
  Status start(const std::vector<MoveOrder>& orders) override;
  bool cancel() override { return context_.board.cancel_exports(); }
  size_t active() const override { return context_.board.active(); }
  std::optional<MoveFacts> last_export() const override { return context_.board.last_export(); }
  std::vector<MoveFacts> moves() const override { return context_.board.all(); }
  Status check(const ImportOrder& order) const override;
  void adopt(ConnectedSocket socket, ImportOrder order) override;
  bool is_closed(uint32_t slot) const override { return context_.board.is_closed(slot); }
  bool has_closed() const override { return context_.board.has_closed(); }
  std::optional<SlotSet> hidden_slots() const override;

 private:
  void wake() override { loop_.wake(); }
  MoveBoard::Entry entry_of(const MoveRecord& record, bool is_import) const;
  MoveRecord record_of(const ImportOrder& order) const;

  // -- its thread
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override {}
  void on_alarm() override {}
  void begin_import(const ConnectedSocket& socket, const ImportOrder& order);
  void tend_records(int64_t now_ms);

  Loop loop_;
  MoveContext context_;
  Thread thread_;

  // -- its thread
  std::vector<std::unique_ptr<Move>> moves_;
  Leftovers leftovers_{context_};
  int64_t due_ms_ = 0, records_due_ms_ = 0;
  bool ends_ = false;
};

}  // namespace cobnut::cluster
