// What Cobnut nodes tell each other about backups. A message is the data of a MODULE message, which
// is sent only to Cobnut nodes. Any thread, no state.
//
//   u64  "COBNUT\0\1", the module        u32  bytes after the kind        u8  kind
//   40   replica set       u64  epoch        u64  promise
//   u64  epoch, u64 serial of a roster        u64  offset
//   u8   role        u8   flags: 1 whole, 2 granted, 4 heard, 8 backups, 16 wants out, 32 loads
//
// Numbers are big endian. A reader passes over further bytes.
#pragma once

#include <optional>
#include <string>

#include "cluster/backups/rule.h"

namespace cobnut::cluster {

struct BackupMessage {
  enum class Kind : uint8_t {
    kStatus,  // to the nodes of the replica set, again and again
    kAskCopy,
    kAnswer,
    kAskWitness,
    kAllowance,
    kTellRoster,
    kStored,
  };
  enum class Role : uint8_t {
    kReplica,
    kPlainMaster,  // without backups
    kLeader,
    kDeposed,  // a master with backups that must be elected again
  };

  Kind kind = Kind::kStatus;
  NodeId replica_set;
  uint64_t epoch = 0;          // the candidate's. In a status, that of a master's rosters; 0: none
  uint64_t promise = 0;        // the sender's, as a copy or as a witness
  DataVersion data_version;    // the sender's; for witnesses only the roster counts
  Role role = Role::kReplica;  // in a status
  bool is_granted = false;     // in the three replies; in a master's status: it lets the replica go
  // In a status, it means that most voters answer this master, or that this replica of a failover
  // group has heard its master within the node timeout.
  bool is_heard = false;
  bool has_backups = false;  // in kTellRoster
  bool wants_out = false;    // in a replica's status: it asks to be taken off the roster
  bool loads = false;  // in a master's answer: it has promised, but does not know its data yet
  bool operator==(const BackupMessage&) const = default;
};

std::string write_backup_message(const BackupMessage& message);
std::optional<BackupMessage> read_backup_message(
    Bytes data);  // nothing: it is of another module, or malformed

}  // namespace cobnut::cluster
