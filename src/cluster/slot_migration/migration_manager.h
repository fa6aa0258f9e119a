// All moves from and to one node: it begins them, steps them, and finds those that an earlier
// master has left. It has no thread, socket or clock of its own. slot_migrator.h gives it these.
#pragma once

#include <memory>
#include <vector>

#include "cluster/bus_step.h"
#include "cluster/slot_migration/leftovers.h"

namespace cobnut::cluster {

class Moves {
 public:
  Moves(MoveHost& host, MoveSettings settings) : context_{host, std::move(settings)} {}

  // -- any thread
  MoveBoard& board() { return context_.board; }
  const MoveBoard& board() const { return context_.board; }
  // Puts all of these moves on the board, or none. `names` has one for each. Pass the result on to
  // begin_exports().
  Result<std::vector<MoveRecord>> admit_exports(const std::vector<ExportOrder>& orders,
                                                const std::vector<std::string>& names);
  Status check(const ImportOrder& order) const;
  // Amends what the bus tells the shards, by the records of moves. Slots that are given away are
  // not served, and keys that were taken are not dropped. REQUIRES: all shards are held.
  void amend(std::vector<action::SetSlot>& changes) const;
  std::optional<SlotSet> hidden_slots() const;

  // -- the start. REQUIRES: a job
  // Erases a master's records that prove nothing. Then it takes out the slots whose keys are here
  // because of a move, so that the bus does not open them.
  void prepare(input::Start& start);

  // -- the mover's thread
  void set_settings(MoveSettings settings) { context_.settings = std::move(settings); }
  void begin_exports(const std::vector<MoveRecord>& records);
  void begin_import(std::unique_ptr<MoveLink> link, const ImportOrder& order);
  // Returns when it is due again, unless bytes arrive before.
  int64_t step(int64_t now_ms);
  void end_all() { moves_.clear(); }

 private:
  MoveBoard::Entry entry_of(const MoveRecord& record, bool is_import) const;
  MoveRecord record_of(const ImportOrder& order) const;
  void tend_foreign_records();
  bool tend_records();

  MoveContext context_;

  // -- the mover's thread
  std::vector<std::unique_ptr<Move>> moves_;
  Leftovers leftovers_{context_.host};
  int64_t records_due_ms_ = 0;
  std::pair<uint64_t, std::string> led_;  // the role and the group in which this node has last led
};

}  // namespace cobnut::cluster
