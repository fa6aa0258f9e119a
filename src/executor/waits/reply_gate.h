// Whether the replies of a session may leave. They stay in its output until all of these hold:
//
//   the lease     This master's lease held after the commands ran (I24). The process may have been
//                 stopped at any instruction, and a replica may have taken over meanwhile. So the
//                 loop reads the lease when its turn begins, and again before the replies leave.
//   the backups   They have the changes that the replies show (I28).
//   the disk      It has these changes too, with appendfsync always. With the other policies, the
//                 kernel has the changes of the session's writes. The gate writes them (W10).
//
// A condition can also be lost for good. Then nobody knows whether the client's writes last: its
// replies are dropped, and it is disconnected.
//
// Session::reply_needs says what a session's replies depend on. Owner: the loop's thread; any
// thread may call positions_moved().
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "command_api/command.h"
#include "executor/batch/ready_sessions.h"
#include "executor/waits/doorbell.h"
#include "server_state/backup_state.h"
#include "server_state/server.h"

namespace cobnut {

class ReplyGate {
 public:
  ReplyGate(Server& server, Mailbox& mailbox, ReadySessions& sessions, Flusher& flusher,
            LoopCounters& counters)
      : server_(server),
        sessions_(sessions),
        flusher_(flusher),
        counters_(counters),
        bell_(mailbox, [this] { look(); }) {}

  // Whether the session's output has to stay here for now. The gate flushes the session when that
  // has ended. One that waits for the backups or the disk runs no further command until then.
  bool withholds(Session& session) { return session.reply_needs.any && judge(session); }
  void look();  // a condition may be met or lost now
  void positions_moved() { bell_.ring(); }
  void forget(Session& session);
  bool empty() const { return withheld_.empty(); }
  void count_long_waits(WaitCounts& counts);  // for the census (metrics/wait_kind.h)

  // -- the lease, in cluster mode
  // If the lease has run out, commands with keys wait from here on.
  void begin_turn(int64_t now_ms);
  // The replies of these sessions need a new lease, if it has run out since begin_turn().
  void check_turn(std::span<Session* const> sessions);
  // The same for a command that ran elsewhere. `lease_losses`: as they were before it ran.
  void check(Session& session, uint32_t lease_losses);
  // Commands that have waited for a new lease are about to run in this turn.
  void renew_turn();

 private:
  bool judge(Session& session);
  bool waits_for_lease(Session& session);
  bool waits_for_position(Session& session);

  Server& server_;
  ReadySessions& sessions_;
  Flusher& flusher_;
  LoopCounters& counters_;
  Doorbell bell_;
  std::vector<Session*> withheld_;
  int64_t lease_until_ms_ = INT64_MAX;  // under which this turn runs; INT64_MAX: none to check
  uint32_t lease_losses_ = 0;           // when the turn began
  ReplyNeeds oldest_needs_;             // of the oldest reply that a census has met
  WaitAge oldest_age_;
};

// Whether a reply tells of keys, so that it waits for their changes. Operators get their answers
// while the disk is full, though not to DEBUG, which may change keys. DBSIZE is the one fast
// command over all shards that only reads. It answers too, unless replies wait for backups.
inline bool tells_of_keys(const CommandSpec& spec, const BackupState& backups) {
  const bool operates = (spec.flags & (kAdmin | kWrite | kSystem)) == kAdmin;
  const bool counts = spec.route == Route::kAll && (spec.flags & kReadonly) && (spec.flags & kFast);
  return !operates && (!counts || backups.gates_replies.load());
}

// A write that has changed nothing counts too, since it confirms what another client has written.
inline bool may_have_written(const CommandSpec& spec) {
  return spec.route == Route::kQueued ||
         ((spec.flags & (kWrite | kMayReplicate)) && !(spec.flags & (kReadonly | kPubsub)));
}
// What a reply awaits if its command may have written (W10). REQUIRES: the changes are appended.
inline AwaitedPositions needs_of_write(const CommandSpec& spec, const Server& server) {
  if (!may_have_written(spec) || !server.aof.gates_writes()) return {};
  return {.disk = server.aof.log->appended()};
}

// The one refusal that waits. ASK sends a client to the target, so the successor of this master
// must know that the key has gone there.
inline bool shows_absent_key(Bytes error_tag) { return code_of_error_tag(error_tag) == "ASK"; }

// A reply or a push shows changes of any shard, so it waits for all that were made until now.
void need_all_changes(Session& session, const Server& server, Awaits which = kAwaitsBoth);
// ASK hands a key on. No other reply waits for the removal of an entry from the outbox, but a
// successor that still had the key's entry would send it over the writes of the target.
void need_outbox_removals(Session& session, const Server& server);

}  // namespace cobnut
