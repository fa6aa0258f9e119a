// Rules that the simulator takes out, one at a time, to show that it finds the writes that are lost
// without them. No option or command takes one out of a server.
#pragma once

#include <cstdint>

namespace cobnut::cluster {

enum class Safeguard : uint8_t {
  kNone,
  kMasterIdentity,        // a replica takes data only from the node id that it follows
  kGoneSlots,             // a group remembers the slots that it has given away
  kHeldSlots,             // a group remembers the slots that it has taken, for any length of time
  kOpenSlots,             // the successor of a master knows its open slots
  kLastCopy,              // a stop waits for a second copy, and an empty master for one that loads
  kReleaseBeforeLeave,    // a copy leaves its cluster only when it is off the roster
  kBackedTakers,          // only a group with its backups gets slots
  kReleaseBeforeJoining,  // a copy joins another group only when it is off the roster
  // -- in clusters with a store
  kOutboxEnds,       // a node that leaves its group drops its outbox
  kOwnRecords,       // the record of a migration counts only in the group that has stored it
  kSnapshotMark,     // the records of a log snapshot prove nothing
  kAskAfterRemoval,  // a key is handed on only when the backups have the removal of its entry
  kFenceFirst,       // a successor drops entries and hands keys on only after it has fenced
  kFailoverDoubt,    // a master sends nothing while a manual failover may have replaced it

  // -- in failover groups
  kOwnVote,          // a candidate votes for itself
  kListedMajority,   // a majority is one of the listed members, and not of those that answer
  kListsTravel,      // the lists of members also travel on the bus
  kGroupLease,       // the only master needs a lease
  kFounderHasKeys,   // the peer with the keys founds the group
  kStartOver,        // a group without a master and without keys forms anew
  kReplacement,      // an empty server takes the place of the member at its address
  kReadyInRoster,    // a member is ready only when the roster names it
  kPreVote,          // a replica campaigns only if a majority miss the master
  kRestoredStops,    // a server with keys of its own does not sync from an existing group
  kLoadingIsNoCopy,  // the promise of a master that still loads says nothing about its data
};

}  // namespace cobnut::cluster
