// Two lists of one loop's sessions. The first has the sessions with commands to run, in the order
// in which they will run. The second has those whose output is written at the end of the loop's
// turn. Owner: the loop's thread.
#pragma once

#include <vector>

#include "clients/session.h"

namespace cobnut {

// The interface through which the executor writes to and closes connections. net/ implements it.
class Flusher {
 public:
  virtual ~Flusher() = default;
  // Writes as much as the socket takes; the rest stays in session.output. May close the session.
  virtual void flush(Session& session) = 0;
  virtual void close(Session& session) = 0;  // closes at once, and drops unsent replies
};

class ReadySessions {
 public:
  bool empty() const { return head_ == nullptr; }

  // Appends a session that has received input, or may continue, to the end of the ready list.
  void ready(Session& session) {
    touch(session);
    if (session.state() != Session::State::kIdle || session.closing) return;
    session.make_ready();
    session.next_ready = nullptr;
    (head_ == nullptr ? head_ : tail_->next_ready) = &session;
    tail_ = &session;
  }
  // Puts the session at the front of the ready list. REQUIRES: pop() has just returned it.
  void ready_first(Session& session) {
    session.make_ready();
    session.next_ready = head_;
    if (head_ == nullptr) tail_ = &session;
    head_ = &session;
  }
  Session* pop() {  // returns nullptr if no session is ready
    Session* const session = head_;
    if (session == nullptr) return nullptr;
    head_ = session->next_ready;
    if (head_ == nullptr) tail_ = nullptr;
    session->take_turn();
    touch(*session);
    return session;
  }
  // Gives the session the reply that it waited for, and makes it ready again.
  void answer(Session& session, Output& reply);

  // Notes that the session's input or output has changed. At the end of the turn, its output is
  // written and its input buffer is tidied up.
  void touch(Session& session) {
    if (session.in_turn) return;
    session.in_turn = true;
    touched_.push_back(&session);
  }
  // Returns the sessions passed to touch(). At the end of the turn, the caller clears
  // Session::in_turn of each, and then calls clear_touched().
  const std::vector<Session*>& touched() const { return touched_; }
  void clear_touched() { touched_.clear(); }

  void take_out(Session& session);  // removes the session from the ready list, if it is there
  void forget(Session& session);

 private:
  Session* head_ = nullptr;
  Session* tail_ = nullptr;
  std::vector<Session*> touched_;
};

}  // namespace cobnut
