// Manages this node's own copy of the data in synchronous replication. It decides which master to
// follow, and whether the data have all acknowledged writes. Owner: the bus thread.
#pragma once

#include "cluster/backups/leader.h"

namespace cobnut::cluster {

class OwnCopy {
 public:
  void start(const BusContext& bus) { loads_ = bus.replication.copy.loads; }
  void take_status(BusContext& bus, const NodeId& sender, const BackupMessage& message) const;
  // Handles a candidate's request to stop following the old master. Returns true if this call has
  // accepted the candidate's epoch, and false for a refused or repeated request.
  bool take_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message);

  // Updates `bus.copy` with the state of the data: their in-sync set, and whether they are caught
  // up. Call it before Leader::advance() and Campaign::advance(), which read that state.
  void check_data(BusContext& bus);
  // Tells replication which writes it may acknowledge, and sends this node's pending messages. Call
  // it after Leader::advance() and Campaign::advance(), whose decisions it passes on.
  void tell(BusContext& bus, const Leader& leader);

 private:
  void lose_trust(BusContext& bus);
  void check_snapshot(BusContext& bus);
  void follow_master(BusContext& bus);
  void renew_gate(BusContext& bus);
  void send_status(BusContext& bus, const Leader& leader);

  // A replica sends this random text to its master, which writes it into the replication stream.
  // When the text comes back, the replica has all earlier writes, and so has caught up.
  std::string token_;
  uint64_t loads_ = 0;  // Counts the loads of a snapshot or a file that this class has noticed.
  NodeId promised_to_;
  uint64_t promised_epoch_ = 0;
  bool owes_answer_ = false;
  bool could_save_ = true;
  BackupMessage status_;  // The last status sent. Its offset is 0, so that writes cause no resend.
  int64_t status_ms_ = kNever;
};

}  // namespace cobnut::cluster
