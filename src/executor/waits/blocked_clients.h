// The clients of one loop that are blocked in a command such as BLPOP, WAIT or WAITAOF
// (clients/blocking.h). Owner: the loop's thread.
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

  void block(Session& session);  // starts the wait that session.blocked describes
  // Unblocks a session that is closing. Returns false if a message that wakes it is already on its
  // way. Session::on_completed() is then called when that message arrives (B4).
  bool end_block(Session& session);
  // Wakes a blocked client. REQUIRES: the caller has claimed it (B2).
  void wake(uint64_t client, UnblockReason how);
  void post_wake(uint64_t client, UnblockReason how);  // like wake(), but any thread may call it
  // Wakes a blocked client that was served from one of its keys, and gives it the reply.
  void served(const KeyWait& wait, Output& reply, uint64_t took_ns, Bytes error_tag, Awaits awaits);

  // Returns the monotonic time at which wake_due() must be called, or INT64_MAX if nothing is due.
  int64_t next_wake_ms() const { return blocked_.next_ms(); }
  void wake_due(int64_t now_ms);

  // -- Clients that are blocked in WAITAOF
  void await_fsync(Session& session);  // registers a session that WAITAOF has just blocked
  // Makes the loop check the clients in WAITAOF again. Any thread may call it.
  void positions_moved() { bell_.ring(); }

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
  // The clients in WAITAOF. The list may have duplicates, and clients that no longer wait.
  std::vector<std::shared_ptr<ClientInfo>> fsync_waiters_;
};

}  // namespace cobnut
