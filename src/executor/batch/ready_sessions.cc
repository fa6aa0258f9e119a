#include "executor/batch/ready_sessions.h"

#include "executor/session_steps.h"

namespace cobnut {

void ReadySessions::answer(Session& session, Output& reply) {
  append_reply(session, reply);
  session.push_kept();
  if (session.on_completed()) ready(session);
}

void ReadySessions::take_out(Session& session) {
  if (session.state() == Session::State::kReady) {
    Session** link = &head_;
    Session* previous = nullptr;
    while (*link != &session) {
      previous = *link;
      link = &previous->next_ready;
    }
    *link = session.next_ready;
    if (tail_ == &session) tail_ = previous;
    session.take_turn();
  }
}

void ReadySessions::forget(Session& session) {
  take_out(session);
  if (session.in_turn) std::erase(touched_, &session);
  session.in_turn = false;
}

}  // namespace cobnut
