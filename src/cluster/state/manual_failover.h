// Carries out CLUSTER FAILOVER on both sides. The replica asks its master to pause writes, catches
// up with the final offset, and then asks for votes. Owner: the bus thread.
//
// The master pauses for longer than the replica tries, so no write is lost. But a master that is
// cut off then goes on under its lease, and does not know whether the replica has won.
#pragma once

#include <set>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class ManualFailover {
 public:
  // -- The replica calls these.
  void begin(BusContext& bus, bool asks_master);
  void take_final_offset(BusContext& bus, uint64_t offset);
  bool wants_votes(const BusContext& bus) const {
    return stage_ == Stage::kElects && bus.now_ms < deadline_ms_;
  }
  // Returns true if the master takes part, as it does without FORCE.
  bool is_agreed() const { return is_agreed_; }

  // -- The master calls these.
  void take_pause_request(BusContext& bus, const Node& replica);
  void writes_paused(BusContext& bus, uint64_t offset);
  // Returns true if this master has paused, and cannot rule out yet that a replica has won.
  bool may_be_replaced() const { return doubt_.has_value(); }

  // -- Both sides call these.
  bool is_under_way() const { return stage_ != Stage::kNone; }
  void tick(BusContext& bus);
  void end(BusContext& bus);

 private:
  enum class Stage : uint8_t { kNone, kAsked, kCatchesUp, kElects, kPauses };
  // A master is in doubt from a pause until it knows that no replica has won.
  struct Doubt {
    uint64_t vote_epoch;          // The master had last voted in this epoch before the pause.
    int64_t until_ms = 0;         // No replica wins after this time.
    std::set<NodeId> successors;  // These replicas have asked for a pause.
  };

  bool knows_outcome(BusContext& bus) const;

  Stage stage_ = Stage::kNone;
  int64_t deadline_ms_ = kNever;
  uint64_t final_offset_ = 0;
  bool is_agreed_ = false;
  std::optional<Doubt> doubt_;
};

}  // namespace cobnut::cluster
