// The state of a client's own event loop that its commands use (ClientInfo::home). It holds the
// loop's clocks, its lists of sessions, and the four ways in which a client can wait:
//
//   postponed  before a command: the request stays in the input (waits/pause_reason.h)
//   blocked    inside a command: for a key, for replicas or for the disk
//   signals    before or after a command: for a store or a cold value (waits/fetch.h)
//   gate       after a command: the reply stays in the output
//
// None of these members runs a command. The Executor does that. Owner: the loop's thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/arena.h"
#include "executor/batch/ready_sessions.h"
#include "executor/locks/batch_locks.h"
#include "executor/stats/command_clock.h"
#include "executor/stats/request_clock.h"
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

  // Gives a session in State::kDeferred the reply of its deferred command, and resumes it.
  void complete(Session& session, Output& reply);
  void begin_wait(Session& session);  // blocks a deferred session whose command now waits for keys

  // Returns the monotonic time at which wake_due() must be called, or INT64_MAX if nothing is due.
  int64_t next_wake_ms() const {
    return std::min({blocked.next_wake_ms(), postponed.next_wake_ms(), signals.next_wake_ms()});
  }
  void wake_due(int64_t now_ms);

  // Removes all references to a session that is about to be destroyed.
  // REQUIRES: its state is neither kDeferred nor kBlocked.
  void forget(Session& session);
  // Removes all references to a session that moves to another loop. The gate of that loop must
  // judge its output anew. REQUIRES: the turn has ended, and its state is kIdle or kAwaitsLog.
  void release(Session& session);

  Server& server;
  const size_t index;  // this loop's index in Server::loops
  Mailbox& mailbox;
  LoopCounters& counters;
  Arena arena;  // scratch memory, reset after each turn of the loop
  ReadySessions sessions;
  CommandClock clock;
  RequestClock requests;
  BatchLocks locks;
  // The shard locks of the script that holds the script lock, when that script runs on this loop.
  CommandLocks* script_shards = nullptr;
  PostponedRequests postponed;
  SignalWaits signals{mailbox};
  LoopReads* cold = nullptr;  // this loop's disk reads of cold values; nullptr without a tier
  ReplyGate gate;
  BlockedClients blocked;
  TaskScheduler tasks{mailbox, counters};
};

// Wakes a blocked client on any loop. Returns false if the client is not blocked, or if another
// thread is already waking it. Any thread may call it.
bool wake_client(ClientInfo& info, UnblockReason how);

}  // namespace cobnut
