// Decides whether a request may run, using one list of checks in the same order as Redis. Every
// call site uses this list. Each check is one function in admission.cc, and lists the call sites at
// which it applies. So a new restriction, such as a permission or a moved slot, is written once.
//
// Checks of the client's state (loading, a slow script, its subscriptions) run as soon as the
// request is read. They need no shard, and that state may end before the request runs.
//
// Each check also says whether it runs for every command of a transaction, or once for the whole
// (I36). A transaction is an EXEC with all of its scripts, or a script outside of EXEC.
#pragma once

#include "executor/admission/admission_request.h"

namespace cobnut {

// Returns the error of the first check that the request fails, or an empty string if it may run.
// The text stays valid until this thread's next call. `admission` belongs to the transaction that
// the request begins or is part of, and is nullptr outside of one.
// REQUIRES: for kRun, kScript and kServe, the shards of the request's keys are held.
Bytes refusal(CallSite site, const AdmissionRequest& attempt,
              TransactionAdmission* admission = nullptr);

// Returns no_spare_memory_error() as a text that stays valid as long as that of refusal().
Bytes lack_of_spare_memory();

// Faster form of refusal() for CallSite::kRun, which every GET and SET goes through.
Bytes refusal_to_run(const Request& request, const Client& client, Server& server, Keys& keys);
// Calls refusal() for CallSite::kRead, but only if the client's state may forbid some command.
inline Bytes refusal_of_state(const Request& request, Server& server) {
  const Session& session = *request.session;
  if (!session.may_be_refused() && !session.subscribed()) return {};
  return refusal(CallSite::kRead, {request, session.client, server});
}

// Returns true if the ACL check and the slot check are certain to pass. Unlike refusal(), it has no
// side effects.
bool is_surely_admitted(const AdmissionRequest& attempt);

// Writes `error` as the reply. For EXEC, the reply also says that the transaction was discarded.
void reply_refusal(const Request& request, Bytes error, Reply& reply);
// Returns the outcome under which the statistics count a refused request.
Outcome refused_outcome(const Request& request);

Bytes busy_error(const Server& server);  // returns the BUSY error sent while a script is slow

// Returns true if the command looks like the start of an HTTP request. A web page can make a
// browser send such a request, with commands in its body, to a server on the user's own machine.
bool is_web_request(const Request& request);

}  // namespace cobnut
