// The interface through which replication reports its progress to the cluster code, and asks what
// it may do. cluster/runtime/local_copy.h implements it, so replication needs no knowledge of
// elections or of which replicas are backups (synchronous replicas).
//
// The "gate" is the cluster's current permission for this node to replicate. It is closed during an
// election, and each new gate has a higher number (cluster/backups/gate.h).
//
// Every function is called by the replication thread, or by a thread that works in its place and
// holds no shard (master/inline_sender.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut::replication {

// The fields that a replica in a cluster appends to REPLCONF ACK: "NODE id [KEPT offset] [TOKEN
// word]". Other servers ignore them.
struct CopyReport {
  std::string node;   // the replica's cluster node id, or empty if it has sent none
  int64_t kept = -1;  // offset up to which the replica counts as a backup, or -1 if it is no backup
  // A string that the replica asks its master to write into the replication stream. When it comes
  // back, the replica knows that it has caught up. Empty if there is no such request.
  std::string token;
  bool operator==(const CopyReport&) const = default;
};

// The progress of one connected replica, as its master sees it.
struct LinkedCopy {
  const CopyReport* report;
  // The change feed positions up to which the replica has applied the changes, and up to which it
  // counts as a backup. -1 means unknown.
  int64_t applied, kept;
  uint64_t behind_bytes;
  int64_t heard_ms;  // monotonic time when the replica last sent something
  // Monotonic time when the replica last showed progress as a backup. It has kept more, or has said
  // that it receives or applies a large change.
  int64_t worked_ms;
  // Replies do not wait for this replica while the others keep up (master/send_pace.h).
  bool is_spare;
};

class BackupHooks {
 public:
  virtual ~BackupHooks() = default;

  // Returns whether the gate controls replication, as it does in a replica set with backups. If it
  // does not, ten updates a second are enough.
  virtual bool is_ruled() const = 0;
  // Begins an update, which reports this node's offset to the cluster code. Returns the number of
  // the current gate, which the caller passes to end_update().
  virtual uint64_t begin_update() = 0;
  // Ends the update. `offset` is this node's replication offset, or nullopt if its data have no
  // replication id. `is_idle` says that no change is being applied or loaded.
  virtual void end_update(uint64_t gate, std::optional<int64_t> offset, bool is_idle) = 0;

  // -- Called on a replica
  virtual bool may_follow() const = 0;
  // Reports that the stream from the master starts again, which makes earlier offsets invalid.
  virtual void begin_stream() = 0;
  // Reports that the stream is applied up to `offset`.
  // REQUIRES: no further change is being applied.
  virtual void applied(int64_t offset) = 0;
  virtual CopyReport report() = 0;

  // -- Called on a master
  // Counts the acknowledgements, and renews `is_spare` of each copy.
  virtual void take_reports(std::span<LinkedCopy> copies) = 0;
};

}  // namespace cobnut::replication
