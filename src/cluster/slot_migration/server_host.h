// ServerHost implements MigrationHost with a real server's shards, stored records, bus and sockets.
#pragma once

#include <atomic>

#include "cluster/slot_migration/migration_host.h"
#include "io/loop.h"
#include "server_state/cluster.h"
#include "server_state/server.h"

namespace cobnut::cluster {

class ServerHost final : public MigrationHost {
 public:
  // Executes a request at once. It is called while all shards are held.
  using AdminHandler = std::function<void(AdminRequest, Effects*)>;

  // `loop` and `mailbox` are those of the slot migrator's thread.
  ServerHost(Server& server, Cluster& cluster, AdminHandler requests, Loop& loop, Mailbox& mailbox)
      : server_(server),
        cluster_(cluster),
        admin_(std::move(requests)),
        loop_(loop),
        mailbox_(mailbox) {}

  // -- any thread
  void stop() { stops_.store(true); }  // leads() is false from now on
  bool stops() const { return stops_.load(); }
  bool is_closed(uint32_t slot) const { return closed_[slot].load(); }
  bool has_closed() const { return closings_.load() > 0; }

  // -- the slot migrator's thread
  void set_source_address(std::string address) { source_address_ = std::move(address); }
  Server& server() const { return server_; }
  // Returns what records the changes of the running job, or nullptr if nobody listens.
  Effects* effects() const { return effects_; }
  std::span<Shard* const> held() const { return held_; }  // the shards that the running job holds
  // Makes writes to these slots wait, or lets them run again. Call it with true and false in turn.
  void set_throttled(const SlotSet& slots, bool throttled);
  // Runs a job for a caller that already holds all shards. It may also be called at the start,
  // before the slot migrator's thread runs.
  void run_locked(Effects* effects, const Job& job);

  // -- MigrationHost
  std::shared_ptr<const ClusterView> view() const override { return cluster_.view(); }
  uint64_t role_epoch() const override { return server_.replication.role_epoch.load(); }
  bool leads(uint64_t role_epoch) const override;
  std::vector<MigrationRecord> all_records() const override;
  SlotRecord slot_record() const override;
  SlotState state_of(uint32_t slot) const override { return server_.cluster.slots.state(slot); }
  uint64_t position() const override { return server_.replication.replication->position(); }
  bool is_answered(uint64_t at) const override {
    if (server_.aof.gates_writes() && !server_.aof.hand_to_kernel(at)) return false;
    return server_.backups.is_answered(at);
  }
  void with_all_shards(const Job& job) override;
  bool write(uint64_t role_epoch, const Job& job) override;
  bool write_slice(uint64_t role_epoch, const MigrationLink& link, const SliceJob& job) override;
  bool store(const MigrationRecord& record) override;
  void erase(const MigrationRecord& record) override;
  void administer(const admin_request::MigrateSlots& request) override {
    admin_(request, effects_);
  }
  void set_state(const SlotSet& slots, SlotState state) override;
  bool drop_keys(const SlotSet& slots) override;
  void set_closed(const SlotSet& slots, bool closed) override;
  std::unique_ptr<MigrationLink> connect(const NodeView& target) override;
  std::unique_ptr<KeySender> send_keys(const SlotSet& slots, MigrationLink& link) override;
  std::unique_ptr<KeyReceiver> receive_keys(const SlotSet& slots) override;

 private:
  std::string replica_set_of_data() const;
  void with_shards(std::span<Shard* const> shards, const Job& job);
  bool write_to(std::span<Shard* const> shards, uint64_t role_epoch, const Job& job);

  Server& server_;
  Cluster& cluster_;
  const AdminHandler admin_;
  Loop& loop_;
  Mailbox& mailbox_;

  // -- any thread
  std::atomic<bool> stops_{false};
  std::array<std::atomic<bool>, kSlots> closed_{};
  std::atomic<int> closings_{0};

  // -- the slot migrator's thread
  std::string source_address_;  // outgoing connections bind to it
  Effects* effects_ = nullptr;
  std::span<Shard* const> held_;
  int throttles_ = 0;
};

}  // namespace cobnut::cluster
