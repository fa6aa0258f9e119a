// All replicas of this server, and what they get from it: the rest of the backlog if that is enough
// (a partial sync), or else a snapshot and everything after it (a full sync).
//
// Only one snapshot is written at a time. A replica that comes meanwhile joins it, if it needs the
// same form. Others wait for the next one.
//
// Owner: the replication thread. That thread makes the bytes of the backlog, and knows the shards.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "io/loop.h"
#include "persist/snapshot/sync_snapshot.h"
#include "replication/master/backlog.h"
#include "replication/master/renames.h"
#include "replication/master/replica_link.h"
#include "replication/master/replica_peer.h"

namespace cobnut::replication {

// Which bytes a replica has: those of a history with this id, up to its offset. Ids have 40 hex
// digits. When a server gets a new role, a new history begins where the old one ended. It keeps the
// old id as the second one, so that the replicas of before can go on.
struct ReplicationIds {
  std::string id;
  std::string second_id;    // empty: none
  uint64_t second_end = 0;  // the offset up to which the second one is the same

  // Whether somebody with the bytes of `other` up to this offset has the beginning of this one.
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
    // Somebody waits for a snapshot in this form. Each call is answered once, by begin_sync(). The
    // request has no trailing_fields and no on_change yet.
    virtual void request_snapshot(const SyncSnapshot::Request& order) = 0;
    // A replica's socket has something to read. Nothing has changed for it yet.
    virtual void on_event() = 0;
    // A replica has come or has gone.
    virtual void on_replicas_changed() = 0;
    // A replica has told its offset. The thread that has read it calls this (ack_watch.h).
    virtual void on_acknowledged() = 0;
  };
  struct Counts {
    uint64_t full = 0, partial = 0, partial_refused = 0;  // syncs
    uint64_t sent_bytes = 0;
    uint64_t too_slow = 0;  // replicas that were closed at a limit of the backlog
  };

  Replicas(Loop& loop, Host& host, Backlog& backlog, Renames renames = {})
      : loop_(loop), host_(host), backlog_(backlog), renames_(std::move(renames)) {}
  ~Replicas() override;  // REQUIRES: is_empty()
  Replicas(const Replicas&) = delete;
  Replicas& operator=(const Replicas&) = delete;

  void set_history(const ReplicationIds& history) { history_ = history; }
  const ReplicationIds& history() const { return history_; }

  // repl-field-ttl-replicas, for the replicas that come from now on.
  void set_field_ttl_patterns(std::vector<std::string> globs) {
    field_ttl_patterns_ = std::move(globs);
  }
  void set_xnack_patterns(std::vector<std::string> globs) { xnack_patterns_ = std::move(globs); }

  // A client's connection becomes that of a replica. `request`: the arguments of its PSYNC or SYNC.
  // It takes the descriptor, from which nobody else may read.
  void adopt(const ConnectedSocket& socket, const ReplicaPeer& peer,
             const std::vector<std::string>& request);

  // The answer to request_snapshot(). nullptr: none can begin now, and it asks again soon.
  // REQUIRES: the backlog ends at the position of the snapshot, and the next command in it selects
  // its database.
  void begin_sync(std::shared_ptr<SyncSnapshot> snapshot);

  void send();  // the backlog or a snapshot has grown
  // Their namesakes in ReplicaLink, for all replicas.
  bool are_caught_up() const;
  bool try_send();
  // Ten times a second: repl-timeout, and the room that the disk has to keep for others.
  void tick(int64_t timeout_ms, uint64_t free_disk_least = 0);
  void close_all(const char* why);  // they come back, and ask anew
  // After close_all(), it takes some turns of the loop until this is true.
  bool is_empty() const { return links_.empty(); }

  const std::vector<std::unique_ptr<ReplicaLink>>& links() const { return links_; }
  const Counts& counts() const { return counts_; }

 private:
  // What a snapshot depends on.
  struct Form {
    ReplicaPeer::Kind kind;
    bool with_keys, with_functions;
    bool operator==(const Form&) const = default;
  };
  // A snapshot that is being written, for those who come later.
  struct Sync {
    Sync(Form of, std::shared_ptr<SyncSnapshot> begun, Backlog& backlog)
        : form(of), snapshot(std::move(begun)), reader(backlog, backlog.end()) {}
    const Form form;
    const std::shared_ptr<SyncSnapshot> snapshot;
    const Backlog::Reader reader;  // keeps the bytes since then
  };

  static Form form_of(const ReplicaPeer& peer);
  bool go_on(ReplicaLink& link, const std::string& id, uint64_t offset);
  void choose_dialect(ReplicaLink& link, bool by_sync);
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
  std::vector<ReplicaLink*> waiting_;  // for a snapshot
  std::optional<Form> requested_;
  std::optional<Sync> sync_;
  int64_t second_ms_ = 0;  // when the links were looked at last
  Counts counts_;
};

}  // namespace cobnut::replication
