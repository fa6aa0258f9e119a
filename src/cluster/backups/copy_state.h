// Holds this node's state for synchronous replication. CopyState is about the node's own replica
// set. WitnessedReplicaSet is about a set whose ties the node breaks. Owner: the bus thread.
#pragma once

#include <deque>
#include <map>

#include "cluster/backups/backup_message.h"
#include "cluster/backups/gate.h"
#include "cluster/state/node.h"

namespace cobnut::cluster {

struct CopyState {
  // -- The next four fields are saved in nodes.conf while synchronous replicas are in use.
  bool is_ruled = false;  // The replica set uses synchronous replicas (see README.md).
  NodeId replica_set;     // This node's data belong to the replica set with this id.
  Promise promise;
  // Says whether the acknowledged writes would survive if the process crashed now.
  Trust trust_after_crash = Trust::kNone;

  Trust trust = Trust::kNone;  // Says whether the data in memory have all acknowledged writes.
  // The newest record of this replica set's master and in-sync set, or nullptr.
  std::shared_ptr<const Roster> roster;

  // -- A master uses these fields.
  // This is the epoch in which this process became a master with synchronous replicas. It is 0 on a
  // replica, and on a restarted master until its re-election.
  uint64_t term = 0;
  // This master won with a full election quorum, so its data have every acknowledged write.
  bool has_won_term = false;
  bool has_settled = false;  // A quorum has stored an in-sync set that this master has written.
  // At this time the master was deposed: it stopped serving, and must be elected again.
  int64_t deposed_ms = kNever;
  // The last time when this restarted master could not reach most voters. It may stay out of
  // elections for one node timeout after this time (see doubts_own_log()).
  int64_t unheard_ms = kNever;
  // This master seeks re-election, but a witness node has seen a newer in-sync set than the master.
  bool is_outdated = false;
  // This master has stopped serving, and leaves the election to others (failover/giving_way.h).
  bool has_resigned = false;
  // This master may soon step down because of a bad link. Until then it keeps lagging replicas in
  // the in-sync set, because only a replica in that set can succeed it.
  bool keeps_roster = false;
  NodeId resigned_master;  // This is the previous master, if it has resigned.
  // When this node was elected despite cluster-replica-no-failover, because it had the newest data.
  // Such a master is a "relay". It serves no client, and only passes the data on to a successor.
  int64_t relays_since_ms = kNever;
  int64_t relay_ordered_ms = kNever;  // When the relay last asked a successor to take over.
  bool is_deposed() const { return deposed_ms != kNever; }
  bool is_relay() const { return relays_since_ms != kNever; }

  // -- A replica uses this field.
  int64_t asked_out_ms = kNever;  // Says when this replica last asked to leave its replica set.

  struct Status {
    BackupMessage message;
    int64_t heard_ms;
  };
  std::map<NodeId, Status>
      statuses;  // Holds the last status of each other node in the replica set.

  Gate gate;  // The bus's latest orders on which writes replication may apply and acknowledge.
  // An election compares the nodes' data, so the data must stop changing first. The election
  // therefore waits until replication has applied the Gate with this number, and has stopped.
  uint64_t needed_gate = 0;
  // Messages from this node to itself. Each waits until replication has applied the Gate with the
  // paired number. By then nodes.conf is saved, because the bus saves it before sending a Gate.
  std::deque<std::pair<uint64_t, BackupMessage>> own_messages;
  int64_t fast_ticks_since_ms = kNever;  // The bus timer runs faster for a while after this time.
};

// Holds what this node stores as a tie-breaker (witness) in the elections of one replica set.
struct WitnessedReplicaSet {
  Witness witness;
  bool has_backups = false;  // The replica set has synchronous replicas, as last reported.
  NodeId allowed;  // The candidate that this witness has last accepted. Not saved in nodes.conf.
};

}  // namespace cobnut::cluster
