// A long command while it runs: a search, MAP.CLEAR, MAP.FCALL or INFO keysizes. Its perform() is
// straight code, and is the same in both ways to run:
//
//   on a fiber   A client has sent it. It locks shards only for short steps, and yields whenever it
//                waits or has used up its slice. Each step is admitted as the command itself was.
//   in place     EXEC, a script or a replay holds all shards for it. It never yields.
//
// The first failure is kept, and replaces all that was written to the reply. A task also fails when
// its client is killed, or when the server changes its role. Then no further step runs, and all
// waits end at once. Owner: the thread of the command.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/fiber.h"
#include "executor/deferred/deferred_reply.h"
#include "executor/tasks/key_scan.h"

namespace cobnut {

class Task : private TaskScheduler::Work, private MultiShardJob {
 public:
  static bool can_yield(const Context& cx);  // False: a task of this command runs in place.
  void start();                              // The task deletes itself when it has replied.

  Server& server;
  const Client& client;
  const Request& request() const { return request_; }
  bool may_yield() const { return deferred_.has_value(); }

  // -- failure. An error is the whole text of a reply, without its "-".
  virtual void fail(std::string error);
  virtual const std::string& error() const { return error_; }
  bool ok() const { return error().empty(); }
  // Gives the value of a result, or fails with its error.
  template <typename T>
  std::optional<T> check(Result<T> result) {
    if (result.ok()) return std::move(*result);
    fail(result.error());
    return std::nullopt;
  }

  // -- time
  void set_timeout(uint64_t ms);                        // from the beginning; 0: none
  int64_t deadline_ms() const { return deadline_ms_; }  // monotonic; INT64_MAX: none
  int64_t elapsed_us() const;
  int64_t now_ms() const;              // Unix time
  virtual bool is_slice_over() const;  // A long step asks, and goes on in another step.

  // -- waiting. REQUIRES: outside of a step
  // Yields until the signal fires, until this monotonic time, or until the task fails. True: it has
  // fired. In place it returns at once.
  bool await(Signal& signal, int64_t until_ms = INT64_MAX);
  void load(const ReadAhead& reads);  // REQUIRES: may_yield(), or there are none
  // Waits while the request is paused, and admits it again. False: the task has failed, as below.
  bool admit();

  // -- shards, in ascending order. The step runs under a ShardGuard. Only a script that it calls
  // may yield, and the shards then stay locked.
  using Step = std::function<void(Effects*)>;
  bool with_lock(std::span<Shard* const> shards, const Step& step);
  // The step gets the first of these shards, and the next ones up to one that is busy.
  using ReadStep = std::function<void(std::span<Shard* const>)>;
  bool with_shared_lock(std::span<Shard* const> shards, const ReadStep& step);
  // Each slice of the scan is one step.
  bool for_each_key(KeyScan::Plan plan, const KeyScan::Visit& visit);
  // The changes of the step, or in place those of the whole transaction. It may be nullptr.
  Effects* effects() const { return may_yield() ? step_effects_ : in_place_->keys.effects(); }

 protected:
  static constexpr int64_t kClientCheckMs = 100;  // how often a waiting task checks its client
  static constexpr char kClientLeft[] = "ERR the client has disconnected";

  struct Traits {
    const char* work = "a command over many keys";  // for a crash report
    const char* role_error_code = "ERR";
    size_t reply_bytes_max = Output::kNoLimit;
  };
  Task(Context& cx, Args args, const Traits& traits);

  virtual void perform(Reply& reply) = 0;
  virtual void recheck() {}      // It may fail the task, after each yield and before each step.
  virtual void before_lock() {}  // It may yield.
  virtual bool is_admitted();    // False: the task has failed, or is paused.
  virtual void scan_slice(KeyScan& scan, const KeyScan::Visit& visit);

  Session& session() const { return *request_.session; }
  HomeLoop& home() const { return deferred_->home(); }  // REQUIRES: may_yield()
  int64_t began_us() const { return began_us_; }
  bool is_in_step() const { return is_in_step_; }                             // false in place
  const AwaitedPositions& step_positions() const { return step_positions_; }  // for the reply gate
  void check_deadline();
  void yield_if_slice_over();
  void sleep_on(Signal& signal, int64_t until_ms);  // It yields once, also after a failure.
  void clear_error() { error_.clear(); }

 private:
  // -- beside the fiber
  void wake() { home().tasks.add(*this); }
  void work_until(int64_t deadline_us) final;
  void execute(Mailbox&) final;
  void finished(Mailbox&) final { wake(); }
  bool resume_fiber();
  void reply_and_delete();

  // -- on it
  void write_output();
  void yield();
  void check_client();
  void run_step(std::span<Shard* const> shards, const Step& step);

  const Traits traits_;
  Context* const in_place_;  // nullptr on a fiber
  std::optional<DeferredReply> deferred_;
  Request request_;
  const uint64_t role_epoch_;
  const int64_t began_us_;
  int64_t deadline_ms_ = INT64_MAX, slice_end_us_ = 0;

  std::optional<Fiber> fiber_;
  SignalPointer pause_end_;  // It fires when the postponed requests try again.
  bool is_in_step_ = false;
  Effects* step_effects_ = nullptr;
  AwaitedPositions step_positions_;
  Output output_;
  std::string error_;
};

}  // namespace cobnut
