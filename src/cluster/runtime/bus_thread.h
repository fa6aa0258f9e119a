// BusThread implements the server's Cluster interface. It is a thread with an event loop, which
// owns the sockets of the bus and performs the actions of BusState. It saves an epoch or a vote to
// disk before a message shows it (I26).
//
// The thread locks no shard and waits for none (I27). It posts jobs to the loops, so a slow script
// does not make the node look dead.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/thread.h"
#include "cluster/runtime/bus_sockets.h"
#include "cluster/runtime/fitness_watch.h"
#include "cluster/runtime/local_copy.h"
#include "cluster/runtime/local_node.h"
#include "cluster/runtime/name_lookups.h"
#include "cluster/runtime/nodes_file.h"
#include "cluster/runtime/port_probes.h"
#include "cluster/slot_migration/slot_migrator.h"
#include "server_state/cluster_secret.h"
#include "shard/mailbox.h"

namespace cobnut::replication {
class Replicator;
}

namespace cobnut::cluster {

class BusThread final : public Cluster, private Mailbox, private Loop::Hooks {
 public:
  // -- The main thread calls these, in this order.
  // Locks and reads nodes.conf, listens, and puts the server into cluster mode. REQUIRES: no loop
  // runs yet.
  static Result<std::unique_ptr<BusThread>> open(Server& server,
                                                 replication::Replicator& replicator,
                                                 const Options& options);
  // Call it before the data are loaded. It starts the bus of a failover group, so that the member
  // can vote during the load. In a cluster it does nothing.
  Status start_early();
  // Call it when the data are loaded. It returns when the shards know their slots. `is_snapshot`
  // says that the data come from a log snapshot.
  Status start(bool is_snapshot);
  // Prepares a shutdown, if the options or `fails_over` ask for that: it waits until a second node
  // has the keys, and lets a replica take over. It returns when that has succeeded or failed, or
  // when the shutdown may wait no longer. The result is true if no other node is known to have the
  // keys.
  bool hand_over(bool fails_over);
  // Ends the thread. Afterwards neither the slots nor the role change. The shards may be held.
  // `is_stored` says that the disk has all data, so the next start may trust them.
  void stop(bool is_stored);
  // Waits until the loops have run all jobs that this class has posted.
  // REQUIRES: the shards are free, and no new command begins.
  void await_jobs() const;
  // Ends the thread that migrates slots, and waits for it.
  // REQUIRES: the shards are free, and no new command begins.
  void end_migrations() { slot_migrator_.end(); }
  ~BusThread() override;

  // These two apply what CONFIG SET has changed. Any thread may call them.
  void follow_options(const Options& after);
  Status follow_bind(const Options& options) { return sockets_.follow_bind(options, bus_port_); }

  // -- Cluster
  std::shared_ptr<const ClusterView> view() override { return state_.view(); }
  std::shared_ptr<const ClusterView> newest_view() override { return state_.newest_view(); }
  BusStats bus_stats() override { return state_.bus_stats(); }
  bool refuses_replicas() const override { return refuses_replicas_.load(); }
  bool may_be_replaced() const override { return may_be_replaced_.load(); }
  SlotMigrations* slot_migrator() override { return &slot_migrator_; }
  ClusterSecret* secret() override { return &secret_; }
  void submit(AdminRequest request, Done done) override;
  Answer carry_out(AdminRequest request, Effects* effects) override;
  void set_followed_maps(const std::vector<FollowedMap>& maps) override;
  void publish(bool is_sharded, Bytes channel, Bytes message) override;
  void change_faults(const std::function<void(BusFaults&)>& change) override;
  void close_links(const std::function<bool(const BusStats::Link&)>& is_chosen) override;

 private:
  BusThread(Server& server, replication::Replicator& replicator, const Options& options,
            std::unique_ptr<NodesFile> file, const ClusterView* saved);

  Status run_thread();

  // -- any thread
  void wake() override { loop_.wake(); }
  void nudge();
  void post_job(std::function<void(Effects*)> job);

  // -- REQUIRES: all shards are held
  void begin_request(AdminRequest request, Done done, Effects* effects);
  void tell_shards(Effects* effects);

  // -- the bus thread
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override {}
  void on_alarm() override {}
  void tick(int64_t now_ms);
  void look_at_member(input::Tick& info, int64_t now_ms);
  Status perform(const BusWork& work);
  void perform_at_once(const Actions& actions);
  Status save(const ClusterView& view);
  Status save_with_patience(const ClusterView& view);
  void tell_others(const Actions& actions, const Status& saved);
  void pause_writes(int64_t until_ms);
  void report_final_offset(uint64_t pause);

  Server& server_;
  replication::Replicator& replicator_;
  const int64_t bus_port_;
  Thread thread_;
  FailoverGroup group_;
  ClusterSecret secret_;
  SharedState state_;
  LocalNode local_;
  LocalCopy copy_;
  FitnessWatch fitness_{server_};
  SlotMigrator slot_migrator_;

  // -- any thread
  std::atomic<bool> refuses_replicas_{false}, may_be_replaced_{false};
  std::atomic<bool> is_nudged_{false};
  std::atomic<bool> is_loading_{false};  // It is true from start_early() until start().
  std::atomic<bool> has_set_serving_{false};
  std::atomic<bool> may_stop_{false}, is_last_copy_{false};
  std::atomic<size_t> jobs_{0};  // the jobs that are posted and have not finished yet

  // -- the bus thread
  std::shared_ptr<NodesFile> file_;  // A probe that hangs may outlive this object.
  Loop loop_;
  BusSockets sockets_;
  NameLookups lookups_;
  PortProbes port_probes_;
  SaveProbe save_probe_;
  // After so long a save, a member of a failover group stands down. It is 0 in a cluster.
  int64_t save_patience_ms_ = 0;
  bool ends_ = false;
  bool save_failed_ = false;
  int64_t paused_until_ms_ = 0;  // when the pause of writes ends, or 0 if there is none
  uint64_t pauses_ = 0;          // counts the pauses' beginnings and ends, to detect a stale offset
  std::optional<uint64_t> unreported_pause_;  // the pause whose offset was not final yet
};

}  // namespace cobnut::cluster
