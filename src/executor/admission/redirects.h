// Redirects a client to the server that must run its request. This is one check of admission.h,
// made only for clients that have `routed` set. In cluster mode that is every client. Otherwise it
// is those that have sent CLIENT CAPA REDIRECT, and a replica answers them with its master's
// address.
//
// In cluster mode, a request without keys always runs. Otherwise the first matching row applies.
// The names that begin with k are the SlotState of the request's slot.
//
//   no node owns the first key's slot      CLUSTERDOWN
//   the keys are in different slots        CROSSSLOT
//   the cluster is down                    CLUSTERDOWN, unless an option allows the request
//   kServed                                runs
//   kMigrating and split                   runs if all keys are here, or for RESTORE-ASKING.
//                                          Otherwise TRYAGAIN
//   kMigrating or kImporting, for MIGRATE  runs
//   kMigrating                             runs if all keys are here, TRYAGAIN if only some are,
//                                          ASK if none is. A new master fences its stores before
//                                          its first ASK.
//   kImporting, after ASKING               runs, but TRYAGAIN if one of several keys is missing
//   kOfMaster, with READONLY or channels   runs, unless it writes
//   anything else                          MOVED
//
// A request that would run gets STORE if it uses a map of server_state/lacked_maps.h.
//
// Queueing after MULTI holds no shard, so it assumes that all keys are here. EXEC then looks them
// up. Any loop may call these functions.
#pragma once

#include <string>

#include "executor/admission/admission_request.h"

namespace cobnut {

// Returns the redirect or error reply, or an empty string if the request runs here. For EXEC, it
// checks all queued commands together.
std::string redirect(const AdmissionRequest& attempt);
// Like redirect(), but assumes that the cluster is up. It is used for the commands of a script that
// is allowed to run to its end (I36).
std::string redirect_while_up(const AdmissionRequest& attempt);

// Returns the error of a member of a failover group that serves no data, since it is down or only
// votes. The string is empty if the request may run. REQUIRES: the server is such a member.
std::string refusal_of_member(const AdmissionRequest& attempt);

// Fast path of the slot check in cluster mode. Returns true if the request has one key, and this
// node serves its slot. REQUIRES: the request's Args list all of its keys or none, as in a batch.
inline bool is_surely_served(const AdmissionRequest& attempt) {
  const ClusterState& cluster = attempt.server.cluster;
  return attempt.request.args.key_count() == 1 &&
         cluster.slots.state(slot_of(attempt.request.args.key().position)) == SlotState::kServed &&
         cluster.doubts.load() == 0;  // must be read before the lease (see set_serving())
}

// Returns true if `error` has one of the error codes that redirect() produces.
bool is_redirect(Bytes error);

// Returns a MOVED error, for a request that only the slot's master can serve.
// REQUIRES: the server is in cluster mode.
std::string redirect_to_owner(const AdmissionRequest& attempt, uint32_t slot);

}  // namespace cobnut
