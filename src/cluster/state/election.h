// How a replica gets the votes to replace its master, and how a voter votes. The bus thread.
//
// A node votes once in an epoch, and the vote is on disk before it is sent. A winner needs a
// majority (voters.h). So no epoch has two winners.
#pragma once

#include <deque>
#include <set>

#include "cluster/state/context.h"

namespace cobnut::cluster {

void take_vote_request(BusContext& bus, const Node& candidate, LinkId link,
                       const BusMessage& request);

// How long this replica set waits, so that its election does not share an epoch with another
// replica set's.
int64_t replica_set_delay_ms(const BusContext& bus);

// This node as a candidate. It is made anew when the node gets another master.
class Election {
 public:
  // Each tick, and after each change. `is_forced`: CLUSTER FAILOVER wants the votes now.
  void advance(BusContext& bus, bool is_forced);
  void take_vote(BusContext& bus, const Node& voter, uint64_t epoch, bool is_forced);
  // An operator's request does not wait for the pause after earlier attempts.
  void restart(BusContext& bus);

  // -- in place of advance(), for a replica set with backups, whose campaign says when to ask
  void poll_masters(BusContext& bus);
  void ask(BusContext& bus, bool is_forced);  // in the current epoch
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

  int64_t next_poll_ms_ = kNever, poll_pause_ms_ = 0;
  int64_t cut_off_ms_ = kNever;  // when most masters were last out of reach
  Bytes obstacle_;               // the last one that was logged
  int64_t began_ms_ = kNever, jitter_ms_ = 0;
  std::deque<Attempt> attempts_;  // the newest kAttemptsMax
  int64_t retry_ms_ = kNever, early_retry_ms_ = kNever;
  int64_t extra_timeout_ms_ = 0;
};

}  // namespace cobnut::cluster
