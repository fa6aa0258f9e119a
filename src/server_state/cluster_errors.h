// The errors of cluster mode, of CLUSTER and of MIGRATE. Clients and tools know these
// texts from Redis.
#pragma once

#include "base/bytes.h"

namespace cobnut::err {

inline constexpr Bytes kSlotNotServed = "CLUSTERDOWN Hash slot not served";
inline constexpr Bytes kCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot";
inline constexpr Bytes kClusterDown = "CLUSTERDOWN The cluster is down";
inline constexpr Bytes kClusterOnlyReads =
    "CLUSTERDOWN The cluster is down and only accepts read commands";
inline constexpr Bytes kTryAgain = "TRYAGAIN Multiple keys request during rehashing of slot";
inline constexpr Bytes kSplitSlot =
    "TRYAGAIN Another node still has keys of this slot: move them here, or give them up with "
    "CLUSTER SETSLOT slot NODE and the id of this node";
inline constexpr Bytes kAwaitsFence =
    "TRYAGAIN This new master has not reached its stores yet: see MAP.STORE";

inline constexpr Bytes kScriptSlotNotServed = "ERR Script attempted to access a slot not served";
inline constexpr Bytes kScriptCrossSlot =
    "ERR Script attempted to access keys that do not hash to the same slot";
inline constexpr Bytes kScriptClusterDown =
    "ERR Script attempted to access a key while the cluster is down";
inline constexpr Bytes kScriptClusterOnlyReads =
    "ERR Script attempted to execute a write command while the cluster is down and readonly";
inline constexpr Bytes kScriptKeyElsewhere =
    "ERR Script attempted to access a non local key in a cluster node";
inline constexpr Bytes kScriptNoCluster =
    "ERR Can not run script on cluster, 'no-cluster' flag is set.";

inline constexpr Bytes kClusterDisabled = "ERR This instance has cluster support disabled";
inline constexpr Bytes kSelectInCluster = "ERR SELECT is not allowed in cluster mode";
inline constexpr Bytes kSwapdbInCluster = "ERR SWAPDB is not allowed in cluster mode";
inline constexpr Bytes kMoveInCluster = "ERR MOVE is not allowed in cluster mode";
inline constexpr Bytes kCopyInCluster =
    "ERR Copying to another database is not allowed in cluster mode";
inline constexpr Bytes kSortByInCluster =
    "ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in "
    "different slots.";
inline constexpr Bytes kSortGetInCluster =
    "ERR GET option of SORT denied in Cluster mode when keys formed by the pattern may be in "
    "different slots.";

inline constexpr Bytes kNoSuchSlot = "ERR Invalid slot";
inline constexpr Bytes kSlotOrCount = "ERR Invalid slot or number of keys";
inline constexpr Bytes kSlotOutOfRange = "ERR Invalid or out of range slot";
inline constexpr Bytes kClusterCursor = "ERR Invalid cursor";
inline constexpr Bytes kCursorOfOtherSlot = "ERR Cursor slot mismatch with SLOT argument";
inline constexpr Bytes kScanSlotTwice = "ERR SLOT option can only be specified once";
inline constexpr Bytes kSlotMetric = "ERR Unrecognized sort metric for ORDERBY.";
inline constexpr Bytes kSlotLimit =
    "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).";
inline constexpr Bytes kSlotFilterTwice = "ERR Multiple filters of the same type are disallowed.";

inline constexpr Bytes kDebugNeedsCluster =
    "ERR Debug option only available for cluster mode enabled setup!";
inline constexpr Bytes kReplicaofInCluster = "ERR REPLICAOF not allowed in cluster mode.";
inline constexpr Bytes kFailoverInCluster =
    "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.";
inline constexpr Bytes kSetslotAction =
    "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP";
inline constexpr Bytes kNodeIsNoMaster = "ERR The specified node is not a master";
inline constexpr char kUnknownNode[] = "ERR Unknown node %.*s";
inline constexpr char kUnknownDirection[] = "ERR Unknown direction %.*s";
inline constexpr char kInvalidNodePort[] = "ERR Invalid %s port specified: %.*s";
inline constexpr char kSlotRangeBackwards[] =
    "ERR start slot number %d is greater than end slot number %d";
inline constexpr Bytes kNoMigrations = "ERR No migrations ongoing";
inline constexpr Bytes kSyncslotsOutsideMigration =
    "ERR CLUSTER SYNCSLOTS should only be used by slot migration clients";

// Redis has no such case.
inline constexpr Bytes kAdminNeedsAllKeys =
    "ERR A script may change the cluster only if it may use all keys: see the option script-keys";

inline constexpr Bytes kMigrateKeyAndKeys =
    "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string";
inline constexpr Bytes kMigrateCannotWait =
    "ERR MIGRATE is not allowed in a transaction or a script";
inline constexpr Bytes kMigrateConnect = "IOERR error or timeout connecting to the client";
inline constexpr Bytes kMigrateWrite = "IOERR error or timeout writing to target instance";
inline constexpr Bytes kMigrateRead = "IOERR error or timeout reading to target instance";
inline constexpr Bytes kMigrateUnbacked =
    "TRYAGAIN The backups do not know yet that the store has these keys";
inline constexpr Bytes kMigrateInterrupted =
    "ERR MIGRATE was interrupted: this server stops, or its role has changed";

}  // namespace cobnut::err
