// Defines what Cobnut nodes tell each other about backups. It is the data of a MODULE message,
// which is sent only to Cobnut nodes. Any thread, no state.
//
//   u64  "COBNUT\0\1", the module        u32  bytes after the kind        u8  kind
//   40   id of the replica set           u64  epoch        u64  promise
//   u64  epoch, u64 serial of a roster        u64  offset
//   u8   role        u8   flags: 1 whole, 2 granted, 4 heard, 8 backups, 16 wants out, 32 loads,
//                                  64 resigned, 128 relay
//   u8   fitness     u32  priority
//
// Numbers are big endian. A reader ignores further bytes. Version 0.6.0 sends no last line.
#pragma once

#include <optional>
#include <string>

#include "cluster/backups/fitness.h"
#include "cluster/backups/rule.h"

namespace cobnut::cluster {

struct BackupMessage {
  enum class Kind : uint8_t {
    kStatus,      // Each node sends its status to its replica set again and again.
    kAskCopy,     // A candidate asks a copy to promise its epoch.
    kAnswer,      // The copy replies to kAskCopy.
    kAskWitness,  // A candidate asks a witness to promise its epoch.
    kAllowance,   // The witness replies to kAskWitness.
    kTellRoster,  // A master tells a witness the version of its newest roster.
    kStored,      // The witness replies to kTellRoster.
  };
  enum class Role : uint8_t {
    kReplica,
    kPlainMaster,  // The sender is a master without backups.
    kLeader,       // The sender is a master with backups that may serve.
    kDeposed,      // The sender is a master with backups that must be elected again.
  };

  Kind kind = Kind::kStatus;
  NodeId replica_set;
  // This is the candidate's epoch. In a status, it is the epoch of the rosters that the sender
  // writes as a master, or 0.
  uint64_t epoch = 0;
  uint64_t promise = 0;  // The sender has promised this epoch, as a copy or as a witness.
  // Describes the sender's data. To and from a witness, only its roster version counts.
  DataVersion data_version;
  Role role = Role::kReplica;  // Only a status sets it.
  // In a reply, it means yes. In a master's status, it means that the receiver may leave the
  // replica set.
  bool is_granted = false;
  // In a status, it means that most voters answer this master and it has not resigned, or that this
  // replica of a failover group has heard its master within the node timeout.
  bool is_heard = false;
  bool has_backups = false;  // In kTellRoster, it means that the roster has backups.
  // In a replica's status, it asks the master to take the replica off the roster.
  bool wants_out = false;
  // In a master's answer, it means that the master has promised, but is still loading its data.
  bool loads = false;
  // In a master's status, it means that the master will never serve in `epoch` again, and that the
  // others shall elect without it.
  bool has_resigned = false;
  bool is_relay = false;  // In a master's status, it means that the master serves no client.
  // Only the status of a member of a failover group sets these.
  Fitness fitness = Fitness::kUnknown;
  uint32_t priority = 0;
  uint64_t resigned_term = 0;  // The sender's master has told it that it resigns from this epoch.
  bool operator==(const BackupMessage&) const = default;
};

std::string write_backup_message(const BackupMessage& message);
// Returns nothing if the data are malformed, or belong to another module.
std::optional<BackupMessage> read_backup_message(Bytes data);

}  // namespace cobnut::cluster
