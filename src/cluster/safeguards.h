// Names the safety rules that the simulator can turn off, one at a time, to show that it detects
// the writes that are lost without them. No option or command turns one off in a server.
//
// A "copy" is a node of a replica set. The "roster" lists the copies that are in sync.
#pragma once

#include <cstdint>

namespace cobnut::cluster {

enum class Safeguard : uint8_t {
  kNone,
  kMasterIdentity,  // a replica takes data only from the node id that it follows
  kGoneSlots,       // a replica set remembers the slots that it has given away
  kHeldSlots,       // a replica set remembers the slots that it has taken, without a time limit
  kOpenSlots,       // the successor of a master knows its open slots
  // A shutdown waits until a second copy has the keys, and an empty master waits for a replica that
  // is loading a snapshot.
  kLastCopy,
  kReleaseBeforeLeave,    // a copy leaves its cluster only when it is off the roster
  kBackedTakers,          // only a replica set that has all its synchronous replicas gets slots
  kReleaseBeforeJoining,  // a copy joins another replica set only when it is off the roster
  // -- in clusters that write to a store (an external database)
  kOutboxEnds,       // a node that leaves its replica set drops its unsent writes to stores
  kOwnRecords,       // a migration's record counts only in the replica set that has stored it
  kSnapshotMark,     // the records in a log snapshot are not trusted, since they may be old
  kAskAfterRemoval,  // a key migrates only when the backups know that its outbox entry is gone
  // A new master drops outbox entries and migrates keys only after it has fenced its predecessor
  // off the store.
  kFenceFirst,
  // A master sends nothing to a store while a manual failover may have replaced it.
  kFailoverDoubt,

  // -- in failover groups
  kOwnVote,          // a candidate votes for itself
  kListedMajority,   // a majority is counted among the listed members, not among those that answer
  kListsTravel,      // the lists of members also travel on the bus
  kGroupLease,       // the only master needs a lease
  kFounderHasKeys,   // the peer with the keys founds the group
  kStartOver,        // a group without a master and without keys forms anew
  kReplacement,      // an empty server takes the place of the member at its address
  kReadyInRoster,    // a member is ready only when the roster names it
  kPreVote,          // a replica campaigns only if a majority cannot reach the master
  kRestoredStops,    // a server with keys of its own does not sync from an existing group
  kLoadingIsNoCopy,  // the promise of a master that still loads says nothing about its data
  kFloor,            // a late replica stays in the roster if the floor needs it
  kGivingWay,        // a master that cannot serve gives way
  kBackOff,          // a fault that follows the role causes ever fewer elections
  kRelay,            // a copy that may not lead passes its data on
  kFormerMaster,     // a master that answers as a replica counts as missing
  kOldDirectory,     // a master that has forgotten its own term is not caught up
  kMasterCalls,      // a master that answers but never calls counts as missing
  kCalledMaster,     // a master that the others answer but never call gives way
  kDeafMaster,       // a master that hears only the ACKs of its replicas gives way
  kPortProbes,       // the members report the ports for clients that they cannot reach
  kKeepsRoster,      // a master whose port seems blocked drops no replica
  kUnsteadyLink,     // a master whose link fails again and again gives way
};

}  // namespace cobnut::cluster
