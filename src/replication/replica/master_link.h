// This replica's link to its master, from the first attempt to connect to the stream of changes:
//
//   connect, and tell each other what both can do      kConnect, kConnecting, kHandshake
//   in a cluster, learn who is there (master_identity.h)
//   PSYNC: the master goes on where this server is      kConnected
//     or it sends all keys, which are loaded            kSync
//
// A link that breaks begins again: at once, and then every second. What had arrived whole is
// applied before that. So the next PSYNC asks for what comes after it.
//
// A replica cannot refuse a change of its master. While its AOF is full it applies none, and
// soon reads none. The master keeps them, within its own limits.
//
// Owner: the replication thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "config/options.h"
#include "peer/connecting.h"
#include "peer/peer_socket.h"
#include "replication/backup_hooks.h"
#include "replication/listed_peer.h"
#include "replication/replica/applier.h"
#include "replication/replica/incoming_snapshot.h"
#include "replication/replica/incoming_stream.h"
#include "replication/replica/master_identity.h"
#include "replication/replica/snapshot_loader.h"
#include "resp/reply_parser.h"
#include "server_state/replication.h"

namespace cobnut::replication {

class MasterLink final : private PeerSocket::Owner {
 public:
  struct Master {
    std::string host;
    int64_t port;
    uint64_t role_epoch = 0;
    bool takes_over = false;  // it is a replica, and becomes the master when it is asked
    std::string id;           // in a cluster: the node that alone may send data
  };
  // What the link changes of the server, and reads of it.
  class Home {
   public:
    virtual ~Home() = default;
    virtual Options options() = 0;  // a copy
    virtual Loop& loop() = 0;
    virtual Mailbox& mailbox() = 0;
    virtual std::shared_ptr<const TlsContext> tls() = 0;  // nullptr: the link is plain
    virtual Clients& clients() = 0;
    virtual const AppendOnlyLogState& aof() = 0;
    virtual ReplicationCounts& counts() = 0;
    virtual Applier& applier() = 0;
    virtual SnapshotLoader& loader() = 0;
    // The history that this server has, for PSYNC; empty: its keys belong to none.
    virtual std::string history() = 0;
    // The history goes on under this id.
    virtual void rename_history(const std::string& id) = 0;
    virtual BackupHooks* backup_hooks() = 0;  // nullptr: this server is no node of a cluster
    virtual std::string node_id() = 0;        // REQUIRES: it is one, as for take_over()
    virtual void take_over() = 0;             // CLUSTER FAILOVER FORCE
    virtual bool may_apply() = 0;             // false: changes have to wait, as those of clients
    virtual bool is_log_full() = 0;           // as much waits for the disk as the AOF allows
    virtual uint64_t queue_bytes() = 0;       // as in QueueLimits
    virtual void link_changed() = 0;          // state()
    // The other server is the master now, or can't be: the link has failed.
    virtual void handed_over(bool done) = 0;
  };

  // `broke_ms` is that of the previous link; 0: there was none.
  MasterLink(Home& home, Master master, int64_t broke_ms);
  ~MasterLink() override;

  void tick(int64_t now_ms);  // ten times a second
  void applied();             // the applier is idle again
  void loaded(SnapshotLoader::Outcome outcome, const std::string& why);

  // Ends the link or begins it as the gate says, and sends its report if that is new. True: nothing
  // is being applied or loaded. REQUIRES: the server has BackupHooks.
  bool obey_gate();
  void master_answered(const MasterAnswer& answer);  // on the cluster bus

  const Master& master() const { return master_; }
  LinkState state() const;
  // Since when this server has been without a master, if the link ends now; 0: it never had one.
  int64_t broke_ms(int64_t now_ms) const { return stage_ == Stage::kStream ? now_ms : broke_ms_; }
  // Fills in the stats, except for the ids and the offset.
  void tell(ReplicationStats& stats, int64_t now_ms) const;

 private:
  enum class Stage : uint8_t {
    kWaits,  // until the next attempt
    kConnecting,
    // requests whose answer is awaited, in their order
    kPing,
    kAuth,
    kPort,
    kAddress,
    kCapabilities,
    kVersion,
    kNodeId,
    kMyId,
    kAwaitsBus,  // no request: the server has refused both questions for its id
    kOwnId,
    kPsync,
    kSync,  // all keys are to come; SYNC asks masters that do not know PSYNC
    kSnapshot,
    kLoading,
    kStream,
  };

  void on_bytes(Bytes bytes) override;
  void on_lost(const std::string& why) override;

  void connect();
  void connected(Result<int> socket);
  void fail(const std::string& why);
  void disconnect();
  void wait_longer();
  void ask(Stage stage);
  void send(std::initializer_list<Bytes> argv);
  void send_psync();
  void send_ack(int64_t offset);
  void note_log();
  void begin_reports();
  int64_t offset_on_disk();
  Bytes read_lines(Bytes bytes);
  void answered(const std::string& line);
  void id_answered(const std::string& line);
  void check_id(Bytes reached_id);
  void psync_answered(const std::string& line);
  void begin_snapshot(const std::string& line);
  Bytes read_snapshot(Bytes bytes);
  void begin_loading();
  void begin_stream(int64_t offset);
  void apply_more();
  bool is_drained();
  void watch_log();
  void heard(int64_t now_ms);

  Home& home_;
  Master master_;
  Options options_;  // as they were at the last tick
  Stage stage_ = Stage::kWaits;
  bool takes_version_ = false;  // REPLCONF version, which Valkey knows and Redis does not
  std::unique_ptr<Connecting> connecting_;
  PeerSocket* socket_ = nullptr;
  std::unique_ptr<ListedPeer> listed_;  // while there is a socket
  std::string handshake_input_;
  LineReader handshake_lines_;
  std::string sync_id_;
  int64_t sync_offset_ = 0;
  bool needs_full_sync_ = false;  // a command of the master has met a damaged cold value
  std::unique_ptr<IncomingSnapshot> snapshot_;
  IncomingStream stream_;
  bool follows_ = false;   // what is in stream_ follows what was applied
  int64_t asked_at_ = -1;  // StreamPart::asked_at of the part that is applied
  std::string successor_;  // and its StreamPart::successor
  // Offsets, and positions of the AOF that have all changes up to them. At most kLogMarksMax.
  struct LogMark {
    uint64_t position;
    int64_t offset;
  };
  static constexpr size_t kLogMarksMax = 1024;
  std::deque<LogMark> log_marks_;
  int64_t on_disk_ = 0;  // an offset; 0: not known
  CopyReport reported_;
  bool is_gated_ = false;        // the gate allows no link
  bool waits_for_disk_ = false;  // the server's log has said so

  // monotonic ms
  int64_t retry_ms_ = 0;
  int64_t heard_ms_ = 0;       // when the master has sent something
  int64_t heard_sync_ms_ = 0;  // when it has sent a part of its snapshot
  int64_t refused_ms_ = 0;     // when it has refused to tell its node id
  int64_t told_ms_ = 0;        // when it was told that this replica lives
  int64_t broke_ms_ = 0;       // when the link was last up; 0: never
  int64_t due_ms_ = 0;         // by when it must send something after an outage; 0: there was none
  int64_t wait_ms_ = 0;        // before the next attempt
  uint64_t errors_ = 0;
};

}  // namespace cobnut::replication
