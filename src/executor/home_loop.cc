#include "executor/home_loop.h"

#include "clients/transaction.h"
#include "executor/session_steps.h"
#include "executor/waits/key_waits.h"

namespace cobnut {

HomeLoop::HomeLoop(Server& its_server, size_t loop_index, Mailbox& its_mailbox, Flusher& flusher)
    : server(its_server),
      index(loop_index),
      mailbox(its_mailbox),
      counters(server.counters[index]),
      clock(server, index),
      requests(server.stats[index].requests, sessions),
      locks(server, mailbox, counters),
      postponed(server, sessions, requests),
      gate(server, mailbox, sessions, flusher, counters, requests),
      blocked(server, mailbox, sessions, clock, counters) {}

void HomeLoop::complete(Session& session, Output& reply) {
  session.resume();
  requests.end_wait(session);
  begin_skipped_reply(session);
  end_one_shot_modes(session);
  sessions.answer(session, reply);
}

void HomeLoop::begin_wait(Session& session) {
  session.resume();
  begin_skipped_reply(session);
  end_one_shot_modes(session);
  take_up_key_wait(session);
  session.push_kept();
  blocked.block(session);
  sessions.touch(session);  // its connection may have ended meanwhile (B5)
  session.on_waiting();
}

void HomeLoop::wake_due(int64_t now_ms) {
  blocked.wake_due(now_ms);
  if (postponed.next_wake_ms() <= now_ms) postponed.resume();
  signals.wake_due(now_ms);
}

void HomeLoop::forget(Session& session) {
  using State = Session::State;
  ASSERT(session.state() != State::kDeferred && session.state() != State::kBlocked);
  requests.forget(session);
  if (session.state() == State::kPostponed) postponed.forget(session);
  gate.forget(session);
  sessions.forget(session);
  if (session.client.monitor) server.monitors.remove(session);
  if (session.transaction != nullptr) session.transaction->unwatch(server.shards, mailbox);
  if (session.has_subscriber) server.channels.forget(session);
  server.tracking.stop(session);
}

void HomeLoop::release(Session& session) {
  requests.forget(session);
  session.requests_taken = 0;
  gate.forget(session);
  if (session.state() == Session::State::kAwaitsLog) session.disk_caught_up();
}

// A client that is blocked does not move, so `home` is read after the claim.
bool wake_client(ClientInfo& info, UnblockReason how) {
  if (info.present_loop() == nullptr || !info.blocked.claim(info.blocked.current())) return false;
  info.home->blocked.post_wake(info.id, how);
  return true;
}

}  // namespace cobnut
