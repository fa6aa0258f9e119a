// Replication as the server sees it: its role, the history of its keys, and a thread with a loop
// that owns all sockets between servers.
//
// The role changes on the thread that holds all shards, since no command may see half of it. The
// replication thread hears of it by a message. It first ends what it does in the old role.
//
//   replicator.cc           the thread, and what INFO tells
//   replicator_roles.cc     REPLICAOF and FAILOVER
//   replicator_copy.cc      what a node of a cluster needs for backups
//   replicator_history.cc   ids, and checkpoints for the next start
//   replicator_waits.cc     WAIT, and the wait for replicas before the process ends
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/thread.h"
#include "command_api/changes/record_content.h"
#include "io/loop.h"
#include "replication/backup_hooks.h"
#include "replication/failover_state.h"
#include "replication/master/change_sender.h"
#include "replication/master/inline_sender.h"
#include "replication/replica/local_expiry.h"
#include "replication/replica/master_link.h"
#include "server_state/replication.h"
#include "server_state/server.h"

namespace cobnut::replication {

class Replicator final : public Replication,
                         public Mailbox,
                         private Loop::Hooks,
                         private MasterLink::Home {
 public:
  Replicator(Server& server, aof::ChangeFeed& feed, DumpSaver& saver);
  ~Replicator() override;

  // -- main thread
  // Before the data are loaded: a server that the options call a replica is one from then on.
  void take_role();
  // After that: connects to the master, if there is one. `checkpoint`: where the replication of
  // these data has stopped, so that it can go on there. A master resumes the expiry that the load
  // has paused.
  Status start(const std::optional<ReplicationCheckpoint>& checkpoint);
  // Before the end: waits until the replicas have all changes, but not longer than that. The log
  // names those that lag. Then the process ends, or else let_clients_write() is called.
  void await_replicas(int64_t most_ms, const std::function<bool()>& goes_on);
  void let_clients_write();
  // While all shards are held before the end: the AOF and the last save note the offset.
  void note_end();
  // A sync that replaces all keys ends, so that the server can stop.
  void stop_loading() { loader_.stop(); }
  // Before the threads that write snapshots end: none of them waits for this one any more.
  void stop_syncs();
  void end();  // while the loops run

  // What CONFIG SET has changed takes effect. Any thread.
  void follow_options(const Options& options);

  // -- for a node of a cluster
  void set_backup_hooks(BackupHooks& hooks) { backup_hooks_ = &hooks; }  // before start()
  void update_soon();                         // the gate or the roster has changed. Any thread
  void master_answered(MasterAnswer answer);  // on the cluster bus. Any thread
  // Returns the position after it. The stream stays on from then on. REQUIRES: all shards are held.
  uint64_t write_group_record(Bytes name, Bytes value);
  // While writes are paused: calls `then`, on the replication thread, with the offset after the
  // last change, when that is answered. A later call replaces it. Any thread.
  void with_final_offset(std::function<void(int64_t)> then);

  // -- Replication
  bool follow(const std::string& host, int64_t port) override;
  void follow_node(const std::string& id, const std::string& host, int64_t port) override;
  void lead() override;
  Bytes hand_over(const FailoverRequest& failover) override;
  Bytes abort_failover() override;
  std::optional<ReplicationCheckpoint> checkpoint_of_keys() const override;
  void forget_history() override;
  ReplicationStats stats() const override;
  void adopt(ConnectedSocket socket, std::vector<std::string> said,
             std::vector<std::string> request) override;
  void publish(Effects* effects, ChannelKind kind, Bytes channel, Bytes message) override;
  void send(std::vector<std::string> argv) override;
  void disk_moved() override;
  void read_acks() override;
  size_t count_with(uint64_t position, bool on_disk) const override;
  uint64_t position() const override { return feed_.appended(); }
  void await(Wanted wanted) override;

 private:
  static constexpr int64_t kTickMs = 100;
  static constexpr size_t kIdDigits = ReplicationCheckpoint::kIdDigits;
  struct Role {
    std::optional<MasterLink::Master> master;  // nothing: this server is the master
    bool has_history = false;                  // a master goes on from the offset that it has
    uint64_t role_epoch = 0;
  };

  class ReplicatedPublish;

  // -- the thread's loop
  void wake() override { loop_.wake(); }
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override;
  void on_alarm() override {}
  bool borrowed_turn();

  // -- for the link to the master
  Options options() override;
  Loop& loop() override { return loop_; }
  Mailbox& mailbox() override { return *this; }
  std::shared_ptr<const TlsContext> tls() override { return server_.tls.get().replication; }
  Clients& clients() override { return server_.clients; }
  const AppendOnlyLogState& aof() override { return server_.aof; }
  ReplicationCounts& counts() override { return server_.replication.counts; }
  Applier& applier() override { return applier_; }
  SnapshotLoader& loader() override { return loader_; }
  std::string history() override;
  void rename_history(const std::string& id) override;
  bool may_apply() override;
  bool is_log_full() override;
  uint64_t queue_bytes() override { return sender_.queue_bytes(); }
  BackupHooks* backup_hooks() override { return backup_hooks_; }
  std::string node_id() override;
  void take_over() override;
  void link_changed() override;
  void handed_over(bool done) override;

  bool follow(const MasterLink::Master& master);
  std::optional<MasterLink::Master> followed() const NEEDS(mutex_);
  void show_link_down() NEEDS(mutex_);
  int64_t link_broke_ms(int64_t now_ms) const;
  void advance_failover(int64_t now_ms);
  void end_failover();
  void change_role(bool is_replica);
  void judge() NEEDS(mutex_);
  void post_role(Role role);
  void settle_role();
  void begin_link(MasterLink::Master master);
  void begin_leading(bool has_history);
  void show_master(const std::string& replicaof);
  void applied(Bytes bytes, int64_t end);
  void adopt_now(const ConnectedSocket& socket, const std::vector<std::string>& said,
                 const std::vector<std::string>& request);
  void acknowledged();
  bool updates_in_each_turn() const;
  void update_copy();
  void report_copies(uint64_t gate);
  void pass_reports();
  void wake_waiting();
  void end_wait(ClientInfo& client);
  void publish_stats();
  bool pause_writes(const std::function<bool()>& may_wait);
  bool have_all(uint64_t position) const;
  void tell_who_lags(uint64_t position) const;
  void set_history(const std::string& id) NEEDS(mutex_);
  void continue_history(const std::string& id) NEEDS(mutex_);
  void begin_history(const ReplicationCheckpoint& checkpoint);
  void tell_history();
  void go_on_from(const ReplicationCheckpoint& checkpoint);
  void release_expiry(bool removes_expired);
  std::optional<ReplicationCheckpoint> checkpoint();

  Server& server_;
  aof::ChangeFeed& feed_;
  BackupHooks* backup_hooks_ = nullptr;  // nullptr: this server is no node of a cluster
  Thread thread_;
  Loop loop_;
  InlineSender inline_sender_{[this] { return borrowed_turn(); }, [this] { wake(); }};

  // the replication thread, or the one that has borrowed its turn
  Applier applier_;
  SnapshotLoader loader_;
  ChangeSender sender_;
  LocalExpiry local_expiry_{server_};
  std::unique_ptr<MasterLink> link_;  // nullptr: this server is a master
  std::optional<Role> next_role_;
  bool ends_ = false;
  std::function<void(int64_t)> with_final_offset_;
  std::vector<LinkedCopy> copies_;  // kept for its memory
  int64_t checkpointed_ms_ = 0;
  ReplicationCheckpoint checkpointed_;  // the last one that the log took

  // any thread
  std::atomic<int64_t> offset_{0};         // only on a master
  std::atomic<bool> updates_soon_{false};  // the message of update_soon() is on its way
  std::atomic<bool> awaits_replicas_{false};
  std::atomic<int64_t> stops_at_ms_{0};  // monotonic: when that wait ends; 0: there is none
  mutable Mutex mutex_;
  ReplicationStats stats_ GUARDED_BY(mutex_);
  FailoverState failover_ GUARDED_BY(mutex_);
  std::optional<ReplicationCheckpoint> last_checkpoint_
      GUARDED_BY(mutex_);  // note_end() sets it on a master
  // Whether the keys of a replica are those of stats_.id at the offset of the applier.
  bool has_history_ GUARDED_BY(mutex_) = false;
  struct Rules {  // options: what clients may do
    bool read_only = true, serves_stale = true;
    int64_t replicas_least = 0, lag_most_ms = 0;
  };
  Rules rules_ GUARDED_BY(mutex_);
  std::vector<Wanted> wanted_ GUARDED_BY(mutex_);  // at most one of each client
};

}  // namespace cobnut::replication
