// Holds this node's state as a copy of its replica set's data, and as a witness for all replica
// sets. It is a part of BusContext, and the bus thread owns it.
#pragma once

#include <deque>
#include <map>

#include "cluster/backups/backup_message.h"
#include "cluster/backups/gate.h"
#include "cluster/state/node.h"

namespace cobnut::cluster {

struct CopyState {
  // -- nodes.conf keeps these four while `is_ruled` is true.
  bool is_ruled = false;  // The replica set has backups, so the rules of README.md apply to it.
  NodeId replica_set;     // The trust is about the data of this replica set.
  Promise promise;
  // The next start may trust the data this far, if the process crashes now.
  Trust trust_after_crash = Trust::kNone;

  Trust trust = Trust::kNone;  // The data in memory can be trusted this far.
  // This is the newest roster of this replica set, or nullptr.
  std::shared_ptr<const Roster> roster;

  // -- A master uses these fields.
  // This process writes its rosters in this epoch. It is 0 if it has written none.
  uint64_t term = 0;
  // This master won its term with all needed promises, so its data have every acknowledged write.
  bool has_won_term = false;
  bool has_settled = false;  // A roster of this term has been settled (see Leader::is_settled).
  // This master has served nothing since this time, and must be elected again.
  int64_t deposed_ms = kNever;
  int64_t unheard_ms = kNever;  // Since its start, it last lacked a majority at this time.
  // This master is deposed, and a witness knows a later master of its replica set.
  bool is_outdated = false;
  // This master is deposed, and leaves the election to the others (failover/giving_way.h).
  bool has_resigned = false;
  // This master may soon give way because its replicas cannot reach it. So it drops none of them.
  bool keeps_roster = false;
  NodeId resigned_master;  // This is the master before this one, if that has resigned.
  // This master was elected at this time only to pass its data on. It serves no client.
  int64_t relays_since_ms = kNever;
  int64_t relay_ordered_ms = kNever;  // As such a relay, it last ordered a handover at this time.
  bool is_deposed() const { return deposed_ms != kNever; }
  bool is_relay() const { return relays_since_ms != kNever; }

  // -- A replica uses this field.
  int64_t asked_out_ms = kNever;  // This replica last asked at this time to leave its replica set.

  struct Status {
    BackupMessage message;
    int64_t heard_ms;
  };
  std::map<NodeId, Status>
      statuses;  // Holds the last status of each other node in the replica set.

  Gate gate;  // This is the last gate that replication was given.
  // This node's promises hold in replication from the gate with this number on.
  uint64_t needed_gate = 0;
  // Holds the messages of this node to itself, each with the number of the gate after which it may
  // be read. So the node hears of its own promises no sooner than others would.
  std::deque<std::pair<uint64_t, BackupMessage>> own_messages;
  int64_t fast_ticks_since_ms = kNever;  // Ticks come more often for a while after this time.
};

// Holds what this node knows as a witness of one replica set.
struct WitnessedReplicaSet {
  Witness witness;
  bool has_backups = false;  // The newest roster that the witness knows has backups.
  NodeId allowed;  // This candidate has the witness's promise. A restart forgets who it was.
};

}  // namespace cobnut::cluster
