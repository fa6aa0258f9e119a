// Defines what the cluster bus and synchronous replication tell each other. Plain data.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/backups/rule.h"
#include "cluster/ownership/slot_record.h"

namespace cobnut::cluster {

// A replica sends REPLCONF ACK at least once a second, so it counts as silent after this time.
constexpr int64_t kReplicaSilenceMs = 1500;

// A Gate holds the cluster bus's orders to replication: which writes it may apply and acknowledge.
// The bus saves nodes.conf before it sends a Gate.
struct Gate {
  uint64_t number = 0;    // Each new Gate has a higher number.
  bool is_ruled = false;  // If false, replication is asynchronous, and nothing is restricted.
  // The node acknowledges writes only for the master elected in this epoch. 0 stops replication, so
  // that the data stay unchanged during an election (I29).
  uint64_t epoch = 0;
  // nodes.conf has a durability level, which says which acknowledged writes survive a crash.
  // `saved` is the level in that file now, and `wanted` is the level that the bus will save next.
  // The node acknowledges a write only when its disk meets both levels (I30).
  Trust saved = Trust::kNone, wanted = Trust::kNone;
  // A replica that may have lost writes sends this random token to its master, which writes it into
  // the stream. When the token comes back, the replica has caught up.
  std::string token;
  bool operator==(const Gate&) const = default;
};

// Describes a replica as its master sees it.
struct PeerInfo {
  NodeId id;
  bool is_linked = false;
  bool is_caught_up = false;
  // The replica may lack the writes of the last `late_ms` milliseconds.
  int64_t late_ms = 0;
  uint64_t behind_bytes = 0;
};

// Replication reports this to the bus with each tick.
struct CopyInfo {
  std::shared_ptr<const Roster> roster;  // The newest membership record in the data, or nullptr.
  std::optional<uint64_t> offset;        // This is the replication offset, if it is known.
  std::string tokens;                    // The catch-up tokens received so far (see Gate::token).
  // The replicated record that lists the hash slots of this replica set, or nullptr.
  std::shared_ptr<const SlotRecord> slots;
  uint64_t loads = 0;  // Counts how often a file or a snapshot has replaced the data.
  // Identifies the latest update of `slots` (WriteSlots::number), or is 0 until a quorum has it.
  uint64_t slot_writes_answered = 0;

  uint64_t gate = 0;      // Replication has applied the bus's orders up to this Gate::number.
  bool is_still = false;  // Replication is stopped for an election, so the data will not change.
  bool stalls = false;    // Replication has not run for kReplicaSilenceMs.
  // This is the durability that the AOF settings can give, such as kAll with appendfsync always.
  Trust offered = Trust::kNone;
  Trust secured = Trust::kNone;  // The data on disk have reached this durability so far.

  // -- Only a master sets these. `roster_position` is where it wrote `roster` into its stream.
  StreamPosition roster_position = 0;
  Acknowledgements acks;
  std::vector<PeerInfo> peers;  // Lists the master's replicas, even if `roster` is nullptr.
};

}  // namespace cobnut::cluster
