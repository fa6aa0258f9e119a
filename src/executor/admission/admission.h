// Whether a request may run: one list of checks, in the order in which Redis makes them. Every way
// to run a command asks it. Each check is one function in admission.cc, and says for which ways it
// holds. So a new limit, as a right of a user or a slot that has moved, is written once.
//
// What depends on the client's state (loading, a slow script, its subscriptions) is asked as soon
// as the request is read: it needs no shard, and may be over before the request runs.
//
// Each check also says whether it judges every command of a transaction, or the transaction once
// (I36). A transaction is an EXEC with all of its scripts, or a script outside of EXEC.
#pragma once

#include <cstdint>
#include <string>

#include "clients/session.h"
#include "command/request.h"
#include "process/server.h"

namespace cobnut {

// How a request comes to run.
enum class Way : uint32_t {
  kRead = 1 << 0,           // a client has sent it, and no shard is held yet
  kRun = 1 << 1,            // it runs for its client: at once, or when its shards are free
  kQueue = 1 << 2,          // MULTI keeps it
  kTransaction = 1 << 3,    // EXEC is about to run all that is queued
  kInTransaction = 1 << 4,  // EXEC runs it
  kScript = 1 << 5,         // a script calls it
  kServe = 1 << 6,          // its client has waited for a key, and now gets something
  kReplay = 1 << 7,         // a file repeats it
  kScriptStart = 1 << 8,    // EVAL or FCALL is about to run its script
};

// What the checks that judge a transaction once have decided (I36). Its first write decides.
struct Admission {
  bool is_granted = false;  // they refuse none of its commands any more
  std::string refusal;      // they have refused a write with this error, and refuse later ones too
  // The refusal is for lack of memory or disk space, so it spares commands without kDenyOom.
  bool refuses_only_growth = false;
};

// What a script may call.
struct ScriptRights {
  bool reads_only = false;
  bool allow_oom = false;
  bool declared_keys_only = false;  // script-keys declared
  bool every_command = false;       // DEBUG SET-DISABLE-DENY-SCRIPTS
  // In cluster mode: the one slot that it may use, or kNoSlot until it has used one (redirects.h).
  // nullptr: any of this node.
  uint32_t* slot = nullptr;
  Admission* admission = nullptr;  // of the script's transaction
};

// A request, and what the checks look at.
struct AdmissionRequest {
  const Request& request;
  const Client& client;
  Server& server;
  Keys* keys = nullptr;  // of the shards that are held; nullptr: none
  // kTransaction: the flags of all that is queued. kScriptStart: kWrite and kStale, if the script
  // declares that it writes or that it accepts stale data.
  uint32_t queued = 0;
  const ScriptRights* script = nullptr;  // kScript
  uint32_t flags() const { return request.spec->flags | queued; }
};

// The error of the first check that the request fails; empty: it may run. The text is good until
// this thread asks again. REQUIRES: for kRun, kScript and kServe, the shards of its keys are held.
// `admission`: of the transaction that the request begins or belongs to; nullptr: there is none.
Bytes refusal(Way way, const AdmissionRequest& question, Admission* admission = nullptr);

// The same for Way::kRun, which every GET and SET asks.
Bytes refusal_to_run(const AdmissionRequest& question);
// The same for Way::kRead, if the client's state may forbid something.
inline Bytes refusal_of_state(const Request& request, Server& server) {
  const Session& session = *request.session;
  if (!session.may_be_refused() && !session.subscribed()) return {};
  return refusal(Way::kRead, {request, session.client, server});
}

// Replies that error. EXEC has discarded its queue then, and says so.
void reply_refusal(const Request& request, Bytes error, Reply& reply);
// How a refused request counts.
Outcome refused_outcome(const Request& request);

Bytes busy_error(const Server& server);  // while a script is slow

// Whether a client's request has to wait in its input: for the end of a pause (pause.h), for its
// slots (slot_waits.h), ...
bool is_paused(const Request& request, int64_t now_ms, Server& server);
// ... or because too many messages wait for subscribers (C3 in channels.h).
bool must_publish_later(const Request& request, const Server& server);

// What an HTTP request begins with. A web page can make a browser send one to a server that only
// the user's own machine reaches, with commands in its body.
bool is_web_request(const Request& request);

}  // namespace cobnut
