// What a node waits for before its process ends: a second copy of its keys, then the graceful
// failover of a master, then the release of a backup. The bus thread.
#pragma once

#include "cluster/state/handover.h"

namespace cobnut::cluster {

class Stopping {
 public:
  bool is_waiting() const { return began_ms_ != kNever; }
  void begin(BusContext& bus, Handover& handover, const input::Stop& stop);
  void advance(BusContext& bus, Handover& handover);  // at each tick while it waits
  void take_handover_request() { master_goes_too_ = true; }

 private:
  bool awaits_copy(const BusContext& bus) const;
  bool awaits_release(BusContext& bus) const;
  bool awaits_link(const BusContext& bus) const;
  void end(BusContext& bus);

  int64_t began_ms_ = kNever;
  int64_t copied_ms_ = kNever;  // when the wait for a second copy ended
  int64_t handed_ms_ = kNever;  // when the wait for a successor ended
  bool has_told_ = false;       // the log says that it waits
  bool was_master_ = false;
  bool master_goes_too_ = false;
};

}  // namespace cobnut::cluster
