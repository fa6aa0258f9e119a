// Runs the commands of one loop's connections. It takes the next commands of all sessions that have
// some, and runs them as one batch, so that they lock each shard once and their cache misses
// overlap:
//
//   gather   takes about 32 commands: parses them, finds their rows, hashes their keys and locks
//            the shards. A command that only reads shares its shards with other loops. A command
//            with the name or the key of the one before it reuses what was found for that one. The
//            last session may take the batch above 32, so that no other client's command runs
//            inside its pipeline.
//   warm     fetches into the cache what the commands will read (batch/prefetcher.h)
//   run      runs the commands in order, each with its whole reply: a reply that was written later
//            could show half of another client's change
//   unlock   unlocks the shards
//
// Commands of one session take effect in the order in which they were sent. If a shard is busy, the
// batch passes over that session. It comes first in the next batch, which is empty then and can
// wait some microseconds for its shards (shard/ordered_lock.h). If they stay busy, the command goes
// into the shard's queue, or through the sequencer if it needs several, and the session waits for
// the reply. Commands marked kSolo run by themselves, between batches.
//
// What follows MULTI is queued while a batch is gathered, since it needs no shard. EXEC then joins
// the batch, if each command of its queue could. Scripts run when the batch has unlocked its shards
// (deferred/script_queue.h). Both fetch the keys that they name, as a batch does.
//
// What gather computed is only a hint, except that the shards are held. Client state, AUTH and
// memory are checked again when the command runs. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "command_api/request.h"
#include "executor/batch/prefetcher.h"
#include "executor/call.h"
#include "executor/deferred/deferred_command.h"
#include "executor/home_loop.h"
#include "executor/locks/route.h"
#include "server_state/server.h"

namespace cobnut {

class Executor final : private LoopWaker {
 public:
  Executor(Server& server, size_t loop_index, Mailbox& mailbox, Flusher& flusher);
  ~Executor();
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  HomeLoop& home() { return home_; }
  DeferredCommands& deferred() { return deferred_; }

  // Everything that a loop does after a poll: its inbox, its run queue, batches of commands, one
  // write for each session, then reset() of the arena. `clock_ms` is the monotonic time at the
  // start of the turn. The loop knows it already, so that a batch of one command need not read the
  // clock. True: there was work.
  bool run_turn(int64_t clock_ms);
  // True: run_turn() has more to do at once (it was cut to stay short).
  bool has_work() const { return !home_.sessions.empty() || !home_.mailbox.idle(); }

  // A batch with so many commands takes no further session, and one session adds at most so many.
  // With 16 a lookup takes 40 % longer.
  static constexpr size_t kBatchCommands = 32;
  static constexpr size_t kBatchCommandsMax = 2 * kBatchCommands - 1;
  // The same limit for keys. So many are fetched into the cache at a time.
  static constexpr size_t kBatchKeys = Prefetcher::kEntriesAtOnce;
  // Beside other loops, each key of a write to several keys counts so often against that limit.
  static constexpr size_t kWrittenKeyWeight = 5;
  // A batch ends when so many sessions have found a shard busy.
  static constexpr size_t kBusyMax = 4;
  // Bytes received in a turn. Above it the turn's commands run early, so that the arena stays in
  // the processor's cache.
  static constexpr size_t kTurnBytes = 1024 * 1024;
  // Bytes in the arena after which a turn ends.
  static constexpr size_t kArenaMax = 4 * 1024 * 1024;
  // Bytes of replies that a client has not read. Above it the session runs no command, until the
  // client has read down to kOutputResume. It still receives: many clients send a whole pipeline
  // before they read, and would wait for ever if nobody took it.
  static constexpr size_t kOutputStall = 1024 * 1024;
  static constexpr size_t kOutputResume = kOutputStall / 2;
  // Bytes of input that are kept for a client that has not authenticated yet.
  static constexpr size_t kUnauthenticatedInputMax = 1024 * 1024;
  // Bytes of replies that are written at once, and not only at the end of the turn.
  static constexpr size_t kFlushEarly = 128 * 1024;

 private:
  enum class Gathered : uint8_t {
    kTaken,      // in the batch
    kTakenLast,  // the same, and what follows has to wait for the next batch
    kAnswered,   // it needed no batch
    kNothing,    // nothing more to run now: incomplete, closing, or waiting
    kLater,      // in a following batch
    kFull,       // the same, since it has had its share of this one
    kBusy,       // the same, since a shard is busy
    kSolo,       // next, when this batch is done
  };

  // -- LoopWaker
  void resume_clients() override;
  void positions_moved() override;
  void refuse_queued() override;

  void run_batch();  // gathers one batch, and runs it
  void end_of_turn();
  size_t input_limit(const Session& session) const;

