// The set of this server's replicas. A new replica gets the rest of the backlog if that is enough
// (a partial resync). Otherwise it gets a snapshot and all later changes (a full sync).
//
// Only one snapshot is written at a time. A replica that connects meanwhile shares it if it needs
// the same format. Other replicas wait for the next snapshot.
//
// A replica of another make is refused if its copy would lack something (rdb/losses.h). That shows
// only while a snapshot is written or a change is sent, so the refusal is remembered.
//
// Owner: the replication thread. The Host fills the backlog, and takes snapshots of the shards.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/bytes.h"
#include "io/alarm_clock.h"
#include "io/loop.h"
#include "persist/snapshot/sync_snapshot.h"
#include "replication/master/backlog.h"
#include "replication/master/renames.h"
#include "replication/master/replica_link.h"
#include "replication/master/replica_peer.h"

namespace cobnut::replication {

// The replication ids of this server, of 40 hex digits each. An id and an offset together identify
// the data that a server has. A promoted server continues at the same offset under a new id. It
// keeps the old id as the second id, so that replicas of the old master can resync partially.
struct ReplicationIds {
  std::string id;
  std::string second_id;    // the previous replication id, or empty if there is none
  uint64_t second_end = 0;  // last offset at which `second_id` is valid

  // Returns whether the stream with id `other`, up to `offset`, is a prefix of this server's
  // stream.
  bool begins_with(Bytes other, uint64_t offset) const {
    if (other == id) return true;
    return !second_id.empty() && other == second_id && offset <= second_end;
  }
};

class Replicas final : private ReplicaLink::Owner {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    // Asks for a snapshot in the given format. The host answers each call with one call of
    // begin_sync(). `order` has no `trailing_fields` and no `on_change` yet.
    virtual void request_snapshot(const SyncSnapshot::Request& order) = 0;
    // Called when a replica's socket has an event, before the link handles it.
    virtual void on_event() = 0;
    // Called when a replica has connected or disconnected.
    virtual void on_replicas_changed() = 0;
    // Called when a replica has acknowledged an offset, on the thread that read the ACK
    // (ack_watch.h).
    virtual void on_acknowledged() = 0;
  };
  struct Counts {
    // Numbers of full syncs, and of accepted and refused partial resyncs.
    uint64_t full = 0, partial = 0, partial_refused = 0;
    uint64_t sent_bytes = 0;
    uint64_t spare_batches = 0;
    uint64_t too_slow = 0;  // number of replicas disconnected at a backlog limit
  };

  Replicas(Loop& loop, Host& host, Backlog& backlog, Renames renames = {})
      : loop_(loop), host_(host), backlog_(backlog), renames_(std::move(renames)) {}
  ~Replicas() override;  // REQUIRES: is_empty()

  void set_history(const ReplicationIds& history) { history_ = history; }
  const ReplicationIds& history() const { return history_; }

  // Sets the glob patterns of repl-field-ttl-replicas. They apply only to replicas that connect
  // later.
  void set_field_ttl_patterns(std::vector<std::string> globs) {
    field_ttl_patterns_ = std::move(globs);
  }
  void set_xnack_patterns(std::vector<std::string> globs) { xnack_patterns_ = std::move(globs); }

  // Turns a client connection into a replica link. `request` has the arguments of its PSYNC or
  // SYNC. Takes ownership of the socket, which nobody else may read afterwards.
  void adopt(const ConnectedSocket& socket, const ReplicaPeer& peer,
             const std::vector<std::string>& request);

  // Delivers the snapshot that Host::request_snapshot() asked for. Null means that none can start
  // now, and the request is repeated soon.
  // REQUIRES: the backlog ends where the snapshot was taken, and the next command appended to it
  // selects its database.
  void begin_sync(std::shared_ptr<SyncSnapshot> snapshot);

  void send();  // Writes to all replicas. Call it after the backlog or a snapshot has grown.
  void send_due(int64_t now_us);  // the same, but spares may gather the bytes (send_pace.h)
  bool is_any_gathering() const;
  // These two call ReplicaLink::is_caught_up() and ReplicaLink::try_send(), and return whether the
  // result is true for every replica.
  bool are_caught_up() const;
  bool try_send(int64_t now_us);  // Spares may gather the bytes.
  // Sets the spares among `copies`, which have the reports of this object's links.
  void set_spares(std::span<const LinkedCopy> copies);
  AlarmClock& alarm() { return alarm_; }  // There are no spares unless it is open.
  // Enforces repl-timeout, and disconnects a slow replica if its backlog leaves fewer than
  // `free_disk_least` bytes of disk free. Call it ten times a second.
  void tick(int64_t timeout_ms, uint64_t free_disk_least = 0);
  void close_all(const char* why);  // disconnects all replicas, which will reconnect and sync again
  // Returns whether no link is left. After close_all(), that takes a few event loop iterations.
  bool is_empty() const { return links_.empty(); }

  const std::vector<std::unique_ptr<ReplicaLink>>& links() const { return links_; }
  const Counts& counts() const { return counts_; }

 private:
  // The format and contents of a snapshot. Replicas with equal Forms can share one snapshot.
  struct Form {
    ReplicaPeer::Kind kind;
    std::optional<listpack::Backlen> backlen;
    bool with_keys, with_functions;
    rdb::Losses refused_losses;
    auto operator<=>(const Form&) const = default;
  };
  // Why replicas of one Form were refused. Until `until_ms`, they cost no further snapshot.
  struct Refusal {
    std::string why;
    Backoff pause_ms{1000, 60'000};
    int64_t until_ms = 0;
    uint64_t stream_end = 0;  // Before this offset, the stream has a change that they cannot take.
  };
  // A snapshot that is still being written, and that later replicas can share.
  struct Sync {
    Sync(Form of, std::shared_ptr<SyncSnapshot> begun, Backlog& backlog)
        : form(of), snapshot(std::move(begun)), reader(backlog, backlog.end()) {}
    const Form form;
    const std::shared_ptr<SyncSnapshot> snapshot;
    const Backlog::Reader reader;  // keeps the changes made since the snapshot in the backlog
  };

  static Form form_of(const ReplicaPeer& peer);
  bool go_on(ReplicaLink& link, const std::string& id, uint64_t offset);
  void choose_dialect(ReplicaLink& link, bool by_sync);
  bool is_due(ReplicaLink& link, int64_t now_us);
  void end_sync();
  void drop_useless_sync();
  void give_snapshots();
  void on_event() override { host_.on_event(); }
  void on_sent(uint64_t bytes) override { counts_.sent_bytes += bytes; }
  void on_acknowledged(ReplicaLink&) override { host_.on_acknowledged(); }
  void on_closed(ReplicaLink& link) override;

  Loop& loop_;
  Host& host_;
  Backlog& backlog_;
  const Renames renames_;
  std::vector<std::string> field_ttl_patterns_, xnack_patterns_;
  ReplicationIds history_;
  std::vector<std::unique_ptr<ReplicaLink>> links_;
  std::vector<ReplicaLink*> waiting_;  // replicas that wait for a snapshot
  std::optional<Form> requested_;
  std::optional<Sync> sync_;
  std::map<Form, Refusal> refusals_;
  int64_t second_ms_ = 0;  // time at which the links were last checked for timeouts
  Counts counts_;
  AlarmClock alarm_;
};

}  // namespace cobnut::replication
