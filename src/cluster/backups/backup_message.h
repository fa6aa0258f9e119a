// Defines the bus messages about backups (synchronous replicas). Each is the payload of a MODULE
// message, which is sent only to Cobnut nodes. Any thread, no state. Fields, row by row:
//
//   u64  "COBNUT\0\1", the module        u32  bytes after the kind        u8  kind
//   40   id of the replica set           u64  epoch        u64  promise
//   u64  epoch and u64 serial of the membership record     u64  offset
//   u8   role        u8   flags: 1 whole, 2 granted, 4 heard, 8 backups, 16 wants out, 32 loads,
//                                  64 resigned, 128 relay
//   u8   fitness     u32  priority        u64  resigned term
//
// "whole" is data_version.is_whole. Numbers are big endian. A reader ignores further bytes.
#pragma once

#include <optional>
#include <string>

#include "cluster/backups/fitness.h"
#include "cluster/backups/rule.h"

namespace cobnut::cluster {

struct BackupMessage {
  enum class Kind : uint8_t {
    kStatus,      // Each node periodically reports its state to its replica set.
    kAskCopy,     // A candidate asks a data node to stop following masters of earlier epochs.
    kAnswer,      // A data node replies to kAskCopy, with the version of its data.
    kAskWitness,  // A candidate asks a witness (a tie-breaking node) to reject earlier epochs.
    kAllowance,   // A tie-breaking node grants or refuses a candidate's kAskWitness.
    kTellRoster,  // A master tells a witness the version of its newest membership record.
    kStored,      // A tie-breaking node says whether it has stored that version.
  };
  enum class Role : uint8_t {
    kReplica,
    kPlainMaster,  // The sender is a master without synchronous replicas.
    kLeader,       // The sender is a master that has synchronous replicas and may serve clients.
    kDeposed,      // The sender is a master that serves nothing until it is re-elected.
  };

  Kind kind = Kind::kStatus;
  NodeId replica_set;
  // In an election message, this is the candidate's epoch. In a status, it is the epoch in which
  // the sender acts as a master, or 0.
  uint64_t epoch = 0;
  uint64_t promise = 0;  // The sender supports no master that was elected before this epoch.
  // Says how recent the sender's data are. Messages to or from a witness use only
  // `data_version.roster`, the version of the membership record.
  DataVersion data_version;
  Role role = Role::kReplica;  // This is the sender's role. Only kStatus messages set it.
  // In a reply, this says whether the request is granted. In a master's kStatus, it means that the
  // receiving replica has been removed from the in-sync set at its own request, and may leave.
  bool is_granted = false;
  // A master sets this flag while most voters answer it, unless it has resigned. A replica in a
  // failover group sets the flag if it has heard from its master within the node timeout.
  bool is_heard = false;
  bool has_backups = false;  // In kTellRoster: the master uses synchronous replicas.
  // A replica sets this flag to ask its master to remove it from the in-sync set.
  bool wants_out = false;
  // A master sets this flag in its answer to a candidate, which then ignores the master's data. The
  // data are still loading, or come from an AOF that may be out of date (see doubts_own_log()).
  bool loads = false;
  // A master sets this flag when it has stepped down for good in `epoch`. The replicas then elect a
  // successor without waiting for the master's answer.
  bool has_resigned = false;
  bool is_relay = false;  // The sender is a master only to hand its data to a successor.
  // The last three fields are set only in kStatus messages, and only in a failover group.
  Fitness fitness = Fitness::kUnknown;
  uint32_t priority = 0;
  uint64_t resigned_term = 0;  // If the sender's master has resigned, that master's epoch. Else 0.
  bool operator==(const BackupMessage&) const = default;
};

std::string write_backup_message(const BackupMessage& message);
// Returns nullopt if the data are malformed, or belong to another module.
std::optional<BackupMessage> read_backup_message(Bytes data);

}  // namespace cobnut::cluster
