// A long-running command: a search, MAP.CLEAR, MAP.FCALL or INFO keysizes. Its perform() is
// sequential code, and is the same for both ways of running:
//
//   on a fiber   A client has sent the command. It locks shards only for short steps, and yields
//                whenever it waits or has used up its time slice. Each step passes the same
//                admission checks as the command itself.
//   in place     EXEC, a script or a replay holds all shards for it. It never yields.
//
// The first failure is kept, and replaces all that was written to the reply. A task also fails when
// its client is killed, or when the keys are being replaced. One that may write also fails when the
// server changes its role. Then no further step runs, and all waits end at once.
//
// Only the time on the fiber counts as execution. The task otherwise waits for its thread, unless
// it has named another kind of wait.
// Owner: the thread of the command.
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
  // Returns false if the command's task must run in place.
  static bool can_yield(const Context& cx);
  void start();  // Starts the task, which deletes itself after it has replied.

  Server& server;
  const Client& client;
  const Request& request() const { return request_; }
  bool may_yield() const { return deferred_.has_value(); }

  // -- Failure. An error is the full text of an error reply, without the leading "-".
  virtual void fail(std::string error);
  virtual const std::string& error() const { return error_; }
  bool ok() const { return error().empty(); }
  // Returns the value of `result`. If it holds an error, fails the task and returns nullopt.
  template <typename T>
  std::optional<T> check(Result<T> result) {
    if (result.ok()) return std::move(*result);
    fail(result.error());
    return std::nullopt;
  }

  // -- Time limits and clocks
  void set_timeout(uint64_t ms);  // counts from the task's start; 0 means no timeout
  // Returns the monotonic time at which the task times out, or INT64_MAX if it has no timeout.
  int64_t deadline_ms() const { return deadline_ms_; }
  int64_t elapsed_us() const;
  int64_t now_ms() const;  // Unix time
  // Returns true if the time slice is used up. A long step checks this, and continues in another
  // step.
  virtual bool is_slice_over() const;

  // -- Waiting. These functions must not be called inside a step.
  // Yields until the signal fires, the monotonic time `until_ms` comes, or the task fails. Returns
  // true only in the first case. A task that runs in place returns at once, with whether the signal
  // has fired. The time counts as a wait of this kind.
  bool await(WaitKind kind, Signal& signal, int64_t until_ms = INT64_MAX);
  // Waits until these cold values are loaded. REQUIRES: may_yield(), or `reads` is empty.
  void load(const ReadAhead& reads);
  // Waits while the request is paused, and repeats its admission checks. Like the functions below,
  // it returns false if the task has failed.
  bool admit();

  // -- Locking shards, which must be in ascending order
  // with_lock() runs a step, a short piece of work, under a ShardGuard. The step may yield only
  // inside a script that it calls, and the shards then stay locked.
  using Step = std::function<void(Effects*)>;
  bool with_lock(std::span<Shard* const> shards, const Step& step);
  // with_shared_lock() runs a step under shared locks. The step gets the first shard, and the
  // following ones up to the first that is busy.
  using ReadStep = std::function<void(std::span<Shard* const>)>;
  bool with_shared_lock(std::span<Shard* const> shards, const ReadStep& step);
  // Runs a KeyScan, with one step for each slice of the scan.
  bool for_each_key(KeyScan::Plan plan, const KeyScan::Visit& visit);
  // Returns the Effects that records the current step, or the whole transaction if the task runs in
  // place. It may be nullptr.
  Effects* effects() const { return may_yield() ? step_effects_ : in_place_->keys.effects(); }

 protected:
  static constexpr int64_t kClientCheckMs = 100;  // how often a waiting task checks its client
  static constexpr char kClientLeft[] = "ERR the client has disconnected";

  struct Traits {
    const char* work = "a command over many keys";  // names the task in a crash report
    const char* role_error_code = "ERR";
    size_t reply_bytes_max = Output::kNoLimit;
  };
  Task(Context& cx, Args args, const Traits& traits);

  virtual void perform(Reply& reply) = 0;
  // A hook that is called after each yield and before each step. It may fail the task.
  virtual void recheck() {}
  virtual void before_lock() {}  // hook called before shards are locked; it may yield
  virtual bool is_admitted();    // returns false if the task has failed or is paused
  // Returns the size of the parts of the reply that the task keeps in Outputs of its own.
  virtual size_t collected_bytes() const { return 0; }
  virtual void scan_slice(KeyScan& scan, const KeyScan::Visit& visit);

  Session& session() const { return *request_.session; }
  HomeLoop& home() const { return deferred_->home(); }  // REQUIRES: may_yield()
  int64_t began_us() const { return began_us_; }
  bool is_in_step() const { return is_in_step_; }  // always false for a task that runs in place
  // Returns the AOF and backup positions that a reply must wait for to show the steps' changes.
  const AwaitedPositions& step_positions() const { return step_positions_; }
  void check_deadline();
  void yield_if_slice_over();
  // Yields once, until the signal fires or `until_ms` comes. Unlike await(), it yields even if the
  // task has failed.
  void sleep_on(WaitKind kind, Signal& signal, int64_t until_ms);
  void clear_error() { error_.clear(); }

 private:
  // -- Functions that run outside of the fiber
  void wake() { home().tasks.add(*this); }
  void work_until(int64_t deadline_us) final;
  void execute(Mailbox&) final;
  void finished(Mailbox&) final { wake(); }
  bool resume_fiber();
  void count_time_as(WaitKind kind) { home().requests.begin_wait(session(), kind); }
  void count_reply_memory();
  void reply_and_delete();

  // -- Functions that run on the fiber
  void write_output();
  void yield();
  void check_client();
  void run_step(std::span<Shard* const> shards, const Step& step);

  const Traits traits_;
  Context* const in_place_;  // the caller's context if the task runs in place, otherwise nullptr
  std::optional<DeferredReply> deferred_;
  Request request_;
  const uint64_t role_epoch_;
  const int64_t began_us_;
  int64_t deadline_ms_ = INT64_MAX, slice_end_us_ = 0;

  std::optional<Fiber> fiber_;
  SignalPointer pause_end_;                 // fires when the loop's postponed requests are retried
  WaitKind pause_kind_ = WaitKind::kPause;  // why it waits for pause_end_
  WaitKind next_wait_ = WaitKind::kThread;  // what it waits for when the fiber next yields
  bool is_in_step_ = false;
  Effects* step_effects_ = nullptr;
  AwaitedPositions step_positions_;
  Output output_;
  std::string error_;
};

}  // namespace cobnut
