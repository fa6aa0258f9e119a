// The clients of one loop that wait while the loop serves others: those that a command of theirs
// has blocked (blocking.h), those that CLIENT PAUSE stops (pause.h), and those that publish too
// much (channels.h). Owner: the loop's thread, but any thread may call post_wake() and
// post_resume().
#pragma once

#include <cstdint>
#include <vector>

#include "clients/blocking.h"
#include "command/command.h"

namespace cobnut {

class Completion;
class Executor;
struct Request;

class WaitingClients {
 public:
  WaitingClients(Server& server, Executor& executor) : server_(server), executor_(executor) {}

  // -- CLIENT PAUSE
  void pause(Session& session) { hold_back(session, paused_); }
  void resume_paused() { let_go(paused_); }  // all try again, and may have to wait again

  // -- PUBLISH while too much is on its way to subscribers (C3 in channels.h)
  void publish_later(Session& session) { hold_back(session, publishers_); }
  void resume_publishers() { let_go(publishers_); }

  void forget_held_back(Session& session);  // for either reason

  // -- commands that have left the input, and then found that they must wait (slot_waits.h)
  void park(Completion& command) { parked_.push_back(&command); }
  void resume_parked();

  // -- blocked by a command
  void block(Session& session);  // as session.blocked says
  // The session ends while it is blocked. False: a message that wakes it is on its way, and
  // Session::on_completed() will be called when it arrives (B4).
  bool end_block(Session& session);
  // Wakes a blocked client. REQUIRES: the caller has claimed it (B2).
  void wake(uint64_t client, Wake how);
  // The same for one that got something from a key that it waited for.
  void served(const KeyWait& wait, Output& reply, uint64_t took_ns, Bytes error_code);

  // When wake_due() is to be called, monotonic ms; INT64_MAX: not at all.
  int64_t next_wake_ms() const;
  void wake_due(int64_t now_ms);

  // -- any thread: the same, by a message to the loop
  void post_wake(uint64_t client, Wake how);
  void post_resume();

 private:
  void hold_back(Session& session, std::vector<Session*>& among);
  void let_go(std::vector<Session*>& held_back);
  void unblock(Session& session);
  void end_wait(Session& session, Output& reply, uint64_t took_ns, Bytes error_code);

  Server& server_;
  Executor& executor_;
  BlockedSessions blocked_;
  std::vector<Session*> paused_;
  std::vector<Session*> publishers_;
  std::vector<Completion*> parked_;
};

}  // namespace cobnut
