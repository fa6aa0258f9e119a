// A deferred command is one that found a shard busy. It owns copies of its arguments and of the
// client state that it needs, so any loop can run it. Only the reply goes back to the connection's
// loop. It is posted before the shards are unlocked (I16).
//
// A command that waits for a store or the tier is deferred too. It is parked until the wait ends,
// and then sent to its shards again.
//
// When a script is slow, the connection's loop answers -BUSY to the commands that still wait
// (refuse_queued). At shutdown it drops them (drop_queued). Such a command keeps its place in the
// shards' queues, and does nothing when its turn comes.
#pragma once

#include <atomic>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "base/fiber.h"
#include "clients/owned_args.h"
#include "command_api/request.h"
#include "executor/deferred/script_queue.h"
#include "executor/home_loop.h"
#include "executor/locks/command_locks.h"
#include "executor/locks/route.h"
#include "executor/waits/pause_reason.h"
#include "executor/waits/request_wait.h"
#include "shard/shard_lock.h"

namespace cobnut {

class DeferredCommand;

// The deferred commands of one loop's clients. Owner: the loop's thread.
class DeferredCommands {
 public:
  explicit DeferredCommands(HomeLoop& home) : home_(home), wanted_(home.server) {}

  bool empty() const { return all_.empty(); }
  // Queues a request at its shards, and makes its session wait for the reply. `wait` carries the
  // state of an earlier attempt. REQUIRES: all earlier requests of the session have run.
  void send(const Request& request, RequestWait wait = {});
  // Like send(), for a script or another request that may yield. The request starts with the next
  // ScriptQueue::run().
  void queue_script(const Request& request, RequestWait wait = {});
  // Like send(), but sends the request only after the signals of `wait` have fired.
  void park(const Request& request, RequestWait wait);
  ScriptQueue& scripts() { return scripts_; }
  // Replies with an error to the commands that still wait, because a script is slow or all keys are
  // being replaced.
  void refuse_queued();
  // Drops the commands that still wait, at shutdown. They never run, and get no reply. A Task that
  // is paused ends too. REQUIRES: the connections are closing.
  void drop_queued();
  // Adds the commands that have waited for long to `counts` (metrics/wait_kind.h).
  void count_long_waits(WaitCounts& counts);

 private:
  friend class DeferredCommand;
  friend class SingleShardCommand;
  friend class MultiShardCommand;

  HomeLoop& home_;
  WantedShards wanted_;
  ScriptQueue scripts_{home_};
  std::list<DeferredCommand*> all_;
};

// The message that carries a deferred command's reply to the connection's loop. It carries the
// request too, because that loop keeps the statistics of its clients' commands.
class DeferredCommand final : public Message {
 public:
  DeferredCommand(DeferredCommands& owner, const Request& request, RequestWait wait);
  Request request() const { return {&session_, spec_, owned_args_.args()}; }
  // Cancels the command. The connection's loop calls this, and then answers the client itself.
  // Returns false if the command has already started.
  bool withdraw();
  // Returns the additional shards that the command needs to serve blocked clients (key_waits.h).
  // REQUIRES: `shards` are held.
  std::vector<uint32_t> missing(const Server& server, std::span<Shard* const> shards) const;
  // Runs the request on the calling thread, which holds `shards`. Then posts this object, with the
  // reply, to the connection's loop.
  void run(Server& server, Client& client, CommandLocks& shards);
  // Makes run() send the request back to be queued again, instead of running it.
  void restart() { restarts_ = true; }
  // Makes run() append this message to `replies` instead of posting it, for when the connection's
  // loop runs the request itself. Pass nullptr to post again.
  void reply_into(std::vector<Message*>* replies) { replies_ = replies; }
  void deliver() override;
  // Retries a command that did not run because it had to wait (pause_reason.h). Queues it again if
  // the wait is over, and otherwise parks it.
  void try_again();
  void park(Signal& signal);  // calls try_again() when the signal fires or the wait times out
  void count_long_wait(WaitCounts& counts);

