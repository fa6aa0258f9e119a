// The server's entry point to replication. It keeps the role (master or replica) and the
// replication ids, and runs the replication thread, whose event loop owns all sockets to replicas
// and to the master. A "history" is the sequence of changes under one replication id.
//
// A thread changes the role while it holds all shards, so that no command sees a partial change. It
// then posts a message to the replication thread, which first finishes its work in the old role.
//
//   replicator.cc           the replication thread, and statistics for INFO
//   replicator_roles.cc     REPLICAOF and FAILOVER
//   replicator_copy.cc      progress reports to the cluster code, for backups
//   replicator_history.cc   replication ids, and checkpoints for the next start
//   replicator_waits.cc     WAIT, and the wait for replicas at shutdown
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
#include "replication/failover_command.h"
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

  // -- Called on the main thread
  // Makes this server a replica if the option `replicaof` is set. Call it before loading the data.
  void take_role();
  // Starts the replication thread, and connects to the master if there is one. Call it after
  // loading the data. `checkpoint` has their replication id and offset, which allow a partial
  // resync. A master also resumes key expiry, which was paused during the load.
  Status start(const std::optional<ReplicationCheckpoint>& checkpoint);
  // Pauses writes for a shutdown, and waits until the replicas have all changes, for at most
  // `most_ms` and while `goes_on` returns true. Logs the replicas that still lag. If the shutdown
  // is then cancelled, call let_clients_write(). It does nothing on a replica, without replicas, or
  // if `most_ms` is 0.
  void await_replicas(int64_t most_ms, const std::function<bool()>& goes_on);
  void let_clients_write();
  // Records the final offset for the AOF and the last save. Call it at shutdown, while all shards
  // are held.
  void note_end();
  // Aborts the loading of a master's snapshot, so that the server can shut down.
  void stop_loading() { loader_.stop(); }
  // Stops full syncs to replicas, so that no snapshot thread waits for the replication thread. Call
  // it before the snapshot threads are stopped.
  void stop_syncs();
  // Closes all links and joins the replication thread. Call it while the event loops still run.
  void end();

  // Applies the replication options after CONFIG SET. Any thread may call it.
  void follow_options(const Options& options);

  // -- Used only in cluster mode
  // Sets the interface to the cluster code. Call it before start().
  void set_backup_hooks(BackupHooks& hooks) { backup_hooks_ = &hooks; }
  // Schedules a progress report to the BackupHooks, because the gate (backup_hooks.h) or the set of
  // backups has changed. Any thread may call it.
  void update_soon();
  // Reports that the master has answered a ping on the cluster bus. Any thread may call it.
  void master_answered(MasterAnswer answer);
  // Appends a replica set record (server_state/replica_set_records.h) to the change feed, and
  // returns the position after it. From then on changes are recorded even without replicas.
  // REQUIRES: all shards are held.
  uint64_t write_replica_set_record(Bytes name, Bytes value);
  // Calls `then` on the replication thread with the offset after the last change, once the reply to
  // that change no longer waits for backups. Use it while writes are paused. A later call replaces
  // a pending one. Any thread may call it.
  void with_final_offset(std::function<void(int64_t)> then);

  // -- The Replication interface
  bool follow(const std::string& host, int64_t port) override;
  void follow_node(const std::string& id, const std::string& host, int64_t port) override;
  void lead() override;
  Bytes hand_over(const FailoverRequest& failover) override;
  Bytes abort_failover() override;
  std::optional<ReplicationCheckpoint> checkpoint_of_keys() const override;
  void forget_history() override;
  ReplicationStats stats() const override;
  bool offset_covers(uint64_t position) const override;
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
    // The master to follow, or nullopt to become a master.
    std::optional<MasterLink::Master> master;
    bool has_history = false;  // whether a promoted replica continues from its current offset
    uint64_t role_epoch = 0;
  };

  class ReplicatedPublish;

  // -- Callbacks of the replication thread's event loop
  void wake() override { loop_.wake(); }
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override;
  void on_alarm() override {}
  bool borrowed_turn();

  // -- The MasterLink::Home interface
  Options options() override;
  std::string history() override;
  void rename_history(const std::string& id) override;
  bool may_apply() override;
  bool is_log_full() override;
  uint64_t queue_bytes() override { return sender_.queue_bytes(); }
  void link_changed() override { publish_stats(); }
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
  void wake_if_met(const Wanted& wanted);
  void end_wait(ClientInfo& client);
  void publish_stats();
  void publish_offset();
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
  // The interface to the cluster code, or null outside of cluster mode.
  BackupHooks* backup_hooks_ = nullptr;
  Thread thread_;
  Loop loop_;
  InlineSender inline_sender_{[this] { return borrowed_turn(); }, [this] { wake(); }};

  // -- Fields of the replication thread, or of a thread that works in its place (InlineSender)
  Applier applier_;
  SnapshotLoader loader_;
  ChangeSender sender_;
  LocalExpiry local_expiry_{server_};
  std::unique_ptr<MasterLink> link_;  // the link to the master, or null if this server is a master
  std::optional<Role> next_role_;
  bool ends_ = false;
  std::function<void(int64_t)> with_final_offset_;
  std::vector<LinkedCopy> copies_;  // scratch buffer of pass_reports(), kept to avoid allocations
  int64_t checkpointed_ms_ = 0;
  ReplicationCheckpoint checkpointed_;  // the last checkpoint that was written to the AOF

  // -- Fields that any thread may use
  std::atomic<int64_t> offset_{0};         // the replication offset, valid only on a master
  std::atomic<uint64_t> counted_{0};       // the change feed position that `offset_` covers
  std::atomic<bool> updates_soon_{false};  // whether a message from update_soon() is pending
  std::atomic<bool> awaits_replicas_{false};
  // Monotonic deadline of await_replicas(), or 0 while it does not wait.
  std::atomic<int64_t> stops_at_ms_{0};
  mutable Mutex mutex_;
  ReplicationStats stats_ GUARDED_BY(mutex_);
  FailoverCommand failover_ GUARDED_BY(mutex_);
  std::optional<ReplicationCheckpoint> last_checkpoint_
      GUARDED_BY(mutex_);  // a master's offset at shutdown, set by note_end()
  // Whether a replica's keys match replication id stats_.id at the applier's offset, which a
  // partial resync requires.
  bool has_history_ GUARDED_BY(mutex_) = false;
  struct Rules {  // the options that decide whether clients may read and write
    bool read_only = true, serves_stale = true;
    bool is_member = false, only_votes = false;  // in a failover group
    int64_t replicas_least = 0, lag_most_ms = 0;
  };
  Rules rules_ GUARDED_BY(mutex_);
  // Pending WAIT and WAITAOF requests, at most one for each client.
  std::vector<Wanted> wanted_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::replication
