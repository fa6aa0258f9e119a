// Ends the term of a master that answers on the bus, but should not lead (rules 12 and 13 of
// README.md). Owner: the bus thread.
//
// A master that cannot serve first tries a handover. If that takes too long, it resigns: it gives
// up its lease, tells the others, and takes no part in their election. That needs neither its disk
// nor its shards.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

class GivingWay {
 public:
  // Call it in each tick. Returns the replica that must now be ordered to take over, or nullptr.
  const Peer* tick(BusContext& bus);

 private:
  const Peer* tick_relay(BusContext& bus);
  const Peer* tick_impaired(BusContext& bus);
  bool must_back_off(BusContext& bus, Bytes why);

  uint64_t term_ = 0;  // the last term of this node, and the time at which it began
  int64_t term_began_ms_ = kNever;
  int64_t impaired_ms_ = kForever;  // This master has been unable to serve since this time.
  int64_t began_ms_ = kForever;     // It began to give way at this time.
  // So many of this node's terms in a row have ended because it was impaired from early on.
  int64_t short_terms_ = 0;
  bool gives_way_early_ = false;  // This term counts among them when it ends.
  bool has_told_of_delay_ = false;
};

}  // namespace cobnut::cluster
