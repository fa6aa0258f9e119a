// Decides whether a request may run, by one list of checks in the order in which Redis makes them.
// Every call site asks it. Each check is one function in admission.cc, and names the sites at which
// it applies. So a new limit, such as a permission or a slot that has moved, is written once.
//
// What depends on the client's state (loading, a slow script, its subscriptions) is asked as soon
// as the request is read: it needs no shard, and may be over before the request runs.
//
// Each check also says whether it runs for every command of a transaction, or once for the whole
// (I36). A transaction is an EXEC with all of its scripts, or a script outside of EXEC.
#pragma once

#include "executor/admission/admission_request.h"

namespace cobnut {

// The error of the first check that the request fails; empty: it may run. The text is good until
// this thread asks again. REQUIRES: for kRun, kScript and kServe, the shards of its keys are held.
// `admission`: of the transaction that the request begins or belongs to; nullptr: there is none.
Bytes refusal(CallSite site, const AdmissionRequest& attempt,
              TransactionAdmission* admission = nullptr);

// The same for CallSite::kRun, which every GET and SET asks.
Bytes refusal_to_run(const Request& request, const Client& client, Server& server, Keys& keys);
// The same for CallSite::kRead, if the client's state may forbid something.
inline Bytes refusal_of_state(const Request& request, Server& server) {
  const Session& session = *request.session;
  if (!session.may_be_refused() && !session.subscribed()) return {};
  return refusal(CallSite::kRead, {request, session.client, server});
}

// Whether its user and its slot surely allow the request. Unlike refusal(), this has no effect.
bool is_surely_admitted(const AdmissionRequest& attempt);

// Replies that error. EXEC has discarded its queue then, and says so.
void reply_refusal(const Request& request, Bytes error, Reply& reply);
// Returns the outcome under which the statistics count a refused request.
Outcome refused_outcome(const Request& request);

Bytes busy_error(const Server& server);  // while a script is slow

// Whether the command is the start of an HTTP request. A web page can make a browser send one to a
// server that only the user's own machine reaches, with commands in its body.
bool is_web_request(const Request& request);

}  // namespace cobnut
