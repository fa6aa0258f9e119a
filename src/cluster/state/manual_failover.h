// CLUSTER FAILOVER, on both sides. The replica asks its master to pause writes, catches up with the
// final offset, and then asks for votes. The bus thread.
//
// The master pauses for longer than the replica tries, so no write is lost. But a master that
// is cut off then goes on under its lease, and does not know whether the replica has won.
#pragma once

#include <set>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class ManualFailover {
 public:
  // -- the replica
  void begin(BusContext& bus, bool asks_master);
  void take_final_offset(BusContext& bus, uint64_t offset);
  bool wants_votes(const BusContext& bus) const {
    return stage_ == Stage::kElects && bus.now_ms < deadline_ms_;
  }
  bool is_agreed() const { return is_agreed_; }  // it is not FORCE

  // -- the master
  void take_pause_request(BusContext& bus, const Node& replica);
  void writes_paused(BusContext& bus, uint64_t offset);
  bool may_be_replaced() const { return doubt_.has_value(); }

  // -- both
  bool is_under_way() const { return stage_ != Stage::kNone; }
  void tick(BusContext& bus);
  void end(BusContext& bus);

 private:
  enum class Stage : uint8_t { kNone, kAsked, kCatchesUp, kElects, kPauses };
  // It lasts from a pause until the master knows that no replica has won.
  struct Doubt {
    uint64_t vote_epoch;          // the master's last one before the pause
    int64_t until_ms = 0;         // no replica wins later
    std::set<NodeId> successors;  // the replicas that have asked for a pause
  };

  bool knows_outcome(BusContext& bus) const;

  Stage stage_ = Stage::kNone;
  int64_t deadline_ms_ = kNever;
  uint64_t final_offset_ = 0;
  bool is_agreed_ = false;
  std::optional<Doubt> doubt_;
};

}  // namespace cobnut::cluster
