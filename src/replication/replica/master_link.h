// A replica's connection to its master. It goes through these steps, shown with their LinkState:
//
//   1. Connect, and exchange capabilities (kConnect, kConnecting, kHandshake).
//   2. In a cluster, verify the master's node id (master_identity.h).
//   3. Send PSYNC. If the master requires a full sync, receive and load its snapshot (kSync).
//   4. Apply the replication stream (kConnected).
//
// If the link breaks, the replica reconnects at once, and then every second. It first applies all
// complete requests that it has received, so that the next PSYNC asks for what follows them.
//
// A replica cannot refuse a change from its master. While too much waits to be written to its AOF,
// it applies no changes, and soon stops reading the socket. The master buffers the changes within
// its own limits.
//
// In a cluster or a failover group, it also waits before a change that would take the disk's room
// for deletions (log_room.h). Any other replica suspends its AOF instead (W11 of log_writer.h).
//
// Owner: the replication thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/log.h"
#include "config/options.h"
#include "peer/connecting.h"
#include "peer/peer_socket.h"
#include "replication/backup_hooks.h"
#include "replication/listed_peer.h"
#include "replication/replica/applier.h"
#include "replication/replica/incoming_snapshot.h"
#include "replication/replica/incoming_stream.h"
#include "replication/replica/log_room.h"
#include "replication/replica/master_identity.h"
#include "replication/replica/snapshot_loader.h"
#include "resp/reply_parser.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/node_login.h"
#include "server_state/replication.h"

namespace cobnut::replication {

class MasterLink final : private PeerSocket::Owner {
 public:
  struct Master {
    std::string host;
    int64_t port;
    uint64_t role_epoch = 0;
    // Set during FAILOVER. The other server is then still a replica, and PSYNC asks it to become
    // the master.
    bool takes_over = false;
    // REPLICAOF or FAILOVER has named it, and the link has not been up since. So its snapshot may
    // replace any keys.
    bool has_consent = false;
    std::string id;  // in a cluster, the id of the only node from which data are accepted
  };
  struct Parts {
    Server& server;
    Loop& loop;
    Mailbox& mailbox;
    Applier& applier;
    SnapshotLoader& loader;
    BackupHooks* backup_hooks;  // null outside of cluster mode
  };
  // What the link asks and tells its owner. Replicator implements it.
  class Home {
   public:
    virtual ~Home() = default;
    virtual Options options() = 0;  // returns a copy of the current options
    // Returns the replication id for PSYNC, or an empty string if this server's data have none.
    virtual std::string history() = 0;
    // Adopts the master's new replication id after a partial resync.
    virtual void rename_history(const std::string& id) = 0;
    // Returns false while the master's changes must wait, for example because writes are paused.
    virtual bool may_apply() = 0;
    // Returns whether the bytes that wait to be written to the AOF have reached their limit.
    virtual bool is_log_full() = 0;
    virtual uint64_t queue_bytes() = 0;  // returns QueueLimits::queue_bytes
    virtual void link_changed() = 0;     // called when MasterLink::state() may have changed
    // Reports the result of a FAILOVER. `done` is true if the other server is now the master, and
    // false if the link has failed.
    virtual void handed_over(bool done) = 0;
  };

  // `broke_ms` is the previous link's broke_ms(), or 0 if there was no previous link.
  MasterLink(Home& home, const Parts& parts, Master master, int64_t broke_ms);
  ~MasterLink() override;

  // Handles timeouts, reconnects and periodic ACKs. Call it ten times a second.
  void tick(int64_t now_ms);
  void applied();  // call it when the applier has finished a part of the stream
  // Acknowledges again when what the master has last asked for has reached the disk, for WAITAOF.
  void tell_of_disk();
  void loaded(SnapshotLoader::Outcome outcome, const std::string& why);

  // Disconnects or reconnects according to BackupHooks::may_follow(), and sends an ACK if the
  // CopyReport has changed. Returns true if nothing is being applied or loaded.
  // REQUIRES: the server has BackupHooks.
  bool obey_gate();
  // Reports that the master has answered a ping on the cluster bus.
  void master_answered(const MasterAnswer& answer);

  const Master& master() const { return master_; }
  LinkState state() const;
  // Returns the time at which this server lost its master, or `now_ms` if the link is up. Returns 0
  // if no link was ever up.
  int64_t broke_ms(int64_t now_ms) const { return stage_ == Stage::kStream ? now_ms : broke_ms_; }
  // Fills in the link's fields of `stats`, except for the replication ids and the offset.
  void tell(ReplicationStats& stats, int64_t now_ms) const;

 private:
  enum class Stage : uint8_t {
    kWaits,  // waiting for the next attempt to connect
    kConnecting,
    // The handshake, in order. Each stage waits for the reply to one request.
    kChallenge,
    kProof,
    kPing,
    kAuth,
    kPort,
    kAddress,
    kCapabilities,
    kVersion,
    kNodeId,
    kMyId,
    // The server has refused to report its node id, so the link sends nothing and waits for the
    // cluster bus to identify it.
    kAwaitsBus,
    kLogBytes,
    // The master's keys do not fit this disk, so the link asks for their size again in a second.
    kAwaitsRoom,
    kOwnId,
    kPsync,
    // Waiting for the snapshot's first line. A master without PSYNC is sent SYNC in this stage.
    kSync,
    kSnapshot,
    kLoading,
    kStream,
  };

