// Decides whether the cluster is down, and until when this master may serve. Owner: the bus thread.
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
  // Makes a master of a cluster that has just started wait for news of its slots.
  void start(BusContext& bus);
  // Renews the lease, and lets a master without keys yield to its replicas.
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

  bool had_lease_ = false;  // This node needed a lease when it was last judged.
  int64_t lease_ms_ = 0;    // The lease ends at this time.
  // This node saw at this time that its lease had ended. It is kNever while the lease holds.
  int64_t lapsed_ms_ = kNever;
  int64_t resumes_ms_ = kForever;  // After a lapse, commands resume at this time.
  // This is the term at the last judgement. In a failover group, each term begins with a new lease.
  uint64_t term_ = 0;
  // A new master gets its first lease without waiting for answers to its pings, because it cannot
  // have been replaced yet. That lease ends at this time.
  int64_t first_lease_ms_ = 0;

  // After a start or a time in a minority, this master stays down until this time.
  int64_t down_until_ms_ = kNever;
  Bytes reason_;  // Says why the cluster is down, or is empty.

  // This master has started empty, and first and last told all nodes at these times that it has
  // failed.
  int64_t yielded_ms_ = kNever, yielded_last_ms_ = kNever;
};

}  // namespace cobnut::cluster
