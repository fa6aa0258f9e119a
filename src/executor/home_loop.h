// The loop that a client belongs to, as the client's commands see it: ClientInfo::home. It has the
// loop's clock, its lists of sessions, and the four ways in which a client waits:
//
//   postponed  before a command: the request stays in the input (waits/pause_reason.h)
//   blocked    inside a command: for a key, for replicas or for the disk
//   signals    before or after a command: for a store or a cold value (waits/fetch.h)
//   gate       after a command: the reply stays in the output
//
// None of these runs a command; executor.h does. Owner: the loop's thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/arena.h"
#include "executor/batch/ready_sessions.h"
#include "executor/locks/batch_locks.h"
#include "executor/stats/command_clock.h"
#include "executor/tasks/task_scheduler.h"
#include "executor/waits/blocked_clients.h"
#include "executor/waits/postponed_requests.h"
#include "executor/waits/reply_gate.h"
#include "executor/waits/signal_waits.h"
#include "server_state/server.h"

namespace cobnut {

class CommandLocks;
class LoopReads;

struct HomeLoop {
  HomeLoop(Server& its_server, size_t loop_index, Mailbox& its_mailbox, Flusher& flusher);
  HomeLoop(const HomeLoop&) = delete;
  HomeLoop& operator=(const HomeLoop&) = delete;

  // -- for a session in kDeferred, whose command has run elsewhere
  void complete(Session& session, Output& reply);
  void begin_wait(Session& session);  // the command has begun to wait for keys

  // When wake_due() is to be called, monotonic ms; INT64_MAX: not at all.
  int64_t next_wake_ms() const {
    return std::min({blocked.next_wake_ms(), postponed.next_wake_ms(), signals.next_wake_ms()});
  }
  void wake_due(int64_t now_ms);

  // The session is about to be destroyed. REQUIRES: its state is neither kDeferred nor
  // kBlocked.
  void forget(Session& session);

  Server& server;
  const size_t index;  // in Server::loops
  Mailbox& mailbox;
  LoopCounters& counters;
  Arena arena;  // for one turn of the loop
  ReadySessions sessions;
  CommandClock clock;
  BatchLocks locks;
  CommandLocks* script_shards = nullptr;  // set while a script has the script lock
  PostponedRequests postponed;
  SignalWaits signals{mailbox};
  LoopReads* cold = nullptr;  // only with a tier
  ReplyGate gate;
  BlockedClients blocked;
  TaskScheduler tasks{mailbox, counters};
};

// Wakes a blocked client, whichever loop it is on. False: it is not blocked, or another thread
// wakes it already. Any thread.
bool wake_client(ClientInfo& info, UnblockReason how);

}  // namespace cobnut
