// Runs the commands of one loop's connections. It takes the next commands of all sessions that have
// some, and runs them as one batch, so that they enter each shard once and their cache misses
// overlap:
//
//   gather   takes about 32 commands: parses them, finds their rows, hashes their keys and enters
//            the shards. It never waits. A command with the name or the key of the one before it
//            reuses what was found for that one. The last session may take the batch above 32, so
//            that no other client's command runs inside its pipeline.
//   warm     fetches into the cache what the commands will read: lines of the table, entries, and
//            members of a large collection that several commands in a row use
//   run      runs the commands in order, each with its whole reply: a reply that was written later
//            could show half of another client's change
//   leave    leaves the shards
//
// Commands of one session take effect in the order in which they were sent. If a shard is busy, the
// session adds no more commands to the batch. When that command is the session's next one, it goes
// into the shard's queue, or through the sequencer if it needs several shards, and the session
// waits for the reply. Commands marked kSolo run alone, between batches.
//
// What follows MULTI is queued while a batch is gathered, since it needs no shard. EXEC then joins
// the batch, if each command of its queue could. Scripts run one after the other when the batch has
// left its shards. Both fetch the keys that they name, as warm() does.
//
// What gather computed is only a hint, except that the shards are held. Client state, AUTH and
// memory are checked again when the command runs. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <span>
#include <string>
#include <vector>

#include "base/arena.h"
#include "clients/session.h"
#include "command/effects.h"
#include "command/request.h"
#include "executor/command_clock.h"
#include "executor/waits/disk_waits.h"
#include "executor/waits/lease_waits.h"
#include "executor/waits/waiting_clients.h"
#include "process/server.h"
#include "shard/port.h"

namespace cobnut {

class Completion;
class SequencedCommand;

// What the executor needs of the network. net/ implements it.
class Flusher {
 public:
  virtual ~Flusher() = default;
  // Writes as much as the socket takes; the rest stays in session.output. May close the session.
  virtual void flush(Session& session) = 0;
  virtual void close(Session& session) = 0;  // at once; replies that are not written are dropped
};

class Executor final : private LoopWaker {
 public:
  Executor(Server& server, size_t loop_index, LoopPort& port, Flusher& flusher);
  ~Executor();
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  Server& server() { return server_; }
  LoopPort& port() { return port_; }
  const LoopPort& port() const { return port_; }
  Arena& arena() { return arena_; }
  LoopCounters& counters() { return counters_; }
  size_t loop_index() const { return loop_index_; }
  CommandClock& clock() { return clock_; }
  WaitingClients& waiting() { return waiting_; }
  DiskWaits& disk_waits() { return disk_waits_; }
  LeaseWaits& lease_waits() { return lease_waits_; }

  // The session has received something, or may go on. Its commands run in the next run_turn().
  void ready(Session& session);
  // Something other than a command changed the session's output or input: at the end of the turn
  // its output is written and its input tidied up.
  void touch(Session& session);
  // A command of the session that ran elsewhere has its reply.
  void complete(Session& session, Output& reply);
  // The same for a command that waited for another thread (Session::await_letter): `write` writes
  // its reply. Any thread.
  void post_reply(Session& session, std::function<void(Reply&)> write);
  // A command of the session that ran elsewhere has begun to wait for keys.
  void begin_wait(Session& session);
  // The session gets the reply that it waited for, and goes on.
  void answer(Session& session, Output& reply);
  void flush(Session& session) { flusher_.flush(session); }
  // Commands of this loop that wait for a shard, or run after such a wait.
  std::list<Completion*>& queued() { return queued_; }
  // One of these has got its shards when it could not run (slot_waits.h), and asks for them anew.
  void queue_again(const Request& request);
  // A script is slow: those that still wait are refused, as are those that come now.
  void refuse_queued_now();
  // The process ends: those that still wait never run, and get no reply. REQUIRES: the connections
  // are closing.
  void drop_queued();
  // The session is about to be destroyed: the executor forgets it. REQUIRES: its state is neither
  // kAwaitsLetter nor kBlocked.
  void forget(Session& session);

  // The shards that the current batch holds.
  std::span<const uint32_t> held() const { return entered_; }
  bool holds(size_t shard) const { return entered_mark_.has(shard); }

  // Everything that a loop does after a poll: its inbox, its run queue, batches of commands, one
  // write for each session, then reset() of the arena. `clock_ms` is the monotonic time at the
  // start of the turn. The loop knows it already, so that a batch of one command need not read the
  // clock. True: there was work.
  bool run_turn(int64_t clock_ms);
  // True: run_turn() has more to do at once (it was cut to stay short).
  bool has_work() const { return ready_head_ != nullptr || !port_.idle(); }

  // A batch with so many commands takes no further session, and one session adds at most so many.
  // With 16 a lookup takes 40 % longer.
  static constexpr size_t kBatchCommands = 32;
  static constexpr size_t kBatchCommandsMax = 2 * kBatchCommands - 1;
  // The same limit for keys. So many are fetched into the cache at a time.
  static constexpr size_t kBatchKeys = 128;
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
  static constexpr size_t kStrangerInputMax = 1024 * 1024;
  // Bytes of replies that are written at once, and not only at the end of the turn.
  static constexpr size_t kFlushEarly = 128 * 1024;

