// The steps of a transaction (transaction.h): what MULTI, EXEC, DISCARD, WATCH and UNWATCH do.
#pragma once

#include "clients/transaction.h"
#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

struct HomeLoop;

// Checks a request that the session keeps for EXEC, and queues it. One that is refused makes EXEC
// fail.
void queue_or_refuse(const Request& request, Output& output, HomeLoop& home);
// Its two steps. The first returns why the request is refused; empty: it is queued, and the caller
// replies. The second replies that error.
Bytes queue_request(const Request& request, HomeLoop& home);
void refuse_to_queue(const Request& request, Bytes error, Output& output, HomeLoop& home);
// The request of the session was refused: EXEC will fail, or has ended the transaction.
void note_refusal(Session& session, const Request& request, Server& server);
// Replies this error without running the request, counts it, and calls note_refusal().
void refuse_request(const Request& request, Bytes error, Output& output, HomeLoop& home);
void begin_multi(Session& session);
// REQUIRES: the key's shard is held.
void watch(Session& session, Server& server, const Key& key);
void unwatch(Session& session, Server& server);
// EXEC: runs the queue of the session. REQUIRES: the shards of Route::kQueued are held.
void run_queue(Context& cx);
// Ends a transaction that has not run, and forgets the watched keys.
void discard_transaction(Session& session, Server& server);

}  // namespace cobnut
