// Lets a replica collect the votes to replace its master, and lets a voter vote.
// Owner: the bus thread.
//
// A node votes once in an epoch, and the vote is on disk before it is sent. A winner needs a
// majority (voters.h). So no epoch has two winners.
#pragma once

#include <deque>
#include <set>

#include "base/backoff.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

// Votes for the candidate, or logs why it does not. A node that is no voter does nothing.
void take_vote_request(BusContext& bus, const Node& candidate, LinkId link,
                       const BusMessage& request);

// Returns how long a candidate of this replica set waits. When several masters fail together, their
// elections then use different epochs.
int64_t replica_set_delay_ms(const BusContext& bus);

// Holds this node's attempts to get votes. It is reset when the node gets another master.
class Election {
 public:
  // Asks for votes when the time has come. BusState calls it after each tick and each change.
  // `is_forced` means that CLUSTER FAILOVER wants the votes now.
  void advance(BusContext& bus, bool is_forced);
  // Counts a vote, and makes this node the master if that completes a majority in time.
  void take_vote(BusContext& bus, const Node& voter, uint64_t epoch, bool is_forced);
  // Forgets earlier attempts, so that an operator's request need not wait for the pause after them.
  void restart(BusContext& bus);

  // -- With backups, a Campaign says when to ask, and these three replace advance().
  // Pings the voters that have not reported this node's suspected master yet.
  void poll_masters(BusContext& bus);
  // Asks all voters for their votes in the current epoch.
  void ask(BusContext& bus, bool is_forced);
  void drop_attempts() { attempts_.clear(); }

 private:
  // An attempt stays open while the next ones begin. Its votes may only be slow, and a Redis master
  // does not vote again for two node timeouts.
  struct Attempt {
    uint64_t epoch;
    int64_t asked_ms;
    bool is_forced;
    std::set<NodeId> voters;
  };

  bool may_run(BusContext& bus);
  bool is_our_turn(BusContext& bus);

  int64_t next_poll_ms_ = kNever;
  Backoff poll_pause_ms_{10, 100};
  int64_t cut_off_ms_ = kNever;  // Most masters were last out of reach at this time.
  Bytes obstacle_;               // This is the reason not to run that was last logged.
  int64_t began_ms_ = kNever, jitter_ms_ = 0;
  std::deque<Attempt> attempts_;  // Holds the newest attempts, at most kAttemptsMax.
  // The next attempt begins at `retry_ms_`, or at `early_retry_ms_` if a newer epoch has begun.
  int64_t retry_ms_ = kNever, early_retry_ms_ = kNever;
  // Votes may take this much longer. It grows each time a majority comes too late.
  int64_t extra_timeout_ms_ = 0;
};

}  // namespace cobnut::cluster
