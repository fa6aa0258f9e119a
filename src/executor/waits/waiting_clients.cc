#include "executor/waits/waiting_clients.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/errors.h"
#include "executor/executor.h"
#include "executor/travelling_command.h"
#include "executor/waits/key_waits.h"

namespace cobnut {

// -- CLIENT PAUSE

// Its command stays in the input.
void WaitingClients::hold_back(Session& session, std::vector<Session*>& among) {
  session.hold_back();
  session.info().blocked.postpone();
  server_.clients.count_blocked(1);
  among.push_back(&session);
}

void WaitingClients::let_go(std::vector<Session*>& held_back) {
  for (Session* session : std::exchange(held_back, {})) {
    session->let_go();
    session->info().blocked.free();
    server_.clients.count_blocked(-1);
    executor_.ready(*session);
  }
}

void WaitingClients::forget_held_back(Session& session) {
  std::erase(paused_, &session);
  std::erase(publishers_, &session);
  server_.clients.count_blocked(-1);
}

void WaitingClients::resume_parked() {
  for (Completion* command : std::exchange(parked_, {})) command->try_again();
}

// -- blocked by a command

void WaitingClients::block(Session& session) {
  BlockedWord& word = session.info().blocked;
  session.blocked->keys == nullptr ? word.wait() : word.hear_of_wait();
  server_.clients.count_blocked(1);
  blocked_.add(session.client.id, session, session.blocked->until_ms);
}

void WaitingClients::unblock(Session& session) {
  session.info().blocked.free();
  server_.clients.count_blocked(-1);
  session.unblock();
}

bool WaitingClients::end_block(Session& session) {
  ASSERT(session.state() == Session::State::kBlocked);
  BlockedWord& word = session.info().blocked;
  if (!word.claim(word.current())) {
    blocked_.forget_time(session.client.id);
    return false;
  }
  blocked_.take(session.client.id);
  unblock(session);
  if (const auto keys = std::exchange(session.blocked->keys, nullptr))
    forget_keys(server_, keys, executor_.port());
  return true;
}

void WaitingClients::wake(uint64_t client, Wake how) {
  Session* session = blocked_.take(client);
  ASSERT(session != nullptr);  // a session stays until its message has arrived (B4)
  unblock(*session);
  Output output;
  output.open(nullptr);
  Reply reply(output, session->client.resp);
  if (how == Wake::kTimeout) {
    session->blocked->timed_out(*session, reply);
  } else {
    reply.error(how == Wake::kError ? err::kUnblocked : err::kRoleChanged);
    if (how == Wake::kRoleChanged) session->close_after_reply();
    if (session->blocked->keys == nullptr) executor_.counters().errors.add();
  }
  output.close();
  Bytes error_code = reply.error_code();
  if (const auto keys = session->blocked->keys) {
    forget_keys(server_, keys, executor_.port());
    if (how == Wake::kRoleChanged) {  // it counts as rejected, and not as failed
      executor_.clock().account({session, &keys->spec, keys->words.args()},
                                {Outcome::kRejected, 0, std::exchange(error_code, {})});
    }
  }
  end_wait(*session, output, 0, error_code);
}

void WaitingClients::served(const KeyWait& wait, Output& reply, uint64_t took_ns,
                            Bytes error_code) {
  Session* session = blocked_.take(wait.info->id);
  ASSERT(session != nullptr);  // B4
  unblock(*session);
  // Who served it has removed it from that key.
  if (wait.sources > 1) forget_keys(server_, session->blocked->keys, executor_.port());
  // The log has what the reply shows since before the message was posted.
  executor_.disk_waits().await_all_changes(*session);
  end_wait(*session, reply, took_ns, error_code);
}

void WaitingClients::end_wait(Session& session, Output& reply, uint64_t took_ns, Bytes error_code) {
  if (const auto keys = std::exchange(session.blocked->keys, nullptr)) {
    const Request request{&session, &keys->spec, keys->words.args()};
    const bool has_lost_right = error_code == "NOPERM";
    executor_.clock().account(request,
                              {.outcome = has_lost_right ? Outcome::kRejected : Outcome::kRan,
                               .ns = keys->took_ns + took_ns,
                               .error_code = error_code,
                               .after_wait = true});
    executor_.clock().weigh_for_slot(request, reply.bytes());
  }
  executor_.answer(session, reply);
}

int64_t WaitingClients::next_wake_ms() const {
  const int64_t pause_ends_ms = paused_.empty() ? INT64_MAX : server_.pause.until_ms();
  return std::min(blocked_.next_ms(), pause_ends_ms);
}

void WaitingClients::wake_due(int64_t now_ms) {
  for (uint64_t client = 0; (client = blocked_.due(now_ms)) != 0;) {
    BlockedWord& word = blocked_.find(client)->info().blocked;
    if (word.claim(word.current())) {
      wake(client, Wake::kTimeout);
    } else {
      blocked_.forget_time(client);  // a message that wakes it is on its way
    }
  }
  if (!paused_.empty() && server_.pause.until_ms() <= now_ms) resume_paused();
}

// -- any thread

void WaitingClients::post_wake(uint64_t client, Wake how) {
  executor_.port().post_call([this, client, how] { wake(client, how); });
}

void WaitingClients::post_resume() {
  executor_.port().post_call([this] {
    executor_.lease_waits().look();
    resume_parked();
    resume_paused();
    resume_publishers();
  });
}

bool wake_client(ClientInfo& info, Wake how) {
  Executor* const home = info.executor;
  if (home == nullptr || !info.blocked.claim(info.blocked.current())) return false;
  home->waiting().post_wake(info.id, how);
  return true;
}

}  // namespace cobnut
