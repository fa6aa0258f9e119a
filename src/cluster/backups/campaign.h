// Runs this node's candidacy in a replica set with backups. The candidate collects the promises of
// copies and witnesses. Then a replica asks for votes, and a deposed master goes on without them.
// Owner: the bus thread.
//
// Only rule.h decides whether the candidate may win. This class decides when to try, so that the
// copies do not get in each other's way.
#pragma once

#include <optional>

#include "cluster/backups/leader.h"
#include "cluster/state/election.h"

namespace cobnut::cluster {

class Campaign {
 public:
  // Begins, continues or ends an attempt. It is called after each tick and each change.
  // `is_ordered` means that CLUSTER FAILOVER wants an election now.
  void advance(BusContext& bus, Election& election, Leader& leader, bool is_ordered);
  void take_reply(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  // Leaves the election to another candidate for a while.
  void back_off(BusContext& bus);

  // Returns true if the votes that this node has asked for count although its master is alive.
  bool is_forced() const { return stage_ == Stage::kVotes && is_forced_; }
  // Returns true if this node has asked for the votes of `epoch` with all the promises that it
  // needs.
  bool wins_by_rule(uint64_t epoch) const {
    return stage_ == Stage::kVotes && epoch == epoch_ && !gives_up_;
  }
  // Returns true if this replica may not lead, and runs only to pass its data on.
  bool is_relay() const { return is_relay_; }
  const NodeIds& waits_for() const { return waits_for_; }

 private:
  // An attempt waits for its turn, stops replication, asks for promises, and then asks for votes.
  enum class Stage : uint8_t { kWaits, kStopsData, kAsks, kVotes };

  bool is_our_turn(BusContext& bus);
  bool is_alone_with_nothing(const BusContext& bus);
  void begin(BusContext& bus);
  void ask(BusContext& bus, const Roster& roster);
  bool has_promises(const BusContext& bus, const Roster& roster, bool is_ordered);
  void finish(BusContext& bus, Election& election, Leader& leader);
  void retry_soon(BusContext& bus, int64_t pause_ms);

  Stage stage_ = Stage::kWaits;
  int64_t began_ms_ = kNever, jitter_ms_ = 0;
  int64_t backoff_until_ms_ = kNever;
  int64_t attempts_ = 0;
  NodeIds waits_for_;

  // -- These fields belong to the current attempt.
  uint64_t epoch_ = 0;
  std::optional<Candidacy> candidacy_;
  int64_t asked_first_ms_ = kNever, asked_ms_ = kNever, retry_ms_ = kForever;
  bool is_outdated_ = false;  // A witness knows a newer roster than this node's.
  // failover-after has passed, so the candidate does without the missing promises.
  bool gives_up_ = false;
  // The master has resigned, or has promised this epoch while it loads its data.
  bool has_deposed_master_ = false;
  bool is_forced_ = false, is_relay_ = false;
};

}  // namespace cobnut::cluster
