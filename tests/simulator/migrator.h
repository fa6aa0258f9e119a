// The MoveHost of a simulated machine. The product's own Moves run on it, over links that are
// delayed and cut like all others.
#pragma once

#include "cluster/slot_migration/migration_manager.h"

namespace cobnut::cluster {

class Network;
class SimulatedCopy;
struct Machine;

class SimulatedMover final : private MoveHost {
 public:
  SimulatedMover(Network& network, size_t machine);
  ~SimulatedMover() override { moves_.end_all(); }

  Moves& moves() { return moves_; }
  bool start(const ExportOrder& order);  // false: it was refused
  bool is_closed(uint16_t slot) const { return closed_[slot]; }

 private:
  class Link;
  class Sender;
  class Receiver;
  struct Pipe;

  Machine& self() const;
  SimulatedCopy& copy() const;
  void wake_at(int64_t due_ms);
  void accept(const std::shared_ptr<Pipe>& pipe, const std::vector<std::string>& request);

  // -- MoveHost
  std::shared_ptr<const ClusterView> view() const override;
  uint64_t role() const override;
  bool leads(uint64_t role) const override;
  std::vector<MoveRecord> all_records() const override;
  SlotRecord slot_record() const override;
  SlotState state_of(uint32_t slot) const override;
  uint64_t position() const override;
  bool is_answered(uint64_t position) const override;
  void hold(const Job& job) override { job(); }
  bool write(uint64_t role, const Job& job) override;
  bool store(const MoveRecord& record) override;
  void erase(const MoveRecord& record) override;
  void order(const cluster_order::MoveSlots& order) override;
  void set_state(const SlotSet& slots, SlotState state) override;
  bool drop_keys(const SlotSet& slots) override;
  void set_closed(const SlotSet& slots, bool closed) override;
  std::unique_ptr<MoveLink> connect(const NodeView& target) override;
  std::unique_ptr<KeySender> send_keys(const SlotSet& slots, MoveLink& link) override;
  std::unique_ptr<KeyReceiver> receive_keys(const SlotSet& slots) override;

  Network& network_;
  const size_t machine_;
  SlotSet closed_;
  int64_t due_ms_ = kForever;
  Moves moves_;
};

}  // namespace cobnut::cluster
