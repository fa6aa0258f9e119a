// What a node waits for before its process ends: a second copy of its keys, then the graceful
// failover of a master. The bus thread.
#pragma once

#include "cluster/state/handover.h"

namespace cobnut::cluster {

class Stopping {
 public:
  bool is_waiting() const { return began_ms_ != kNever; }
  void begin(BusContext& bus, Handover& handover);
  void advance(BusContext& bus, Handover& handover);  // at each tick while it waits

 private:
  bool awaits_copy(const BusContext& bus) const;
  void end(BusContext& bus);

  int64_t began_ms_ = kNever;
  int64_t copied_ms_ = kNever;  // when the wait for a second copy ended
  bool has_told_ = false;       // the log says that it waits
};

}  // namespace cobnut::cluster
