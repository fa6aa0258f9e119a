// The clients of one loop that a command of theirs has blocked (clients/blocking.h): BLPOP, WAIT,
// WAITAOF and the like. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "clients/blocking.h"
#include "executor/batch/ready_sessions.h"
#include "executor/stats/command_clock.h"
#include "executor/waits/doorbell.h"

namespace cobnut {

class BlockedClients {
 public:
  BlockedClients(Server& server, Mailbox& mailbox, ReadySessions& sessions, CommandClock& clock,
                 LoopCounters& counters);

  void block(Session& session);  // as session.blocked says
  // The session ends while it is blocked. False: a message that wakes it is on its way, and
  // Session::on_completed() will be called when it arrives (B4).
  bool end_block(Session& session);
  // Wakes a blocked client. REQUIRES: the caller has claimed it (B2).
  void wake(uint64_t client, UnblockReason how);
  void post_wake(uint64_t client, UnblockReason how);  // the same on any thread
  // The same for one that got something from a key that it waited for.
  void served(const KeyWait& wait, Output& reply, uint64_t took_ns, Bytes error_tag, Awaits awaits);

  // When wake_due() is to be called, monotonic ms; INT64_MAX: not at all.
  int64_t next_wake_ms() const { return blocked_.next_ms(); }
  void wake_due(int64_t now_ms);

  // -- WAITAOF
  void await_fsync(Session& session);       // the command has just blocked it
  void positions_moved() { bell_.ring(); }  // any thread

 private:
  void unblock(Session& session);
  void end_wait(Session& session, Output& reply, uint64_t took_ns, Bytes error_tag);
  void wake_fsync_waiters();

  Server& server_;
  Mailbox& mailbox_;
  ReadySessions& sessions_;
  CommandClock& clock_;
  LoopCounters& counters_;
  BlockedSessions blocked_;
  Doorbell bell_;
  // Some may not wait any more, and some may be here twice.
  std::vector<std::shared_ptr<ClientInfo>> fsync_waiters_;
};

}  // namespace cobnut
