// Runs the commands of one loop's connections. It takes the next commands of all ready sessions and
// runs them as one batch, so that each shard is locked once and their cache misses overlap. A batch
// has four phases:
//
//   gather   Takes about 32 commands: parses them, looks up their CommandSpec, hashes their keys
//            and locks the shards. A read-only command takes shared locks. A command with the same
//            name or key as the previous one reuses that lookup. The last session may take the
//            batch above 32, so that no other client's command runs inside its pipeline.
//   warm     Prefetches what the commands will read (batch/prefetcher.h).
//   run      Runs the commands in order. Each writes its whole reply at once, because a reply
//            written later could show half of another client's change.
//   unlock   Unlocks the shards.
//
// Commands of one session take effect in the order in which they were sent. If a shard is busy, the
// batch skips that session. The session goes first in the next batch, which is still empty and so
// can wait some microseconds for the shards (shard/ordered_lock.h). If they stay busy, the command
// goes into the shard's queue, or through the sequencer if it needs several shards, and the session
// waits for the reply. Commands marked kSolo run by themselves, between batches.
//
// The commands after MULTI need no shard, so they are queued while a batch is gathered. EXEC then
// joins the batch if each of its queued commands could. Scripts run after the batch has unlocked
// its shards (deferred/script_queue.h). EXEC and scripts prefetch the keys that they name, as a
// batch does.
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

  // Does all work of one loop iteration after the poll: handles the inbox and the run queue, runs
  // batches of commands, writes once to each session, and resets the arena. Returns true if there
  // was any work. `clock_ms` is the monotonic time at the start of the turn. The caller passes it
  // so that a batch of one command need not read the clock.
  bool run_turn(int64_t clock_ms);
  // Returns true if run_turn() has work left, for example because it stopped early to stay short.
  bool has_work() const { return !home_.sessions.empty() || !home_.mailbox.idle(); }

  // A batch with this many commands takes no further session, and one session adds at most this
  // many. With a limit of 16, a key lookup takes 40 % longer.
  static constexpr size_t kBatchCommands = 32;
  static constexpr size_t kBatchCommandsMax = 2 * kBatchCommands - 1;
  // A batch with this many keys takes no further session, and a session stops adding commands after
  // this many keys. It is the number of keys that are prefetched at a time.
  static constexpr size_t kBatchKeys = Prefetcher::kEntriesAtOnce;
  // If shards_miss_cpu_cache_ is true, as with several loops, each key of a multi-key write counts
  // this many times against kBatchKeys.
  static constexpr size_t kWrittenKeyWeight = 5;
  // A batch stops gathering when this many sessions have found a shard busy.
  static constexpr size_t kBusyMax = 4;
  // When a turn has received more bytes than this, its commands run early, so that the arena stays
  // in the CPU cache.
  static constexpr size_t kTurnBytes = 1024 * 1024;
  // A turn ends when it has used this many bytes of the arena.
  static constexpr size_t kArenaMax = 4 * 1024 * 1024;
  // A session with more bytes of unsent replies than this runs no command until they drop to
  // kOutputResume. It still receives input, because many clients send a whole pipeline before they
  // read, and would otherwise block for ever.
  static constexpr size_t kOutputStall = 1024 * 1024;
  static constexpr size_t kOutputResume = kOutputStall / 2;
  // Maximum bytes of buffered input for a client that has not authenticated yet.
  static constexpr size_t kUnauthenticatedInputMax = 1024 * 1024;
  // A session with more bytes of replies than this is flushed right after the batch, instead of at
  // the end of the turn.
  static constexpr size_t kFlushEarly = 128 * 1024;

 private:
  enum class Gathered : uint8_t {
    kTaken,      // The request is in the batch.
    kTakenLast,  // The request is in the batch, and the session's next one must wait.
    kAnswered,   // The request was answered without a batch.
    kNothing,    // The session has no complete request, is closing, or is waiting.
    kLater,      // The request is left for a later batch.
    kFull,       // The session has used its share of this batch, and continues in a later one.
    kBusy,       // A shard is busy, so the request is left for a later batch.
    kSolo,       // The request needs an empty batch, and goes first after this one.
  };

  // -- Overrides of LoopWaker
  void resume_clients() override;
  void positions_moved() override;
  void refuse_queued() override;

  void run_batch();  // gathers one batch, and runs it
  void end_of_turn();
  size_t input_limit(const Session& session) const;

  // -- Gathering a batch (executor_gather.cc). The parameter `first` is true if the batch has no
  // request of this session yet.
  bool gather_session(Session& session);
  Gathered gather_requests(Session& session);
  Gathered gather_one(Session& session, const ParserLimits& limits, Request& request, bool first);
  Gathered gather_apart(Session& session, Request& request, bool first);
  Gathered take_if_free(Session& session, Request& request, bool first, bool locked);
  Gathered take(Session& session, const Request& request);
  Gathered meet_busy_shard(Session& session, Request& request);
  LockResult await_shards(const Request& request, LockMode mode);
  // Makes the session wait for `reason`. If the session already has requests in the batch, it does
  // not wait yet, and is checked again after those have run.
  Gathered postpone(Session& session, PauseReason reason, bool first);
  RequestParser::Outcome parse_next(Session& session, const ParserLimits& limits);
  void fail_protocol(Session& session);
  const CommandSpec* find_row(const Request& request) const;
  bool repeats_key(const Request& request, size_t key_at) const;
  void fill_only_key(Request& request, size_t key_at);
  void fill_keys(Request& request);  // finds and hashes the request's keys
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

  // -- MULTI and the commands queued after it, which are answered while the batch is gathered
  bool answers_at_once(Session& session) const;
  void begin_transaction(const Request& multi);
  void queue_at_once(const Request& request);
  void note_answered(const Request& request);
  void write_owed(Session& session);
  bool join_batch(const Request& exec);

  // -- Running a batch
  void begin_run();  // sets the time of the locked shards, and starts recording changes
  void record_effects();
  const Call::Locks& held(const Request& request) const { return held_[request.shares]; }
  void run_gathered();
  void run_requests();
  void run_one(const Request& request);
  template <bool kHasModes>
  Outcome run_into(const Request& request, Output& output);
  void run_with_modes(const Request& request, Bytes refused);
  void run_transaction(const Request& exec);
  // Handles the alerts that other threads raise for the session: CLIENT KILL, changed permissions,
  // or invalidations.
  void heed_alerts(Session& session);
  // Returns true if the request, which has just run in the batch, may have changed a key that a
  // blocked client waits for.
  bool may_wake_clients(const Request& request) const;
  void serve_blocked_clients();
  void note_not_run(const Request& request, Outcome outcome, const Reply& reply);
  // Returns the requests of the same session that follow `request` in the batch.
  std::span<Request> requests_after(const Request& request);
  void take_back(std::span<Request> requests);
  void retry_exclusive(const Request& request);
  void send_to_wait(const Request& request);
  // Makes the batch's replies wait for the AOF and backups (waits/reply_gate.h).
  void gate_replies();
  void open_output(Session& session) {
    if (writing_ != &session) switch_output(session);
  }
  void switch_output(Session& session);
  void close_output();

  // -- Commands that run between batches
  Gathered run_solo(Session& session, Request& request);
  void gather_script(Session& session, const Request& request);

  // -- Fixed after construction
  Server& server_;
  Flusher& flusher_;
  // True if a shard's fields are seldom in this core's cache, because other loops use them too or
  // because there are too many shards.
  const bool shards_miss_cpu_cache_ = server_.counters.size() > 1 || server_.shards.outgrow_cache();

  // -- State of this loop
  HomeLoop home_;
  DeferredCommands deferred_{home_};
  Prefetcher prefetcher_{server_.shards};
  WantedShards wanted_{server_};
  int64_t active_ms_ = 0;       // monotonic start time of the turn, used for clients' idle times
  Session* writing_ = nullptr;  // the session whose output is currently open on the arena

  // -- State of the current batch
  Request batch_[kBatchCommandsMax];
  Position positions_[kBatchCommandsMax];  // key position of each request that has only one key
  size_t batch_size_ = 0;
  size_t batch_keys_ = 0;
  // The batch's locks. Index 0 is for exclusive requests, and index 1 for those with
  // Request::shares.
  Call::Locks held_[2] = {};
  // True if two adjacent requests may use members of the same collection, which are then prefetched
  // together.
  bool batch_shares_value_ = false;
  // kShares if the session being gathered may take shared locks, otherwise 0.
  uint64_t shared_flag_ = 0;
  // True if requests of the session being gathered join the batch before their shards are locked.
  bool locks_later_ = false;
  size_t locked_count_ = 0;  // number of requests in the batch whose shards are locked
  size_t busy_count_ = 0;    // number of sessions that have found a shard busy
  size_t first_passes_ = 0;  // number of consecutive batches that have skipped their first session
  // The +OK for MULTI and the number of +QUEUED replies that have yet to be written to the session
  // being gathered.
  bool owes_ok_ = false;
  size_t owes_queued_ = 0;
  std::vector<Session*> later_;  // sessions that continue in a later batch
  // Sessions skipped for a busy shard, which go first in the next batch.
  std::vector<Session*> passed_over_;
  // Requests of the batch that did not run, so their replies need not wait. Those that got ASK are
  // left out. It is filled only while changes are being recorded.
  std::vector<const Request*> refused_;
};

}  // namespace cobnut
