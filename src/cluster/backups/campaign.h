// This node as a candidate in a replica set with backups. It collects the promises of copies and
// witnesses. Then a replica asks for votes, and a deposed master goes on without them. The bus
// thread.
//
// Only rule.h decides whether it may win. All that is decided here is when to try, so that the
// copies of a replica set do not get in each other's way.
#pragma once

#include <optional>

#include "cluster/backups/leader.h"
#include "cluster/state/election.h"

namespace cobnut::cluster {

class Campaign {
 public:
  // In each step. `is_ordered`: CLUSTER FAILOVER wants an election now.
  void advance(BusContext& bus, Election& election, Leader& leader, bool is_ordered);
  void take_reply(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  void back_off(BusContext& bus);  // it leaves the election to another candidate for a while

  // Whether the votes that it has asked for are to count although the master lives.
  bool is_forced() const { return stage_ == Stage::kVotes && is_forced_; }
  bool wins_by_rule(uint64_t epoch) const {
    return stage_ == Stage::kVotes && epoch == epoch_ && !gives_up_;
  }
  const NodeIds& waits_for() const { return waits_for_; }

 private:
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

  // -- the current attempt
  uint64_t epoch_ = 0;
  std::optional<Candidacy> candidacy_;
  int64_t asked_first_ms_ = kNever, asked_ms_ = kNever, retry_ms_ = kForever;
  bool is_outdated_ = false;         // a witness knows a newer roster
  bool gives_up_ = false;            // failover-after has passed, so it does without promises
  bool has_deposed_master_ = false;  // The master has promised this epoch while it loads its data.
  bool is_forced_ = false;
};

}  // namespace cobnut::cluster
