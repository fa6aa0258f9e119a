// Defines what the bus and this server's replication tell each other about backups. Plain data.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/backups/rule.h"
#include "cluster/ownership/slot_record.h"

namespace cobnut::cluster {

// A replica reports once a second, so it counts as silent after this time.
constexpr int64_t kReplicaSilenceMs = 1500;

// Says what replication may do. A gate takes effect when nodes.conf has everything that it rests
// on.
struct Gate {
  uint64_t number = 0;    // It rises with each gate.
  bool is_ruled = false;  // If it is false, there are no backups, and replication runs freely.
  // A replica follows its master, and acknowledges the stream up to rosters of this epoch. A master
  // acknowledges writes in this epoch. With 0 the gate is closed, and the data do not change (I29).
  uint64_t epoch = 0;
  // `saved` is the trust that nodes.conf has, and `wanted` the one that it will get. A copy
  // acknowledges only what fits both (I30).
  Trust saved = Trust::kNone, wanted = Trust::kNone;
  // A replica that may have lost writes gives this word to its master, which writes it into the
  // stream. When the word comes back, the replica has caught up.
  std::string token;
  bool operator==(const Gate&) const = default;
};

// Describes a replica as its master sees it.
struct PeerInfo {
  NodeId id;
  bool is_linked = false;
  bool is_caught_up = false;
  // The replica may lack what the master has written in the last so many milliseconds.
  int64_t late_ms = 0;
  uint64_t behind_bytes = 0;
};

// Replication reports this to the bus with each tick.
struct CopyInfo {
  std::shared_ptr<const Roster> roster;  // This is the newest roster in the data, or nullptr.
  std::optional<uint64_t> offset;        // This is the replication offset, if it is known.
  std::string tokens;                    // The stream has brought these tokens (see Gate::token).
  std::shared_ptr<const SlotRecord> slots;  // This is the slot record in the data, or nullptr.
  uint64_t loads = 0;  // Counts how often a file or a snapshot has replaced the data.
  // This is the number of the last action::WriteSlots that is acknowledged.
  uint64_t slot_writes_answered = 0;

  uint64_t gate = 0;      // This is the number of the gate in force.
  bool is_still = false;  // The gate is closed, and the data will not change.
  bool stalls = false;    // Replication has not run for kReplicaSilenceMs.
  // The AOF, as it is configured, can keep this trust through a crash.
  Trust offered = Trust::kNone;
  Trust secured = Trust::kNone;  // The disk has enough of the acknowledged writes for this trust.

  // -- These are set on a master that has written `roster`.
  StreamPosition roster_position = 0;
  Acknowledgements acks;
  std::vector<PeerInfo> peers;  // Lists the replicas. It is also set without a roster.
};

}  // namespace cobnut::cluster