 private:
  // What the command waits for, as count_long_wait() reports it. kUncounted means that the command
  // is withdrawn, or that PostponedRequests counts it.
  enum class Awaited : uint8_t { kShards, kStore, kTier, kUncounted };

  void post() { replies_ != nullptr ? replies_->push_back(this) : home_.mailbox.post(this); }
  void reply();
  bool awaits_values();
  bool awaits_write_through();
  void reply_when_stored();

  // -- Pipelined write-throughs (write_pipeline.cc)
  void run_following_writes();
  DeferredCommand* try_following_write(std::span<const Bytes> argv, const TicketPointer& after);
  bool run_at_once(Shard& shard);  // returns false if the command would have to wait
  void restart_timeout();

  DeferredCommands& owner_;
  HomeLoop& home_;
  Session& session_;  // may be destroyed once the command is withdrawn
  const CommandSpec* spec_;
  // The stage passed to pause_reason() before the command runs. A script is checked for all reasons
  // again, because a pause or a failover may have begun while it waited for the script lock.
  const DispatchStage stage_;
  OwnedArgs owned_args_;
  const std::list<DeferredCommand*>::iterator place_;  // this command's position in owner_.all_
  std::atomic<bool> taken_{false};  // set by the first of run() and withdraw() to claim the command
  std::vector<Message*>* replies_ = nullptr;
  bool withdrawn_ = false;
  bool must_wait_ = false;
  bool restarts_ = false;
  Awaited awaited_ = Awaited::kShards;  // Only the connection's loop uses awaited_ and age_.
  WaitAge age_;
  uint32_t lease_losses_ = 0;  // ClusterState::lease_losses before the command ran (reply_gate.h)
  Output output_;
  Outcome outcome_ = Outcome::kRan;
  uint64_t took_ns_ = 0;
  AwaitedPositions log_needs_;  // the AOF and backup positions that the reply must wait for
  uint64_t written_ = 0;        // the position that the kernel must have (W10)
  std::string error_tag_;
  RequestWait request_wait_;
  DeferredCommand* next_ = nullptr;  // the next write of the same pipeline, which has already run
  // Name of the key's map. It is set only for the second and later writes of a pipeline.
  std::string map_name_;
};

// The job that runs a deferred command in the queue of its only shard.
class SingleShardCommand final : public ShardJob {
 public:
  SingleShardCommand(DeferredCommands& owner, const Request& request, Shard& shard,
                     RequestWait wait);
  void run_locked(ShardLock& lock, Mailbox& me) override;

 private:
  friend class MultiShardCommand;
  Server& server_;
  Shard& shard_;
  Client client_;
  DeferredCommand* command_;
};

// The job that runs a deferred command over several shards, or one that may yield.
class MultiShardCommand final : public QueuedScript {
 public:
  MultiShardCommand(DeferredCommands& owner, const Request& request, std::span<Shard* const> shards,
                    RequestWait wait = {});
  // Takes over a single-shard command that turned out to need the shards in `more` too.
  MultiShardCommand(const SingleShardCommand& queued, std::span<const uint32_t> more);
  void execute(Mailbox& me) override;
  void finished(Mailbox& me) override;

  Request request() const override { return command_->request(); }
  int db() const override { return client_.db; }
  bool run_locked(Mailbox& me, std::vector<Message*>& replies) override;

 private:
  class Continuation;
  void add_shards(std::span<const uint32_t> more);
  bool resume_fiber();  // returns true if the fiber has ended
  void run_with_shards();
  void run_on_fiber(CommandLocks& shards);

  DeferredCommands* owner_ = nullptr;  // set only if the command may yield
  Server& server_;
  std::vector<Shard*> shards_;
  std::vector<uint32_t> missing_;
  Client client_;
  DeferredCommand* command_;
  // The fields below are used only if the command may yield.
  std::optional<Fiber> fiber_;
  ScriptProof proof_ = ScriptProof::kKeys;
  int64_t time_us_ = 0;  // the Unix time that TIME returns inside the script
};

}  // namespace cobnut
