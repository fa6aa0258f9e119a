// Runs this node's candidacy in a replica set with synchronous replicas. As in Paxos, the candidate
// asks the other nodes to promise that they will ignore earlier masters. It asks both data nodes
// (copies) and tie-breakers (witnesses). With enough promises, a replica goes on to ask for votes.
// A master that seeks re-election needs no votes. Owner: the bus thread.
//
// The rules in rule.h decide whether the candidate may win. This class only decides when to try, so
// that candidates do not compete. A campaign lasts as long as an election is needed. It consists of
// attempts, each of which has an epoch of its own and passes through these stages:
//
//   kWaits
//      | begin_attempt(): it is this node's turn
//      v
//   kStopsData
//      | begin_asking(): replication has stopped
//      v
//   kAsks ------ lead_again(): a master has the promises ------> kWaits
//      | ask_for_votes(): a replica has the promises
//      v
//   kVotes
//
// abandon_attempt() leads from any later stage back to kWaits. That happens when no election is
// needed any more, when this node has promised a later epoch, or at the attempt's deadline. Once
// the failover-after timeout has passed, a candidate stops waiting for missing promises. When the
// node's role changes, as it does when a replica wins, Backups replaces the whole Campaign.
#pragma once

#include <optional>

#include "cluster/backups/leader.h"
#include "cluster/state/election.h"

namespace cobnut::cluster {

class Campaign {
 public:
  enum class Stage : uint8_t {
    kWaits,      // No attempt is under way.
    kStopsData,  // This node has promised its new epoch, and waits for replication to stop.
    kAsks,       // It asks the other nodes to promise that epoch.
    kVotes,      // It has asked for votes, which Election counts.
  };

  // Begins, continues or ends an election attempt. It runs after each tick, and after each change
  // of the cluster state. `is_ordered` means that CLUSTER FAILOVER wants an election now.
  void advance(BusContext& bus, Election& election, Leader& leader, bool is_ordered);
  void take_reply(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  // Leaves the election to another candidate for a while.
  void back_off(BusContext& bus);

  Stage stage() const { return stage_; }
  // Returns true if this node's vote request is forced: voters grant it even if the master is up.
  bool is_forced() const { return attempt_ && attempt_->is_forced; }
  // Returns true if this node has asked for votes in `epoch` with a full election quorum, so that a
  // win loses no acknowledged write.
  bool wins_by_rule(uint64_t epoch) const {
    return stage_ == Stage::kVotes && epoch == epoch_ && !attempt_->gives_up;
  }
  // Returns true if this replica has the no-failover setting, but runs for election because it has
  // the newest data. After winning, it hands the data and the master role to another node.
  bool is_relay() const { return attempt_ && attempt_->is_relay; }
  // Returns the nodes that hold up this node's election, by not answering or by having newer data.
  const NodeIds& waits_for() const { return waits_for_; }

 private:
  struct Attempt {
    int64_t began_ms = kNever, asked_ms = kNever, deadline_ms = kForever;
    std::optional<Candidacy> candidacy;  // Collects the nodes' answers, once they are asked.
    bool is_outdated = false;            // A tie-breaker knows a newer in-sync set than ours.
    // The failover-after timeout has passed, so the candidate skips the quorum and may lose writes.
    bool gives_up = false;
    // The old master has reported that it no longer serves, for example because it has resigned.
    bool has_deposed_master = false;
    bool is_forced = false, is_relay = false;
  };
  struct Turn {
    int64_t due_ms = kForever;  // This node may run for election then. kForever means "not yet".
    NodeIds waits_for;          // These nodes have data that this node lacks.
  };

  // -- the work within a stage
  void begin_campaign(BusContext& bus);
  void end_campaign(const BusContext& bus);
  void await_turn(BusContext& bus, Leader& leader, bool is_ordered);
  void collect_promises(BusContext& bus, Election& election, Leader& leader, bool is_ordered);
  void ask_for_promises(BusContext& bus, const Roster& roster);
  void finish(BusContext& bus, Election& election, Leader& leader);
  void retry_soon(BusContext& bus, int64_t pause_ms);

  // -- the transitions
  void begin_attempt(BusContext& bus, bool is_ordered);
  void begin_asking(const BusContext& bus);
  void ask_for_votes(BusContext& bus, Election& election);
  void lead_again(BusContext& bus, Leader& leader);
  void abandon_attempt(Election& election);
  void become(Stage next);

  // -- helpers that change no state
  bool is_out_of_patience(const BusContext& bus, bool is_ordered) const;
  Turn next_turn(const BusContext& bus) const;
  NodeIds missing_promises(const BusContext& bus, const Roster& roster, bool is_ordered) const;
  void check_invariants() const;

  Stage stage_ = Stage::kWaits;
  std::optional<Attempt> attempt_;  // Holds the running election attempt, or nothing in kWaits.
  uint64_t epoch_ = 0;              // This is the epoch of the latest election attempt.
  int64_t backoff_until_ms_ = kNever;

  // -- These fields last over all attempts. `began_ms_` is kNever while no election is needed.
  int64_t began_ms_ = kNever, jitter_ms_ = 0;
  int64_t attempts_ = 0;
  NodeIds waits_for_;
};

}  // namespace cobnut::cluster
