// This node as a copy of its replica set's data, and as a witness for all replica sets. It is a
// part of BusContext, and the bus thread owns it.
#pragma once

#include <deque>
#include <map>

#include "cluster/backups/backup_message.h"
#include "cluster/backups/gate.h"
#include "cluster/state/node.h"

namespace cobnut::cluster {

struct CopyState {
  // -- nodes.conf has these while the replica set is ruled
  bool is_ruled = false;  // the replica set has backups, so the rule holds for it
  NodeId replica_set;     // whose data the trust is about
  Promise promise;
  Trust trust_after_crash = Trust::kNone;

  Trust trust = Trust::kNone;
  std::shared_ptr<const Roster> roster;  // the newest of this replica set; nullptr: there is none

  // -- a master
  uint64_t term = 0;            // the epoch of the rosters that this process writes; 0: none
  bool has_won_term = false;    // by the rule, so its data have every acknowledged write
  bool has_settled = false;     // A roster of this term has been settled.
  int64_t deposed_ms = kNever;  // since then it serves nothing, until it is elected again
  bool is_outdated = false;     // and a witness knows a later master of its replica set
  bool is_deposed() const { return deposed_ms != kNever; }

  // -- a replica
  int64_t asked_out_ms = kNever;  // when it last wanted to leave its replica set

  struct Status {
    BackupMessage message;
    int64_t heard_ms;
  };
  std::map<NodeId, Status> statuses;  // from the other nodes in the replica set

  Gate gate;                 // the last one that replication was given
  uint64_t needed_gate = 0;  // what this node has promised holds from this gate on
  // Messages of this node to itself, each with the gate after which it may be read. So it hears of
  // its own promises no sooner than others would.
  std::deque<std::pair<uint64_t, BackupMessage>> own_messages;
  int64_t fast_ticks_since_ms = kNever;  // ticks come often for a while after this time
};

struct WitnessedReplicaSet {
  Witness witness;
  bool has_backups = false;  // by the roster that it knows
  NodeId allowed;            // the candidate that has its promise; it is lost in a restart
};

}  // namespace cobnut::cluster
