// Two lists of one loop: the sessions that have something to run, in the order of their turns, and
// those whose output is written at the end of the loop's turn. Owner: the loop's thread.
#pragma once

#include <vector>

#include "clients/session.h"

namespace cobnut {

// What the executor needs of the network. net/ implements it.
class Flusher {
 public:
  virtual ~Flusher() = default;
  // Writes as much as the socket takes; the rest stays in session.output. May close the session.
  virtual void flush(Session& session) = 0;
  virtual void close(Session& session) = 0;  // at once; replies that are not written are dropped
};

class ReadySessions {
 public:
  bool empty() const { return head_ == nullptr; }

  // The session has received something, or may go on. It gets its turn after the others.
  void ready(Session& session) {
    touch(session);
    if (session.state() != Session::State::kIdle || session.closing) return;
    session.make_ready();
    session.next_ready = nullptr;
    (head_ == nullptr ? head_ : tail_->next_ready) = &session;
    tail_ = &session;
  }
  // It gets the next turn. REQUIRES: pop() has just returned it.
  void ready_first(Session& session) {
    session.make_ready();
    session.next_ready = head_;
    if (head_ == nullptr) tail_ = &session;
    head_ = &session;
  }
  Session* pop() {  // nullptr: none is ready
    Session* const session = head_;
    if (session == nullptr) return nullptr;
    head_ = session->next_ready;
    if (head_ == nullptr) tail_ = nullptr;
    session->take_turn();
    touch(*session);
    return session;
  }
  // The session gets the reply that it waited for, and goes on.
  void answer(Session& session, Output& reply);

  // The session's input or output has changed. The end of the turn writes the output, and tidies up
  // the input.
  void touch(Session& session) {
    if (session.in_turn) return;
    session.in_turn = true;
    touched_.push_back(&session);
  }
  // The end of the turn clears Session::in_turn of each, and then calls clear_touched().
  const std::vector<Session*>& touched() const { return touched_; }
  void clear_touched() { touched_.clear(); }

  void take_out(Session& session);  // it is not ready any more, if it was
  void forget(Session& session);

 private:
  Session* head_ = nullptr;
  Session* tail_ = nullptr;
  std::vector<Session*> touched_;
};

}  // namespace cobnut