  // -- gathering (executor_gather.cc). `first`: the batch has nothing of this session yet.
  bool gather_session(Session& session);
  Gathered gather_requests(Session& session);
  Gathered gather_one(Session& session, const ParserLimits& limits, Request& request, bool first);
  Gathered gather_apart(Session& session, Request& request, bool first);
  Gathered take_if_free(Session& session, Request& request, bool first, bool locked);
  Gathered take(Session& session, const Request& request);
  Gathered meet_busy_shard(Session& session, Request& request);
  LockResult await_shards(const Request& request, LockMode mode);
  // The session waits. If it has requests in the batch, it asks again when those have run.
  Gathered postpone(Session& session, PauseReason reason, bool first);
  RequestParser::Outcome parse_next(Session& session, const ParserLimits& limits);
  void fail_protocol(Session& session);
  const CommandSpec* find_row(const Request& request) const;
  bool repeats_key(const Request& request, size_t key_at) const;
  void fill_only_key(Request& request, size_t key_at);
  void fill_keys(Request& request);  // finds and hashes its keys
  bool lock_key(const Request& request, size_t key);
  bool lock_keys(Request& request);
  bool lock_known_keys(const Request& request);
  Gathered gather_ahead(Session& session, Request& request);
  void expect_shards(const Args& args, LockMode mode) const;
  bool lock_until(size_t end);
  bool has_targets(const Request& request) {
    return !home_.locks.have_waiters() || lock_targets(request);
  }
  bool lock_targets(const Request& request);

  // -- MULTI and what follows it are answered while the batch is gathered
  bool answers_at_once(Session& session) const;
  void begin_transaction(const Request& multi);
  void queue_at_once(const Request& request);
  void note_answered(const Request& request);
  void write_owed(Session& session);
  bool join_batch(const Request& exec);

  // -- running
  void begin_run();  // gives the locked shards their time, and begins to record changes
  void record_effects();
  const Call::Locks& held(const Request& request) const { return held_[request.shares]; }
  void run_gathered();
  void run_requests();
  void run_one(const Request& request);
  template <bool kHasModes>
  Outcome run_into(const Request& request, Output& output);
  void run_with_modes(const Request& request, Bytes refused);
  void run_transaction(const Request& exec);
  void heed_alerts(Session& session);  // other threads raise them: CLIENT KILL, new permissions
  bool may_wake_clients(const Request& request) const;  // it has just run in the batch
  void serve_blocked_clients();
  void note_not_run(const Request& request, Outcome outcome, const Reply& reply);
  std::span<Request> requests_after(const Request& request);  // in the batch, from the same session
  void take_back(std::span<Request> requests);
  void retry_exclusive(const Request& request);
  void send_to_wait(const Request& request);
  void gate_replies();  // makes the batch's replies wait for the changes that they show
  void open_output(Session& session) {
    if (writing_ != &session) switch_output(session);
  }
  void switch_output(Session& session);
  void close_output();

  // -- between batches
  Gathered run_solo(Session& session, Request& request);
  void gather_script(Session& session, const Request& request);

  // fixed after construction
  Server& server_;
  Flusher& flusher_;
  // A shard's fields are seldom in this core's cache: other loops use them, or there are too many.
  const bool are_shards_cold_ = server_.counters.size() > 1 || server_.shards.outgrow_cache();

  // this loop
  HomeLoop home_;
  DeferredCommands deferred_{home_};
  Prefetcher prefetcher_{server_.shards};
  WantedShards wanted_{server_};
  int64_t active_ms_ = 0;       // monotonic; of the turn, for idle times
  Session* writing_ = nullptr;  // its output is open on the arena

  // the current batch
  Request batch_[kBatchCommandsMax];
  Position positions_[kBatchCommandsMax];  // for requests with one key
  size_t batch_size_ = 0;
  size_t batch_keys_ = 0;
  Call::Locks held_[2] = {};         // indexed by Request::shares
  bool batch_shares_value_ = false;  // two neighbours may name members of one value
  // For the session that is being gathered: kShares or 0, and whether requests are taken before
  // their shards are locked.
  uint64_t shared_flag_ = 0;
  bool locks_later_ = false;
  size_t locked_count_ = 0;  // requests that have their shards
  size_t busy_count_ = 0;    // sessions that have found a shard busy
  size_t first_passes_ = 0;  // batches in a row that have passed over their first session
  // Replies to MULTI and to what follows it, owed to the session that is being gathered.
  bool owes_ok_ = false;
  size_t owes_queued_ = 0;
  std::vector<Session*> later_;          // sessions that go on in a following batch
  std::vector<Session*> passed_over_;    // the same, but they come first there
  std::vector<const Request*> refused_;  // if the batch is recorded
};

}  // namespace cobnut
