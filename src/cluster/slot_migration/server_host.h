// The MoveHost of a server: its shards, its group records, its bus and its sockets.
#pragma once

#include <atomic>

#include "cluster/slot_migration/migration_host.h"
#include "io/loop.h"
#include "server_state/cluster.h"
#include "server_state/server.h"

namespace cobnut::cluster {

class ServerHost final : public MoveHost {
 public:
  // Carries an order out at once. It is called while all shards are held.
  using Orders = std::function<void(ClusterOrder, Effects*)>;

  // `loop` and `port` are those of the mover's thread.
  ServerHost(Server& server, Cluster& cluster, Orders orders, Loop& loop, LoopPort& port)
      : server_(server), cluster_(cluster), orders_(std::move(orders)), loop_(loop), port_(port) {}

  // -- any thread
  void stop() { stops_.store(true); }  // leads() is false from now on
  bool stops() const { return stops_.load(); }
  bool is_closed(uint32_t slot) const { return closed_[slot].load(); }
  bool has_closed() const { return closings_.load() > 0; }

  // -- the mover's thread
  void set_source_address(std::string address) { source_address_ = std::move(address); }
  Server& server() const { return server_; }
  Effects* effects() const { return effects_; }  // of the job that runs; nullptr: nobody listens
  std::span<Shard* const> held() const { return held_; }     // by the job that runs
  void set_throttled(const SlotSet& slots, bool throttled);  // with true and false in turn
  // Runs a job whose caller holds all shards. The start may call it too, before that thread runs.
  void run_held(Effects* effects, const Job& job);

  // -- MoveHost
  std::shared_ptr<const ClusterView> view() const override { return cluster_.view(); }
  uint64_t role() const override { return server_.replication.epoch.load(); }
  bool leads(uint64_t role) const override;
  std::vector<MoveRecord> all_records() const override;
  SlotRecord slot_record() const override;
  SlotState state_of(uint32_t slot) const override { return server_.cluster.slots.state(slot); }
  uint64_t position() const override { return server_.replication.replication->position(); }
  bool is_answered(uint64_t at) const override { return server_.backups.is_answered(at); }
  void hold(const Job& job) override;
  bool write(uint64_t role, const Job& job) override;
  bool write_slice(uint64_t role, const MoveLink& link, const SliceJob& job) override;
  bool store(const MoveRecord& record) override;
  void erase(const MoveRecord& record) override;
  void order(const cluster_order::MoveSlots& order) override { orders_(order, effects_); }
  void set_state(const SlotSet& slots, SlotState state) override;
  bool drop_keys(const SlotSet& slots) override;
  void set_closed(const SlotSet& slots, bool closed) override;
  std::unique_ptr<MoveLink> connect(const NodeView& target) override;
  std::unique_ptr<KeySender> send_keys(const SlotSet& slots, MoveLink& link) override;
  std::unique_ptr<KeyReceiver> receive_keys(const SlotSet& slots) override;

 private:
  std::string group_of_data() const;
  void hold_shards(std::span<Shard* const> shards, const Job& job);
  bool write_to(std::span<Shard* const> shards, uint64_t role, const Job& job);

  Server& server_;
  Cluster& cluster_;
  const Orders orders_;
  Loop& loop_;
  LoopPort& port_;

  // -- any thread
  std::atomic<bool> stops_{false};
  std::array<std::atomic<bool>, kSlots> closed_{};
  std::atomic<int> closings_{0};

  // -- the mover's thread
  std::string source_address_;  // of its connections
  Effects* effects_ = nullptr;
  std::span<Shard* const> held_;
  int throttles_ = 0;
};

}  // namespace cobnut::cluster
