// Acts for this node while it is a master with backups. It writes the rosters of its replica set,
// and tells the witnesses about them. Owner: the bus thread.
//
// It writes one roster at a time. The next one waits until replication reports the position of the
// last one.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class Leader {
 public:
  // Writes the first roster of an epoch that this node has won with all needed promises.
  void begin_term(BusContext& bus, uint64_t epoch);
  // Writes a first roster without an election. Either the replica set has had no backups so far, or
  // the writes that its other copies have are given up.
  void begin_anew(BusContext& bus);
  // Ends the term, because this node has become a replica.
  void end(BusContext& bus);

  // Changes the roster, or deposes this master, if that is due. A master calls it after each tick
  // and each change.
  void advance(BusContext& bus);
  // Takes a witness's reply to the news of a roster.
  void take_stored(BusContext& bus, const NodeId& witness, const BackupMessage& message);
  // Returns true if no change is under way, and a write quorum of the copies and a majority of any
  // witnesses have the newest roster.
  bool is_settled(const BusContext& bus) const;
  // Returns true if the replica has asked to leave, and the settled roster does without it.
  bool lets_go(const BusContext& bus, const NodeId& replica) const;

 private:
  void write(BusContext& bus, Roster roster, bool is_first);
  void tell_witnesses(BusContext& bus);
  Bytes reason_to_be_elected(BusContext& bus);
  void change_roster(BusContext& bus);
  CopyList wanted_list(const BusContext& bus) const;
  bool is_late(const BusContext& bus, const NodeId& copy) const;

  // It has no value until the newest roster is in the replication stream.
  std::optional<RosterRound> round_;
  NodeIds refused_by_;  // These witnesses have promised a later epoch.
  int64_t began_ms_ = kNever, told_ms_ = kNever;
  // Since this time, a replica has shown a promise of a later epoch than this master's.
  int64_t ignored_ms_ = kNever;
};

}  // namespace cobnut::cluster
