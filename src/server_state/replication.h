// What commands and the executor need of replication. replication/ implements it.
//
// A server is a master or a replica. The role changes only while all shards are held. So a command
// sees one role from its first key to its last.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/errors.h"
#include "clients/channels.h"
#include "io/connected_socket.h"

namespace cobnut {

class Effects;
struct ReplicationCheckpoint;
struct ClientInfo;

// A replica's link to its master, in Redis's order.
enum class LinkState : uint8_t {
  kNone,        // this server is a master
  kConnect,     // it will try again soon
  kConnecting,  //
  kHandshake,   // each tells the other what it can do
  kSync,        // all keys arrive, or are loaded
  kConnected,   // the changes arrive
};

// A replica of this server.
// The first two are steps of a full sync.
enum class ReplicaState : uint8_t { kWaits, kReceives, kOnline };
struct ReplicaStats {
  std::string address;  // without its port
  int port = 0;         // on which it serves clients; 0: unknown
  ReplicaState state = ReplicaState::kWaits;
  int64_t offset = -1;  // from its last ACK; -1: it has sent none yet
  int64_t silent_ms = 0;
  // Positions in the stream of changes (persist/change_feed.h) up to which it has all; -1: not
  // known.
  int64_t position = -1, position_on_disk = -1;
  std::shared_ptr<const ClientInfo> client = nullptr;  // its entry in CLIENT LIST
  bool is_cobnut = false;
  std::string node_id;  // only Valkey 9 in a cluster tells it

  // An online replica may still be loading its snapshot. Only its ACK shows that it has the keys.
  bool has_keys() const { return state == ReplicaState::kOnline && offset >= 0; }
};

// What INFO and ROLE tell.
struct ReplicationStats {
  // An id has 40 hex digits and names a history of changes. The second one names the history
  // before, up to an offset. Offsets count the bytes of the stream of changes.
  std::string id, second_id;
  int64_t offset = 0, second_offset = -1;

  // -- this server's replicas, and the backlog
  const char* handover = "no-failover";  // master_failover_state
  std::vector<ReplicaStats> replicas;
  bool has_backlog = false;
  int64_t backlog_begin = 0, backlog_bytes = 0;
  uint64_t backlog_memory = 0, backlog_disk_bytes = 0;
  int64_t stop_left_ms = -1;  // how much longer the shutdown waits for them; -1: it does not

  // -- only on a replica
  LinkState link = LinkState::kNone;
  std::string master_host;
  int64_t master_port = 0;
  std::string master_id;           // the master's node id; empty: there is no cluster
  bool awaits_bus = false;         // the server at that address has not told its node id
  int64_t read_offset = 0;         // received, and perhaps not applied yet
  int64_t silent_s = -1;           // since the master has sent something; -1: it is not connected
  int64_t down_s = -1;             // since the link broke; -1: there was none yet
  int64_t sync_bytes = 0;          // the size of the arriving snapshot; 0: not known
  int64_t sync_read_bytes = 0;     // how much of it has arrived
  int64_t sync_silent_s = -1;      // since a part of it came
  uint64_t link_errors = 0;        // attempts that failed, and links that broke
  uint64_t failed_commands = 0;    // commands of the master that failed here
  uint64_t doubtful_commands = 0;  // JSON commands of Redis that may have had another result here
  bool has_diverged = false;       // there was one of either kind since the last full sync
};

// For INFO stats. The replication thread adds, and CONFIG RESETSTAT clears.
struct ReplicationCounts {
  std::atomic<uint64_t> syncs_full{0}, syncs_partial{0}, syncs_refused{0};
  std::atomic<uint64_t> spare_batches{0};
  std::atomic<uint64_t> input_bytes{0}, output_bytes{0};  // from masters, and to replicas
  std::atomic<uint64_t> replicas_over_limit{0};           // disconnected for being too far behind

  void clear() {
    for (auto* count :
         {&syncs_full, &syncs_partial, &syncs_refused, &spare_batches, &input_bytes, &output_bytes})
      count->store(0);
    replicas_over_limit.store(0);
  }
};

// FAILOVER. No host: any replica will do.
struct FailoverRequest {
  std::string host;
  int64_t port = 0;
  int64_t timeout_ms = 0;  // 0: none
  bool force = false;      // when the time is over, the replica takes over as it is
};

class Replication {
 public:
  virtual ~Replication() = default;

