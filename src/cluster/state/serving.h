// Decides whether the cluster is down, and until when this master may serve. The bus thread.
//
// A master votes against another one only after a node timeout T of silence. So if most masters
// have answered pings that left at time s, no replica is elected before s + T. The lease ends at s
// + 3T/4.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// The newest time such that most masters have answered a ping that left then or later.
// REQUIRES: this node is a voter.
int64_t confirmed_at_ms(const BusContext& bus);
// Whether most masters have answered this one within the node timeout. True if it has no slots.
bool is_heard_by_most(const BusContext& bus);

class Serving {
 public:
  void start(BusContext& bus);
  void tick(BusContext& bus);
  // After each tick and each change. Sets `bus.is_down`.
  action::Serve judge(BusContext& bus);

 private:
  void renew_lease(BusContext& bus);
  void recover_lease(BusContext& bus, int64_t confirmed_ms);
  void yield_to_replicas(BusContext& bus);
  Bytes reason_to_be_down(const BusContext& bus);

  bool had_lease_ = false;      // it needed one when it was last judged
  int64_t lease_ms_ = 0;        // its end
  int64_t lapsed_ms_ = kNever;  // when this node saw that it had ended
  int64_t resumes_ms_ = kForever;

  int64_t down_until_ms_ = kNever;
  Bytes reason_;  // why the cluster is down

  // When this empty master has first and last told all that it has failed.
  int64_t yielded_ms_ = kNever, yielded_last_ms_ = kNever;
};

}  // namespace cobnut::cluster
