#include "executor/multi.h"

#include <memory>

#include "base/assert.h"
#include "base/errors.h"
#include "command_api/changes/effects.h"
#include "executor/admission/transaction_memory.h"
#include "executor/call.h"
#include "executor/eviction/map_limits.h"
#include "executor/eviction/script_growth.h"
#include "executor/home_loop.h"

namespace cobnut {
namespace {

Transaction& transaction_of(Session& session) {
  if (session.transaction == nullptr)
    session.transaction = std::make_unique<Transaction>(session.info().held);
  return *session.transaction;
}

void show_watched(Session& session) {
  session.info().watching.store(static_cast<int>(session.transaction->watched().size()),
                                std::memory_order_relaxed);
}

void end_multi(Session& session) {
  session.transaction->clear_queue();
  session.set_queueing(false);
  session.info().queued.store(-1, std::memory_order_relaxed);
  show_watched(session);
}

void run_one(Context& cx, const Transaction::Queued& queued, Output& output) {
  Session& session = *cx.session;
  const Request request{&session, queued.spec, queued.args};
  const size_t written = output.written();
  Call call(cx.server, request, session.client, Call::locks_of(cx), output);
  const Outcome outcome = call.run_timed(CallSite::kInTransaction);
  HomeLoop* const home = session.info().home;
  if (home == nullptr) return;
  call.account(home->clock);
  if (home->clock.weighs()) home->clock.weigh(request, outcome, output.written() - written);
}

// Runs a command after CLIENT REPLY OFF. Only a CLIENT REPLY ON and the confirmations of
// subscriptions reach the client.
void run_one_silenced(Context& cx, const Transaction::Queued& queued) {
  constexpr uint64_t kConfirms = kPubsub | kWhileSubscribed;
  constexpr size_t kDroppedBytesMax = 64 * 1024;  // the rest of a dropped reply is not even stored
  if ((queued.spec->flags & kConfirms) == kConfirms) return run_one(cx, queued, cx.reply.output());
  Output reply;
  reply.set_limit(kDroppedBytesMax);
  reply.open(nullptr);
  run_one(cx, queued, reply);
  reply.close();
  if (cx.session->replies() == Session::ReplyMode::kOn) cx.reply.output().append(reply.joined());
}

// Runs a queue that may have CLIENT REPLY. As on Redis, OFF and ON apply from their place in the
// queue, and SKIP applies to the request after EXEC. So the array may have fewer elements than its
// header says. Redisson completes it with the reply to a later CLIENT REPLY ON.
void run_each(Context& cx, std::span<const Transaction::Queued> queue) {
  using ReplyMode = Session::ReplyMode;
  Session& session = *cx.session;
  bool skips_next = false;
  for (const Transaction::Queued& queued : queue) {
    const bool is_off = session.replies() == ReplyMode::kOff;
    is_off ? run_one_silenced(cx, queued) : run_one(cx, queued, cx.reply.output());
    skips_next |= session.replies() == ReplyMode::kSkipNext;
  }
  if (session.replies() == ReplyMode::kOff) {
    session.set_replies(ReplyMode::kOffAfterExec);
  } else if (skips_next) {
    session.set_replies(ReplyMode::kSkipAfterExec);
  }
}

// Like run_one(), for a whole queue that may join a batch. As in a batch, consecutive calls of the
// same command are timed together.
void run_quick_ones(Context& cx, std::span<const Transaction::Queued> queue, CommandClock& clock) {
  Session& session = *cx.session;
  Output& output = cx.reply.output();
  Request request{&session, nullptr, {}};
  for (const Transaction::Queued& queued : queue) {
    if (clock.in_run() && request.spec != queued.spec) clock.end_run(request);
    request.spec = queued.spec;
    request.args = queued.args;
    const size_t written = output.written();
    Call call(cx.server, request, session.client, Call::locks_of(cx), output);
    const Outcome outcome = call.run(CallSite::kInTransaction);
    clock.ended(request, outcome, call.reply);
    if (clock.weighs()) clock.weigh(request, outcome, output.written() - written);
  }
  if (clock.in_run()) clock.end_run(request);
}

}  // namespace

Bytes queue_request(const Request& request, HomeLoop& home) {
  Session& session = *request.session;
  const Bytes error = refusal(CallSite::kQueue, {request, session.client, home.server});
  if (!error.empty()) return error;
  if (!session.transaction->can_queue(request.args)) return lack_of_spare_memory();
  session.transaction->queue(request, home.arena);  // it counts when EXEC runs it
  session.info().queued.store(static_cast<int>(session.transaction->queued().size()),
                              std::memory_order_relaxed);
  return {};
}

void refuse_to_queue(const Request& request, Bytes error, Output& output, HomeLoop& home) {
  Reply reply(output, request.session->client.resp);
  reply.error(error);
  request.session->transaction->fail();
  home.clock.account(request, {refused_outcome(request), 0, reply.error_tag()});
}

void queue_or_refuse(const Request& request, Output& output, HomeLoop& home) {
  const Bytes error = queue_request(request, home);
  if (!error.empty()) return refuse_to_queue(request, error, output, home);
  Reply(output, request.session->client.resp).simple("QUEUED");
}

void note_refusal(Session& session, const Request& request, Server& server) {
  if (!session.queueing()) return;
  const bool is_exec = request.spec != nullptr && request.spec->route == Route::kQueued;
  is_exec ? discard_transaction(session, server) : session.transaction->fail();
}

void refuse_request(const Request& request, Bytes error, Output& output, HomeLoop& home) {
  Reply reply(output, request.session->client.resp);
  reply_refusal(request, error, reply);
  home.clock.account(request, {refused_outcome(request), 0, reply.error_tag()});
  note_refusal(*request.session, request, home.server);
}

void watch(Session& session, Server& server, const Key& key) {
  DEBUG_ASSERT(server.shards.of(key.position).lock.held());
  transaction_of(session).watch(server.shards, session.client.db, key);
  show_watched(session);
}

void unwatch(Session& session, Server& server) {
  if (session.transaction == nullptr) return;
  session.transaction->unwatch(server.shards, *session.info().loop);
  show_watched(session);
}

void begin_multi(Session& session) {
  transaction_of(session);
  session.set_queueing(true);
  session.info().queued.store(0, std::memory_order_relaxed);
}

namespace {

// Why EXEC may not run the queue; empty: it may.
Bytes refusal_of_queue(Context& cx, const Transaction& transaction,
                       TransactionAdmission& admission) {
  const Request request{cx.session, &cx.spec, {}};
  const AdmissionRequest attempt{request, cx.client, cx.server, &cx.keys, transaction.flags()};
  make_room_for_scripts(request, cx.keys, cx.server);
  const Bytes error = refusal(CallSite::kTransaction, attempt, &admission);
  if (!error.empty()) return error;
  admission.refusal = refusal_of_queued_scripts(attempt);
  return admission.refusal;
}

void run_admitted(Context& cx, Transaction& transaction, TransactionAdmission& admission) {
  Session& session = *cx.session;
  ReplicationState& replication = cx.server.replication;
  const bool was_master = !replication.is_replica.load();
  if (session.replies() != Session::ReplyMode::kOff) cx.reply.array(transaction.queued().size());
  Effects* const effects = cx.keys.effects();
  session.client.over_limit = true;  // no key is evicted between two commands
  session.client.never_waits = true;
  transaction.admission = &admission;
  if (effects != nullptr) {
    effects->begin_transaction();
    if (const size_t bytes = expected_record_bytes(transaction)) effects->expect_records(bytes);
  }
  HomeLoop* const home = session.info().home;
  // With replies off, EXEC has no timer of its own, and run_quick_ones() would restart the loop's.
  if (home != nullptr && transaction.joins_batch() &&
      session.replies() == Session::ReplyMode::kOn) {
    run_quick_ones(cx, transaction.queued(), home->clock);
  } else {
    run_each(cx, transaction.queued());
  }
  if (effects != nullptr) effects->end_transaction();
  transaction.admission = nullptr;
  session.client.over_limit = session.client.never_waits = false;
  // The queue had writes and REPLICAOF. The replication offset may not count these writes, so a
  // partial resync could keep keys that the new master lacks. REPLICAOF has brought all shards.
  if (was_master && admission.is_granted && replication.is_replica.load())
    replication.replication->forget_history();
}

}  // namespace

void run_queue(Context& cx) {
  Session& session = *cx.session;
  if (!session.queueing()) return cx.reply.error(err::kExecWithoutMulti);
  Transaction& transaction = *session.transaction;
  if (Effects* effects = cx.keys.effects(); effects != nullptr && effects->has_weaker_maps()) {
    for (const Transaction::Watched& key : transaction.watched())
      effects->note_touched(effects->maps().policy_of(key.db, key.name).awaits);
  }
  const bool changed = transaction.changed_and_unwatch(cx.server.shards);
  TransactionAdmission admission;
  if (transaction.failed()) {
    cx.reply.error(err::kExecAbort);
  } else if (changed) {
    cx.reply.null_array();
  } else if (const Bytes error = refusal_of_queue(cx, transaction, admission); !error.empty()) {
    reply_refusal({&session, &cx.spec, {}}, error, cx.reply);
  } else {
    run_admitted(cx, transaction, admission);
  }
  end_multi(session);
}

void discard_transaction(Session& session, Server& server) {
  if (session.transaction == nullptr) return;
  unwatch(session, server);
  end_multi(session);
}

}  // namespace cobnut
