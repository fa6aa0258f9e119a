// Sends a client to the server that has to run its request. This is one check of admission.h, made
// only for clients that are `routed`: all in cluster mode, else those that have sent CLIENT CAPA
// REDIRECT. A replica answers the latter with the address of its master.
//
// In cluster mode a request without keys always runs. Else the first row that fits counts:
//
//   nobody owns the first key's slot       CLUSTERDOWN
//   its keys are in different slots        CROSSSLOT
//   the cluster is down                    CLUSTERDOWN, unless an option allows the request
//   kServed                                it runs
//   kMigrating or kImporting: MIGRATE      it runs
//   kMigrating                             all keys are here: it runs; none: ASK; some: TRYAGAIN
//                                          A new master fences its stores before its first ASK
//   kImporting, after ASKING               it runs; TRYAGAIN if one of several keys is missing
//   kOfMaster: READONLY, or channels       it runs, unless it writes
//   all others                             MOVED
//
// MULTI holds no shard, so it takes all keys to be here. EXEC looks for them. Any loop.
#pragma once

#include <string>

#include "executor/admission/admission_request.h"

namespace cobnut {

// The error reply; empty: the request runs here. EXEC is checked with all that is queued.
std::string redirect(const AdmissionRequest& attempt);
// The same as if the cluster were up. For the commands of a script that may run to its end (I36).
std::string redirect_while_up(const AdmissionRequest& attempt);

// The usual case in cluster mode, in a few instructions: one key, in a slot that is served.
// REQUIRES: its Args show all of its keys or none, as those of a batch do.
inline bool is_surely_served(const AdmissionRequest& attempt) {
  const ClusterState& cluster = attempt.server.cluster;
  return attempt.request.args.key_count() == 1 &&
         cluster.slots.state(slot_of(attempt.request.args.key().position)) == SlotState::kServed &&
         !cluster.is_down.load();  // before the lease is read: see set_serving()
}

// Whether redirect() has made this error.
bool is_redirect(Bytes error);

// MOVED, for a request that only the master of the slot can serve. REQUIRES: cluster mode.
std::string redirect_to_owner(const AdmissionRequest& attempt, uint32_t slot);

}  // namespace cobnut
