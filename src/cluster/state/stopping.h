// Delays the end of the process until it is safe. The node waits first for a second copy of its
// keys. A master then waits for a successor, and a backup until its master does without it.
// Owner: the bus thread.
#pragma once

#include "cluster/state/handover.h"

namespace cobnut::cluster {

class Stopping {
 public:
  bool is_waiting() const { return began_ms_ != kNever; }
  void begin(BusContext& bus, Handover& handover, const input::Stop& stop);
  // Takes the next step, and sets Actions::may_stop at the end. It is called at each tick while the
  // node waits.
  void advance(BusContext& bus, Handover& handover);
  // Notes that this node's master has asked for a successor, and so stops or leaves too.
  void take_handover_request() { master_goes_too_ = true; }

 private:
  bool awaits_copy(const BusContext& bus) const;
  bool awaits_release(BusContext& bus) const;
  bool awaits_link(const BusContext& bus) const;
  void end(BusContext& bus);

  int64_t began_ms_ = kNever;
  int64_t copied_ms_ = kNever;  // The wait for a second copy ended at this time.
  int64_t handed_ms_ = kNever;  // The wait for a successor ended at this time.
  bool has_told_ = false;       // The log has said that the node waits for a second copy.
  bool was_master_ = false;
  bool master_goes_too_ = false;
};

}  // namespace cobnut::cluster
