#include "executor/waits/blocked_clients.h"

#include <utility>

#include "base/assert.h"
#include "base/errors.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/reply_gate.h"

namespace cobnut {

BlockedClients::BlockedClients(Server& server, Mailbox& mailbox, ReadySessions& sessions,
                               CommandClock& clock, LoopCounters& counters)
    : server_(server),
      mailbox_(mailbox),
      sessions_(sessions),
      clock_(clock),
      counters_(counters),
      bell_(mailbox, [this] { wake_fsync_waiters(); }) {}

void BlockedClients::block(Session& session) {
  BlockStatus& arg = session.info().blocked;
  session.blocked->keys == nullptr ? arg.wait() : arg.confirm_wait();
  server_.clients.count_blocked(1);
  blocked_.add(session.client.id, session, session.blocked->until_ms);
}

// A WAITAOF that has timed out must not end the client's next wait.
void BlockedClients::unblock(Session& session) {
  if (session.blocked->keys == nullptr)
    std::erase_if(fsync_waiters_, [&](const auto& info) { return info->session == &session; });
  session.info().blocked.free();
  server_.clients.count_blocked(-1);
  session.unblock();
}

bool BlockedClients::end_block(Session& session) {
  ASSERT(session.state() == Session::State::kBlocked);
  BlockStatus& arg = session.info().blocked;
  if (!arg.claim(arg.current())) {
    blocked_.forget_time(session.client.id);
    return false;
  }
  blocked_.take(session.client.id);
  unblock(session);
  if (const auto keys = std::exchange(session.blocked->keys, nullptr))
    forget_keys(server_, keys, mailbox_);
  return true;
}

void BlockedClients::wake(uint64_t client, UnblockReason how) {
  Session* session = blocked_.take(client);
  ASSERT(session != nullptr);  // a session stays until its message has arrived (B4)
  unblock(*session);
  Output output;
  output.open(nullptr);
  Reply reply(output, session->client.resp);
  if (how == UnblockReason::kTimeout) {
    session->blocked->timed_out(*session, reply);
  } else if (how == UnblockReason::kError || !session->info().is_dismissed()) {
    reply.error(how == UnblockReason::kError ? err::kUnblocked : err::kRoleChanged);
    if (how == UnblockReason::kRoleChanged) session->close_after_reply();
    if (session->blocked->keys == nullptr) counters_.errors.add();
  }
  output.close();
  Bytes error_tag = reply.error_tag();
  if (const auto keys = session->blocked->keys) {
    forget_keys(server_, keys, mailbox_);
    if (how == UnblockReason::kRoleChanged) {  // it counts as rejected, and not as failed
      clock_.account({session, &keys->spec, keys->owned_args.args()},
                     {Outcome::kRejected, 0, std::exchange(error_tag, {})});
    }
  }
  end_wait(*session, output, 0, error_tag);
}

void BlockedClients::served(const KeyWait& wait, Output& reply, uint64_t took_ns, Bytes error_tag,
                            Awaits awaits) {
  Session* session = blocked_.take(wait.info->id);
  ASSERT(session != nullptr);  // B4
  unblock(*session);
  // The thread that served the client has already removed it from that one key.
  if (wait.sources > 1) forget_keys(server_, session->blocked->keys, mailbox_);
  // The changes that the reply shows were appended to the log before the message was posted.
  need_all_changes(*session, server_, awaits);
  session->reply_needs.add_write(position_of_write(wait.spec, server_), awaits);
  end_wait(*session, reply, took_ns, error_tag);
}

void BlockedClients::end_wait(Session& session, Output& reply, uint64_t took_ns, Bytes error_tag) {
  if (const auto keys = std::exchange(session.blocked->keys, nullptr)) {
    const Request request{&session, &keys->spec, keys->owned_args.args()};
    const Outcome outcome =
        code_of_error_tag(error_tag) == "NOPERM" ? Outcome::kRejected : Outcome::kRan;
    clock_.account(request, {.outcome = outcome,
                             .ns = keys->took_ns + took_ns,
                             .error_tag = error_tag,
                             .after_wait = true});
    clock_.count_usage(request, outcome, reply.bytes());
  }
  sessions_.answer(session, reply);
}

void BlockedClients::wake_due(int64_t now_ms) {
  for (uint64_t client = 0; (client = blocked_.due(now_ms)) != 0;) {
    BlockStatus& arg = blocked_.find(client)->info().blocked;
    if (arg.claim(arg.current())) {
      wake(client, UnblockReason::kTimeout);
    } else {
      blocked_.forget_time(client);  // a message that wakes it is on its way
    }
  }
}

void BlockedClients::post_wake(uint64_t client, UnblockReason how) {
  mailbox_.post_call([this, client, how] { wake(client, how); });
}

// ---- WAITAOF

void BlockedClients::await_fsync(Session& session) {
  const AppendOnlyLogState& log = server_.aof;
  fsync_waiters_.push_back(session.info().shared_from_this());
  bell_.arm();
  if (log.durable.load() >= session.blocked->log_position || !log.on.load()) bell_.ring();
}

void BlockedClients::wake_fsync_waiters() {
  if (!fsync_waiters_.empty()) bell_.arm();
  const bool has_log = server_.aof.on.load();
  const uint64_t durable = server_.aof.durable.load();
  const bool is_whole = !has_log || server_.aof.log->is_whole();  // after `durable` (W11)
  for (std::shared_ptr<ClientInfo>& info : std::exchange(fsync_waiters_, {})) {
    if (info->session == nullptr || info->session->state() != Session::State::kBlocked) continue;
    BlockingState& block = *info->session->blocked;
    const bool lost_log = block.needs_log && !has_log;
    if (lost_log) {
      block.timed_out = [](Session&, Reply& reply) { reply.error(err::kNoLocalToWaitFor); };
    } else if (block.log_position <= durable && is_whole) {
      block.log_position = 0;
    }
    const bool on_disk = block.log_position == 0 || !block.needs_log;
    const Replication* const replication = server_.replication.replication;
    const bool on_replicas =
        block.replicas == 0 ||
        (replication != nullptr && replication->count_with(block.position, true) >= block.replicas);
    if (!lost_log && !(on_disk && on_replicas)) {
      fsync_waiters_.push_back(std::move(info));
    } else if (info->blocked.claim(info->blocked.current())) {
      post_wake(info->id, UnblockReason::kTimeout);
    }
  }
}

}  // namespace cobnut
