// Acts for this node as one copy of the data. It decides whom the node may follow, how far its data
// can be trusted, and what it tells its replica set. Owner: the bus thread.
#pragma once

#include "cluster/backups/leader.h"

namespace cobnut::cluster {

class OwnCopy {
 public:
  void start(const BusContext& bus) { loads_ = bus.replication.copy.loads; }
  void take_status(BusContext& bus, const NodeId& sender, const BackupMessage& message) const;
  // Takes a candidate's request for a promise. Returns true if this node has promised a new epoch.
  bool take_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message);

  // Updates the roster and the trust from what replication reports. It runs before the rules of
  // masters and candidates.
  void check_data(BusContext& bus);
  // Gives replication its gate, and sends the answer and the status that are due. It runs after
  // those rules.
  void tell(BusContext& bus, const Leader& leader);

 private:
  void lose_trust(BusContext& bus);
  void check_snapshot(BusContext& bus);
  void follow_master(BusContext& bus);
  void renew_gate(BusContext& bus);
  void send_status(BusContext& bus, const Leader& leader);

  std::string token_;   // This copy waits for this word in the stream (see Gate::token).
  uint64_t loads_ = 0;  // This is the last value of CopyInfo::loads that was seen.
  NodeId promised_to_;
  uint64_t promised_epoch_ = 0;
  bool owes_answer_ = false;
  bool could_save_ = true;
  BackupMessage status_;  // This status was last sent. Its offset is left out.
  int64_t status_ms_ = kNever;
};

}  // namespace cobnut::cluster