 private:
  enum class Gathered : uint8_t {
    kTaken,      // in the batch
    kTakenLast,  // the same, and what follows has to wait for the next batch
    kAnswered,   // it needed no batch
    kNothing,    // nothing more to run now: incomplete, closing, or waiting
    kLater,      // in a following batch
    kAlone,      // next, when this batch is done
  };

  void resume_clients() override { waiting_.post_resume(); }
  void positions_moved() override { disk_waits_.tell(); }
  void refuse_queued() override;

  void ready_first(Session& session);
  Session* pop_ready();
  void run_batch();
  bool gather_session(Session& session);
  Gathered gather_one(Session& session, bool first);
  Gathered gather_apart(Session& session, Request& request, bool first);
  bool answers_at_once(Session& session) const;
  void begin_transaction(const Request& multi);
  void queue_at_once(const Request& request);
  void note_answered(const Request& request);
  void write_owed(Session& session);
  bool join_batch(const Request& exec);
  RequestParser::Outcome parse_next(Session& session);
  const Request* request_before() const {
    return batch_size_ == 0 ? nullptr : &batch_[batch_size_ - 1];
  }
  bool repeats_key(const Request& request, size_t key_at) const;
  void fill_keys(Request& request);
  bool enter_keys(const Request& request);
  Keyspace& keyspace_of(Position position) { return server_.shards.of(position).keyspace; }
  template <typename F>
  void for_keys(const Request& request, F f);
  void prefetch_lines(const Request& request);
  void warm();
  void warm_queued();
  void prefetch_likely(size_t count);
  void prefetch_members();
  bool enter(size_t index);
  void run_gathered();
  void run_one(const Request& request);
  void heed_alerts(Session& session);
  template <bool kHasModes>
  Outcome run_into(const Request& request, Output& output);
  void run_with_modes(const Request& request, Bytes refused);
  void run_transaction(const Request& exec);
  void refuse(const Request& request, Bytes why, Output& output);
  static void hand_over(Session& session, Output& reply);
  void leave_entered();
  void record_effects();
  void spare_refused(const Request& request, const Reply& reply);
  void hold_replies();
  void serve_entered();
  bool enter_targets(const Request& request);
  static void take_up_wait(Session& session);
  static void note_reply_to_skip(Session& session);
  static void note_choice_used(Session& session);
  void begin_hold();
  static bool needs_solo(const CommandSpec& spec);
  void run_solo(Session& session, Request& request);
  void gather_script(Session& session, const Request& request);
  void run_scripts();
  bool enter_all(std::span<Shard* const> shards);
  void give_away(std::span<Shard* const> shards);
  void wanted_shards(const Request& request, std::vector<Shard*>& shards);
  void wait_for_keys(Session& session, const Request& request);
  void wait_for(Session& session, const Request& request, std::span<Shard* const> shards);
  void open_output(Session& session);
  void close_output();
  void end_of_turn();
  size_t input_limit(const Session& session) const;
  void fail_protocol(Session& session);

  // fixed after construction
  Server& server_;
  size_t loop_index_;
  LoopPort& port_;
  Flusher& flusher_;
  LoopCounters& counters_;

  // this loop
  Arena arena_;
  Session* ready_head_ = nullptr;
  Session* ready_tail_ = nullptr;
  std::vector<Session*> later_;  // sessions that go on in a following batch
  std::vector<Session*> turn_;   // sessions to be flushed and settled at the end of the turn
  CommandClock clock_;
  WaitingClients waiting_;
  DiskWaits disk_waits_;
  std::list<Completion*> queued_;
  Session* writing_ = nullptr;  // whose output is open on the arena
  int64_t clock_ms_ = 0;        // monotonic; for the batch: never before that of an entered shard
  int64_t now_ms_ = 0;          // the same moment in Unix time
  int64_t active_ms_ = 0;       // monotonic; of the turn, for idle times
  Request batch_[kBatchCommandsMax];
  Position positions_[kBatchCommandsMax];  // of requests with one key
  struct Likely {
    const Keyspace* keyspace;
    Handle entry;
    bool write;
  };
  Likely likely_[kBatchKeys];  // warm()'s own
  struct QueuedKey {
    const Keyspace* keyspace;
    int db;
    Position position;
    bool write;
  };
  std::vector<QueuedKey> queued_keys_;  // of each EXEC in the batch, or of scripts_
  // Replies to MULTI and to what follows it, owed to the session that is being gathered.
  bool owes_ok_ = false;
  size_t owes_queued_ = 0;
  std::vector<SequencedCommand*> scripts_;  // that run after the batch
  size_t batch_size_ = 0;
  size_t batch_keys_ = 0;
  bool batch_shares_value_ = false;  // two neighbours may name members of one value
  bool clients_wait_ = false;        // for keys of a shard that this batch holds
  ShardSet entered_mark_;
  std::vector<uint32_t> entered_;  // shards that this batch holds
  Effects* recording_ = nullptr;   // effects_, while this batch has changes recorded
  uint64_t log_needs_ = 0;         // what the replies of this batch depend on (append_only_log.h)
  std::vector<const Request*> refused_;  // of this batch, if it is recorded
  Effects effects_;
  ShardSet wanted_mark_;
  std::vector<Shard*> wanted_;
  LeaseWaits lease_waits_{server_, *this};
};

// Wakes a blocked client, whichever loop it is on. False: it is not blocked, or another thread
// wakes it already. Any thread.
bool wake_client(ClientInfo& info, Wake how);

}  // namespace cobnut
