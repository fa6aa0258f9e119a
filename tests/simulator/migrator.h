// The MigrationHost of a simulated machine. The product's own MigrationManager run on it, over
// links that are delayed and cut like all others.
#pragma once

#include "cluster/slot_migration/migration_manager.h"

namespace cobnut::cluster {

class Network;
class SimulatedCopy;
struct Machine;

class SimulatedMigrator final : private MigrationHost {
 public:
  SimulatedMigrator(Network& network, size_t machine);
  ~SimulatedMigrator() override { migrations_.end_all(); }

  MigrationManager& migrations() { return migrations_; }
  bool start(const ExportRequest& request);  // false: it was refused
  bool is_closed(uint16_t slot) const { return closed_[slot]; }

 private:
  class Link;
  class Sender;
  class Receiver;
  struct Pipe;

  Machine& self() const;
  SimulatedCopy& copy() const;
  void wake_at(int64_t due_ms);
  void accept(const std::shared_ptr<Pipe>& pipe, const std::vector<std::string>& argv);

  // -- MigrationHost
  std::shared_ptr<const ClusterView> view() const override;
  uint64_t role_epoch() const override;
  bool leads(uint64_t role_epoch) const override;
  std::vector<MigrationRecord> all_records() const override;
  SlotRecord slot_record() const override;
  SlotState state_of(uint32_t slot) const override;
  uint64_t position() const override;
  bool is_answered(uint64_t position) const override;
  void with_all_shards(const Job& job) override { job(); }
  bool write(uint64_t role_epoch, const Job& job) override;
  bool store(const MigrationRecord& record) override;
  void erase(const MigrationRecord& record) override;
  void administer(const admin_request::MigrateSlots& request) override;
  void set_state(const SlotSet& slots, SlotState state) override;
  bool drop_keys(const SlotSet& slots) override;
  void set_closed(const SlotSet& slots, bool closed) override;
  std::unique_ptr<MigrationLink> connect(const NodeView& target) override;
  std::unique_ptr<KeySender> send_keys(const SlotSet& slots, MigrationLink& link) override;
  std::unique_ptr<KeyReceiver> receive_keys(const SlotSet& slots) override;

  Network& network_;
  const size_t machine_;
  SlotSet closed_;
  int64_t due_ms_ = kForever;
  MigrationManager migrations_;
};

}  // namespace cobnut::cluster
