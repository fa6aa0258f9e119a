// Decides whether the cluster is down, and until when this master may serve. The bus thread.
//
// A node votes against a master only after a node timeout T of silence. So if most voters have
// answered pings that left at time s, no replica is elected before s + T. The lease ends at
// s + 3T/4.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns true if this node is a master that the others could replace without its vote.
bool needs_lease(const BusContext& bus);

class Serving {
 public:
  void start(BusContext& bus);
  void tick(BusContext& bus);
  // BusState calls one of these two after each tick and each change. They set `bus.is_down`, and
  // return until when this node may serve commands.
  action::Serve judge_cluster_node(BusContext& bus);
  action::Serve judge_member(BusContext& bus);

 private:
  action::Serve judge(BusContext& bus, bool is_down);
  void bound_lease(const BusContext& bus);
  void renew_lease(BusContext& bus);
  void recover_lease(BusContext& bus, int64_t confirmed_ms);
  void yield_to_replicas(BusContext& bus);
  Bytes reason_to_be_down(const BusContext& bus);

  bool had_lease_ = false;      // it needed one when it was last judged
  int64_t lease_ms_ = 0;        // its end
  int64_t lapsed_ms_ = kNever;  // when this node saw that it had ended
  int64_t resumes_ms_ = kForever;
  uint64_t term_ = 0;           // In a failover group, each term begins with a new lease.
  int64_t first_lease_ms_ = 0;  // the end of that lease, which rests on no answer

  int64_t down_until_ms_ = kNever;
  Bytes reason_;  // why the cluster is down

  // When this empty master has first and last told all that it has failed.
  int64_t yielded_ms_ = kNever, yielded_last_ms_ = kNever;
};

}  // namespace cobnut::cluster
