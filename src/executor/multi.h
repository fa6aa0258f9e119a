// The steps of a transaction (transaction.h): what MULTI, EXEC, DISCARD, WATCH and UNWATCH do.
#pragma once

#include "clients/transaction.h"
#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

struct HomeLoop;

// Checks a request that was sent after MULTI, queues it for EXEC, and writes the reply. If the
// request is refused, EXEC will fail.
void queue_or_refuse(const Request& request, Output& output, HomeLoop& home);
// The two halves of queue_or_refuse(). queue_request() returns the error that refuses the request,
// or an empty string if it was queued, in which case the caller replies. refuse_to_queue() writes
// that error as the reply.
Bytes queue_request(const Request& request, HomeLoop& home);
void refuse_to_queue(const Request& request, Bytes error, Output& output, HomeLoop& home);
// Updates the session's open transaction, if any, after a request was refused. A refused EXEC
// discards the transaction, and any other refused request makes EXEC fail.
void note_refusal(Session& session, const Request& request, Server& server);
// Replies with `error` without running the request, counts it, and calls note_refusal().
void refuse_request(const Request& request, Bytes error, Output& output, HomeLoop& home);
void begin_multi(Session& session);
// Adds the key to the session's WATCH list. REQUIRES: the key's shard is held.
void watch(Session& session, Server& server, const Key& key);
void unwatch(Session& session, Server& server);
// Runs the session's queued commands for EXEC. REQUIRES: the shards of Route::kQueued are held.
void run_queue(Context& cx);
// Ends a transaction that has not run, and forgets the watched keys.
void discard_transaction(Session& session, Server& server);

}  // namespace cobnut
