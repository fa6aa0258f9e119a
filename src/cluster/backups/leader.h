// Acts for this node while it is a master with synchronous replicas. It writes the rosters (records
// of the in-sync set), and tells the tie-breaking witnesses about them. Owner: the bus thread.
//
// It writes one roster at a time. The next one waits until replication reports the position of the
// last one.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class Leader {
 public:
  // Writes the first roster of `epoch`, after this node has won that epoch's election.
  void begin_term(BusContext& bus, uint64_t epoch);
  // Starts a new epoch as the master without an election, for example when synchronous replicas are
  // first turned on. Any writes that only other nodes have are lost.
  void begin_anew(BusContext& bus);
  // Clears the state of a master. Call it when this node has become a replica.
  void end(BusContext& bus);

  // Adds and drops in-sync replicas as needed, and stops serving if this master needs re-election.
  // Call it on a master after each timer tick and each state change.
  void advance(BusContext& bus);
  // Handles a witness's reply, which says whether the witness has stored this master's roster.
  void take_stored(BusContext& bus, const NodeId& witness, const BackupMessage& message);
  // Returns true if the in-sync set is committed: no change is under way, and a write quorum has
  // stored the newest roster. If there are witnesses, a majority of them must have stored it too.
  bool is_settled(const BusContext& bus) const;
  // Returns true if the replica has asked to leave, and its removal from the set is committed.
  bool lets_go(const BusContext& bus, const NodeId& replica) const;

 private:
  void write(BusContext& bus, Roster roster, bool is_first);
  void tell_witnesses(BusContext& bus);
  Bytes reason_to_be_elected(BusContext& bus);
  void change_roster(BusContext& bus);
  CopyList wanted_list(const BusContext& bus) const;
  bool is_late(const BusContext& bus, const NodeId& copy) const;

  // Tracks which nodes have stored the newest roster. round_ is empty until that roster is in the
  // replication stream.
  std::optional<RosterRound> round_;
  NodeIds refused_by_;  // These witnesses have accepted a candidate of a later epoch.
  int64_t began_ms_ = kNever, told_ms_ = kNever;
  // The time when this master noticed that a replica ignores it, having promised a later epoch.
  int64_t ignored_ms_ = kNever;
};

}  // namespace cobnut::cluster
