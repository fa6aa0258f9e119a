// A command that found a shard busy. It owns copies of its arguments and of what it must know of
// its client, so that any loop can run it. Only the reply goes back: it is posted to the loop of
// the connection before the shards are unlocked (I16).
//
// A command that waits for a store or the tier is deferred too: it is parked, and then sent anew.
//
// When a script is slow, the loop of the connection answers -BUSY to what still waits
// (refuse_queued). At the end of the process it drops what still waits (drop_queued).
// Such a command keeps its place in the queues, and does nothing when its turn comes.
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
  // Hands a request to its shards, and makes its session wait for the reply. REQUIRES: all that the
  // session sent before has run.
  void send(const Request& request, RequestWait wait = {});  // `wait`: of an earlier try
  // The same for a request that may yield. It starts with the next ScriptQueue::run().
  void queue_script(const Request& request, RequestWait wait = {});
  // The same for a request that is sent only when the signals of `wait` have fired.
  void park(const Request& request, RequestWait wait);
  ScriptQueue& scripts() { return scripts_; }
  // A script is slow, or all keys are being replaced. Those that still wait get an error.
  void refuse_queued();
  // The process ends. Those that still wait never run, and get no reply. A command in slices ends
  // too. REQUIRES: the connections are closing.
  void drop_queued();
  void count_long_waits(WaitCounts& counts);  // for the census (metrics/wait_kind.h)

 private:
  friend class DeferredCommand;
  friend class SingleShardCommand;
  friend class MultiShardCommand;

  HomeLoop& home_;
  WantedShards wanted_;
  ScriptQueue scripts_{home_};
  std::list<DeferredCommand*> all_;
};

// Carries the reply to the connection's loop. It carries the request too, since that loop counts
// and times its clients' commands.
class DeferredCommand final : public Message {
 public:
  DeferredCommand(DeferredCommands& owner, const Request& request, RequestWait wait);
  Request request() const { return {&session_, spec_, owned_args_.args()}; }
  // Cancels the command. The connection's loop calls this, and then answers the client itself.
  // False: the command runs already.
  bool withdraw();
  // Returns the further shards that it needs to serve blocked clients (key_waits.h). REQUIRES:
  // `shards` are held.
  std::vector<uint32_t> missing(const Server& server, std::span<Shard* const> shards) const;
  // Runs the request on the calling thread, which holds `shards`, and posts this with the reply.
  void run(Server& server, Client& client, CommandLocks& shards);
  // Makes run() send the request anew instead of running it.
  void restart() { restarts_ = true; }
  // Makes the reply go into `replies` instead of the mailbox, while the connection's loop runs the
  // request itself. nullptr ends that.
  void reply_into(std::vector<Message*>* replies) { replies_ = replies; }
  void deliver() override;
  // It has not run, since it found a reason to wait (pause_reason.h). Queues it anew if that is
  // over, else parks it.
  void try_again();
  void park(Signal& signal);  // It tries again when the signal fires, or its wait times out.
  void count_long_wait(WaitCounts& counts);

 private:
  // kUncounted: it is withdrawn, or PostponedRequests counts it.
  enum class Awaited : uint8_t { kShards, kStore, kTier, kUncounted };

  void post() { replies_ != nullptr ? replies_->push_back(this) : home_.mailbox.post(this); }
  void reply();
  bool awaits_values();
  bool awaits_write_through();
  void reply_when_stored();

  // -- write_pipeline.cc
  void run_following_writes();
  DeferredCommand* try_following_write(std::span<const Bytes> argv, const TicketPointer& after);
  bool run_at_once(Shard& shard);  // false: it would have to wait
  void restart_timeout();

  DeferredCommands& owner_;
  HomeLoop& home_;
  Session& session_;  // gone if the command was withdrawn
  const CommandSpec* spec_;
  // A script is checked anew: a pause or a failover may have had the script lock before it.
  const DispatchStage stage_;
  OwnedArgs owned_args_;
  const std::list<DeferredCommand*>::iterator place_;  // among those of its loop
  std::atomic<bool> taken_{false};                     // claimed to run it, or by withdraw()
  std::vector<Message*>* replies_ = nullptr;
  bool withdrawn_ = false;
  bool must_wait_ = false;
  bool restarts_ = false;
  Awaited awaited_ = Awaited::kShards;  // Only the connection's loop uses this and the next.
  WaitAge age_;
  uint32_t lease_losses_ = 0;  // before it ran (reply_gate.h)
  Output output_;
  Outcome outcome_ = Outcome::kRan;
  uint64_t took_ns_ = 0;
  AwaitedPositions log_needs_;  // what the reply depends on
  std::string error_tag_;
  RequestWait request_wait_;
  DeferredCommand* next_ = nullptr;  // the next write of its pipeline, which has run already
  std::string map_name_;             // only such a write has it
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
  // Goes on with a command that needs more than its one shard.
  MultiShardCommand(const SingleShardCommand& queued, std::span<const uint32_t> more);
  void execute(Mailbox& me) override;
  void finished(Mailbox& me) override;

  Request request() const override { return command_->request(); }
  int db() const override { return client_.db; }
  bool run_locked(Mailbox& me, std::vector<Message*>& replies) override;

 private:
  class Continuation;
  void add_shards(std::span<const uint32_t> more);
  bool resume_fiber();  // true: it has ended
  void run_with_shards();
  void run_on_fiber(CommandLocks& shards);

  DeferredCommands* owner_ = nullptr;  // set only if the command may yield
  Server& server_;
  std::vector<Shard*> shards_;
  std::vector<uint32_t> missing_;
  Client client_;
  DeferredCommand* command_;
  // The rest is used only if the command may yield.
  std::optional<Fiber> fiber_;
  ScriptProof proof_ = ScriptProof::kKeys;
  int64_t time_us_ = 0;  // what TIME shows
};

}  // namespace cobnut
