// Decides when this master gives slots away, and to whom: because it has the most, because it
// leaves, or because its replica set cannot get its backups. The bus thread.
//
// Each master works out the same next migration from its table, and only the giver acts. A node
// shows in its header that it takes part in a migration, and then no other migration begins.
#pragma once

#include <vector>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// The masters that may get slots of this one.
std::vector<const Node*> takers_of_slots(const BusContext& bus);

class Balance {
 public:
  void tick(BusContext& bus);
  // Slots move to or from this node, for whatever reason.
  bool is_moving(const BusContext& bus) const;

 private:
  const Node* emptying_master(const BusContext& bus);
  void review_migration(BusContext& bus);

  int64_t began_ms_ = kNever;  // when this rule began a migration; kNever: it is over
  uint16_t slots_before_ = 0;
  int64_t pause_ms_ = 0, resumes_ms_ = kNever;  // after migrations that have failed
  int64_t whole_ms_ = kNever;                   // when no replica set last had to be dissolved
  bool waits_for_failing_node_ = false;
};

}  // namespace cobnut::cluster