  // REPLICAOF host port. False: this server follows that one already. REQUIRES: all shards are
  // held.
  virtual bool follow(const std::string& host, int64_t port) = 0;
  // The same in a cluster, where only the node with this id may send data. An empty host: its
  // address is not known. REQUIRES: the same.
  virtual void follow_node(const std::string& id, const std::string& host, int64_t port) = 0;
  // REPLICAOF NO ONE. REQUIRES: the same.
  virtual void lead() = 0;
  // FAILOVER, and its end by ABORT: an error reply, or nothing. REQUIRES: the same.
  virtual Bytes hand_over(const FailoverRequest& order) = 0;
  virtual Bytes abort_failover() = 0;
  // The history and the offset that the keys belong to now, for dump.rdb. A master knows that only
  // in its last save. REQUIRES: the same.
  virtual std::optional<ReplicationCheckpoint> checkpoint_of_keys() const = 0;
  // The keys were replaced without records. So every link of this server needs a full sync.
  // REQUIRES: the same.
  virtual void forget_history() = 0;

  // -- any thread
  virtual ReplicationStats stats() const = 0;
  // Whether the offset in stats() counts all changes up to a position of the stream of changes.
  virtual bool offset_covers(uint64_t position) const = 0;
  // PSYNC and SYNC: a client's connection becomes that of a replica. `said`: the arguments of its
  // REPLCONFs, and after them the name of its user. Takes the socket.
  virtual void adopt(ConnectedSocket socket, std::vector<std::string> said,
                     std::vector<std::string> request) = 0;
  // A message for subscribers of the replicas. `effects`: what this thread has changed before,
  // which they get first; nullptr: nothing.
  virtual void publish(Effects* effects, ChannelKind kind, Bytes channel, Bytes message) = 0;
  // DEBUG REPLICATE: replicas get these arguments as a command.
  virtual void send(std::vector<std::string> argv) = 0;

  // The AOF has more on disk. With appendfsync always, replicas get only that, and a backup
  // acknowledges only that. Any replica may have to tell its master.
  virtual void disk_moved() = 0;
  // The SocketWatch of this loop reports a replica's socket. REQUIRES: no shard is held.
  virtual void read_acks() = 0;

  // -- WAIT and WAITAOF
  // How many replicas have everything up to a position of the stream of changes.
  virtual size_t count_with(uint64_t position, bool on_disk) const = 0;
  virtual uint64_t position() const = 0;  // after the last change
  // Wakes a blocked client as soon as so many have it.
  struct Wanted {
    std::shared_ptr<ClientInfo> client;
    uint64_t position;
    size_t replicas;
    bool on_disk;
    int64_t since_ms = 0;  // monotonic; await() sets it
  };
  virtual void await(Wanted wanted) = 0;
};

struct ReplicationState {
  Replication* replication = nullptr;     // fixed before the loops start; nullptr in tests
  std::atomic<uint64_t> role_epoch{0};    // rises with each change of the role or of the master
  std::atomic<bool> is_replica{false};    // changes while all shards are held, as `role_epoch` does
  std::atomic<bool> is_read_only{false};  // a replica that clients may not write to
  std::atomic<bool> lacks_replicas{false};  // min-replicas-to-write
  std::atomic<bool> lacks_backups{false};   // they have not answered for too long
  std::atomic<bool> has_replicas{false};    // so PUBLISH is replicated
  // The replica has no link to its master, and replica-serve-stale-data is no.
  std::atomic<bool> refuses_stale{false};
  // It rises whenever a replayed JSON command of Redis may have another result here.
  std::atomic<uint64_t> unsure_json_commands{0};
  ReplicationCounts counts;

  // Whether this replica's data may differ from its master's, so that only FORCE promotes it.
  bool refuses_promotion() const {
    return is_read_only.load() && replication->stats().has_diverged;
  }

  // Why a client may not write now: an error reply. Empty: it may.
  Bytes write_refusal() const {
    if (lacks_replicas.load() || lacks_backups.load()) return err::kNoReplicas;
    return is_read_only.load() ? err::kReadOnlyReplica : Bytes();
  }
};

}  // namespace cobnut
