// This node as a master with backups: it writes the rosters of its replica set, and tells the
// witnesses. The bus thread.
//
// It writes one roster at a time. The next one waits until replication reports the position of the
// last one.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class Leader {
 public:
  // The first roster of an epoch that this node has won by the rule.
  void begin_term(BusContext& bus, uint64_t epoch);
  // The first roster without an election: the replica set has had no backups, or what its copies
  // have is given up.
  void begin_anew(BusContext& bus);
  void end(BusContext& bus);  // this node is a replica now

  void advance(BusContext& bus);  // in each step of a master
  void take_stored(BusContext& bus, const NodeId& witness, const BackupMessage& message);
  bool is_settled(const BusContext& bus) const;
  // Whether this replica has asked to go, and the roster in force does without it.
  bool lets_go(const BusContext& bus, const NodeId& replica) const;

 private:
  void write(BusContext& bus, Roster roster, bool is_first);
  void tell_witnesses(BusContext& bus);
  Bytes reason_to_be_elected(BusContext& bus);
  void change_roster(BusContext& bus);
  CopyList wanted_list(const BusContext& bus) const;
  bool is_late(const BusContext& bus, const NodeId& copy) const;

  std::optional<RosterRound> round_;  // nothing: the newest roster is not in the stream yet
  NodeIds refused_by_;                // witnesses that have promised a later epoch
  int64_t began_ms_ = kNever, told_ms_ = kNever;
  int64_t ignored_ms_ = kNever;  // since then a replica has a later promise than this master
};

}  // namespace cobnut::cluster
