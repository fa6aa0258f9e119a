// This node as one copy among others: whom it may follow, how far its data can be trusted, and what
// it tells its replica set. The bus thread.
#pragma once

#include "cluster/backups/leader.h"

namespace cobnut::cluster {

class OwnCopy {
 public:
  void start(const BusContext& bus) { loads_ = bus.replication.copy.loads; }
  void take_status(BusContext& bus, const NodeId& sender, const BackupMessage& message) const;
  // True: it has promised a new epoch to the candidate.
  bool take_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message);

  // In each step, before and after the rules of masters and candidates.
  void check_data(BusContext& bus);
  void tell(BusContext& bus, const Leader& leader);

 private:
  void lose_trust(BusContext& bus);
  void check_snapshot(BusContext& bus);
  void follow_master(BusContext& bus);
  void renew_gate(BusContext& bus);
  void send_status(BusContext& bus, const Leader& leader);

  std::string token_;   // see Gate::token
  uint64_t loads_ = 0;  // as in CopyInfo
  NodeId promised_to_;
  uint64_t promised_epoch_ = 0;
  bool owes_answer_ = false;
  bool could_save_ = true;
  BackupMessage status_;  // as it was last sent, without its offset
  int64_t status_ms_ = kNever;
};

}  // namespace cobnut::cluster