  void on_bytes(Bytes bytes) override;
  void on_lost(const std::string& why) override;

  std::string host_to_dial() const;
  void connect();
  void connected(Result<int> socket);
  // What any restart or handover of the master causes is only a notice.
  void fail(const std::string& why, log::Level level = log::Level::kWarning);
  void disconnect();
  void refuse_unsupported(const std::string& why);
  void begin_handshake();
  void challenge_answered(const std::string& line);
  bool may_send_password() const;
  void proof_answered(const std::string& line);
  void ask(Stage stage);
  void send(std::initializer_list<Bytes> argv);
  void send_psync();
  bool is_amid_change();
  void send_ack(int64_t offset, bool works = false);
  void note_log();
  void begin_reports();
  int64_t offset_on_disk();
  Bytes read_lines(Bytes bytes);
  void answered(const std::string& line);
  void id_answered(const std::string& line);
  void check_id(Bytes reached_id);
  void log_bytes_answered(const std::string& line);
  void psync_answered(const std::string& line);
  void begin_snapshot(const std::string& line);
  Bytes read_snapshot(Bytes bytes);
  void begin_loading();
  void begin_stream(int64_t offset);
  void apply_more();
  void leave_stream();
  void take_over() const;
  bool lacks_room_for_keys() const;
  bool is_drained();
  void watch_log();
  void heard(int64_t now_ms);
  // These two require cluster mode.
  std::string node_id() const { return parts_.server.cluster.cluster->view()->myself().id; }
  ClusterSecret& cluster_secret() const { return *parts_.server.cluster.cluster->secret(); }

  Home& home_;
  const Parts parts_;
  Master master_;
  Options options_;  // copy of the options, refreshed in each tick()
  LogRoom room_;
  Stage stage_ = Stage::kWaits;
  // Whether the master accepted REPLCONF version. Valkey does, and Redis does not.
  bool takes_version_ = false;
  std::unique_ptr<Connecting> connecting_;
  std::string dialed_host_;  // the result of host_to_dial() for the last attempt
  PeerSocket* socket_ = nullptr;
  std::unique_ptr<ListedPeer> listed_;  // the master's entry in CLIENT LIST, while it is connected
  std::string handshake_input_;
  LineReader handshake_lines_;
  std::optional<NodeProofs> proofs_;  // The stage kProof has them.
  std::string sync_id_;
  int64_t sync_offset_ = 0;
  bool needs_full_sync_ = false;  // set when a command of the master has hit a damaged cold value
  bool may_tell_log_bytes_ = false;  // whether the master may know kLogBytesOption
  // Whether the master's keys fit this disk. It is empty until the master has told their size on
  // this connection.
  std::optional<bool> keys_fit_;
  bool has_left_stream_ = false;  // set from leave_stream() until a stream begins again
  std::unique_ptr<IncomingSnapshot> snapshot_;
  IncomingStream stream_;
  std::optional<StreamPart> next_part_;  // taken from `stream_`, and waiting for room on the disk
  // Whether `stream_` continues directly after the applied offset, so that it may be applied.
  bool follows_ = false;
  int64_t asked_at_ = -1;  // StreamPart::asked_at of the part being applied
  std::string successor_;  // StreamPart::successor of the part being applied
  // Maps a replication offset to the AOF position that includes all changes up to that offset. At
  // most kLogMarksMax marks are kept.
  struct LogMark {
    uint64_t position;
    int64_t offset;
  };
  static constexpr size_t kLogMarksMax = 1024;
  std::deque<LogMark> log_marks_;
  int64_t on_disk_ = 0;  // replication offset up to which the AOF is on disk, or 0 if unknown
  int64_t awaited_on_disk_ = 0;  // the last offset that the master has asked for
  CopyReport reported_;
  int64_t last_received_ = 0;    // the end of the stream at the last periodic ACK
  bool is_gated_ = false;        // whether BackupHooks::may_follow() forbids connecting
  bool waits_for_disk_ = false;  // whether the warning about the unwritable AOF has been logged

  // -- Times and durations, in milliseconds of the monotonic clock
  int64_t retry_ms_ = 0;
  int64_t heard_ms_ = 0;       // when the master last sent something
  int64_t heard_sync_ms_ = 0;  // when the master last sent a part of its snapshot
  int64_t refused_ms_ = 0;     // when the master refused to report its node id
  int64_t told_ms_ = 0;        // when this replica last sent its periodic keepalive
  int64_t broke_ms_ = 0;       // when the link was last up, or 0 if it never was
  // Deadline by which the master must send something after a network outage, or 0 if there was
  // none.
  int64_t due_ms_ = 0;
  // This pause comes before the next attempt to connect. It grows after a snapshot that this server
  // cannot load, because each retry makes the master write a whole snapshot in vain.
  static constexpr int64_t kRetryLeastMs = 1000, kRetryMostMs = 60'000;
  Backoff wait_ms_{kRetryLeastMs, kRetryMostMs};
  // Keys of unsupported types stay until an operator acts. So this pause grows faster and further.
  Backoff unsupported_wait_ms_{kRetryLeastMs, 900'000, 4};
  uint64_t errors_ = 0;
};

}  // namespace cobnut::replication
