// Decides whether a session's replies may be sent. They stay in its output until all of these
// conditions hold:
//
//   the lease     This master's lease held after the commands ran (I24). The process may have been
//                 stopped at any instruction, and a replica may have taken over meanwhile. So the
//                 loop reads the lease when its turn begins, and again before the replies leave.
//   the backups   The backups have the changes that the replies show (I28, I54).
//   the disk      With appendfsync always, the disk has these changes too.
//   the kernel    The kernel has the session's own writes, which the gate itself hands over (W10).
//   the settings  The file settings.kept has the users, maps and options that the session changed.
//
// A condition can also fail permanently. It is then unknown whether the client's writes will
// survive, so its replies are dropped and it is disconnected.
//
// Session::reply_needs says what a session's replies depend on. Owner: the loop's thread; any
// thread may call positions_moved().
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "command_api/command.h"
#include "command_api/request.h"
#include "executor/batch/ready_sessions.h"
#include "executor/stats/request_clock.h"
#include "executor/waits/doorbell.h"
#include "server_state/backup_state.h"
#include "server_state/server.h"

namespace cobnut {

class ReplyGate {
 public:
  ReplyGate(Server& server, Mailbox& mailbox, ReadySessions& sessions, Flusher& flusher,
            LoopCounters& counters, RequestClock& clock)
      : server_(server),
        sessions_(sessions),
        flusher_(flusher),
        counters_(counters),
        clock_(clock),
        bell_(mailbox, [this] { look(); }) {}

  // Returns true if the session's output must be held back for now. The gate flushes the session
  // when the wait ends. A session that waits for the backups or the disk runs no further command
  // until then.
  bool withholds(Session& session) { return session.reply_needs.any && judge(session); }
  // Checks the withheld sessions again, because a condition may now be met or may have failed.
  void look();
  void positions_moved() { bell_.ring(); }
  void forget(Session& session);
  bool empty() const { return withheld_.empty(); }
  // Adds the replies that have waited for long to `counts` (metrics/wait_kind.h).
  void count_long_waits(WaitCounts& counts);

  // -- Checks of the master's lease, in a cluster or a failover group
  // Reads the lease at the start of a turn. If it has expired, commands on data wait from now on.
  void begin_turn(int64_t now_ms);
  // Makes the replies of these sessions wait for a new lease, if the lease has expired since
  // begin_turn().
  void check_turn(std::span<Session* const> sessions);
  // Like check_turn(), for a command that ran outside of this turn's batches. `lease_losses` is the
  // value of ClusterState::lease_losses before the command ran.
  void check(Session& session, uint32_t lease_losses);
  // Reads the lease again, before commands that have waited for a new lease run in this turn.
  void renew_turn();

 private:
  bool judge(Session& session);
  bool waits_for_lease(Session& session);
  bool waits_for_position(Session& session);
  bool still_waits(Session& session);

  Server& server_;
  ReadySessions& sessions_;
  Flusher& flusher_;
  LoopCounters& counters_;
  RequestClock& clock_;
  Doorbell bell_;
  std::vector<Session*> withheld_;
  // End of the lease under which this turn runs, or INT64_MAX if there is no lease to check.
  int64_t lease_until_ms_ = INT64_MAX;
  uint32_t lease_losses_ = 0;  // ClusterState::lease_losses when the turn began
  ReplyNeeds oldest_needs_;    // the needs of the oldest reply that count_long_waits() has seen
  WaitAge oldest_age_;
};

// Returns true if the command's reply reveals keys, so that it must wait for their changes. Admin
// commands do not wait, so operators get answers while the disk is full. DEBUG does wait, because
// it may change keys. DBSIZE, the only fast read-only command over all shards, waits only if
// replies wait for backups.
inline bool reply_reveals_keys(const CommandSpec& spec, const BackupState& backups) {
  const bool operates = (spec.flags & (kAdmin | kWrite | kSystem)) == kAdmin;
  const bool counts = spec.route == Route::kAll && (spec.flags & kReadonly) && (spec.flags & kFast);
  return !operates && (!counts || backups.gates_replies.load());
}
// An admin command waits too if it has changed data, as MAP.STORE DROP does.
inline bool reply_awaits_changes(const Request& request, const BackupState& backups) {
  return reply_reveals_keys(*request.spec, backups) ||
         (flags_of(*request.spec, request.args.argv()) & kMayReplicate) != 0;
}

// Returns true if the command may have written. A write that changed nothing counts too, because it
// confirms what another client has written.
inline bool may_have_written(const CommandSpec& spec) {
  return spec.route == Route::kQueued ||
         ((spec.flags & (kWrite | kMayReplicate)) && !(spec.flags & (kReadonly | kPubsub)));
}
// Returns the AOF position that the kernel must have before the command's reply leaves, or 0 (W10).
// REQUIRES: the command's changes have been appended to the AOF.
inline uint64_t position_of_write(const CommandSpec& spec, const Server& server) {
  if (!may_have_written(spec) || !server.aof.gates_writes()) return 0;
  return server.aof.log->appended();
}

// Returns true for ASK, the only refusal whose reply waits. ASK sends a client to the migration
// target, so this master's successor must know that the key has moved there.
inline bool shows_absent_key(Bytes error_tag) { return code_of_error_tag(error_tag) == "ASK"; }

// Makes the session's output wait for all changes made so far. Use it for a reply or a push that
// may show changes of any shard.
void need_all_changes(Session& session, const Server& server, Awaits which = kAwaitsAll);
// Makes an ASK reply wait until the backups have all removals of outbox entries, which no other
// reply waits for. A successor that still had the key's entry would send it to the store, and
// overwrite the writes of the migration target.
void need_outbox_removals(Session& session, const Server& server);

}  // namespace cobnut
