// Decides when this master gives slots away, and to whom. It does so if it has the most slots, if
// it leaves, or if its replica set cannot get its backups. Owner: the bus thread.
//
// Each master works out the same next migration from its table, and only the giver acts. A node
// shows in its header that it takes part in a migration, and then no other migration begins.
#pragma once

#include <vector>

#include "base/backoff.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns the masters that may get slots from this one.
std::vector<const Node*> takers_of_slots(const BusContext& bus);

class Balance {
 public:
  void tick(BusContext& bus);
  // Returns true if slots move to or from this node, for whatever reason.
  bool is_moving(const BusContext& bus) const;

 private:
  const Node* emptying_master(const BusContext& bus);
  void review_migration(BusContext& bus);

  // This class began a migration at this time. It is kNever once that has ended.
  int64_t began_ms_ = kNever;
  uint16_t slots_before_ = 0;
  // After a migration has failed, the next one waits for `pause_ms_`, until `resumes_ms_`.
  Backoff pause_ms_{1000, 30'000};
  int64_t resumes_ms_ = kNever;
  int64_t whole_ms_ = kNever;  // This is the last time at which no replica set had to be dissolved.
  bool waits_for_failing_node_ = false;
};

}  // namespace cobnut::cluster
