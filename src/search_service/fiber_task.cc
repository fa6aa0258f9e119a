// A task that runs on a fiber of its client's loop. The fiber has no shard when it rests. A step
// that needs shards alone, or finds its shard busy, joins their queues and runs beside the fiber.
// The object deletes itself when it has replied.
#include <optional>

#include "base/clock.h"
#include "base/errors.h"
#include "base/fiber.h"
#include "clients/owned_args.h"
#include "executor/admission/admission.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "executor/waits/pause_reason.h"
#include "search_service/task.h"

namespace cobnut::search_service {
namespace {

// A task looks this often whether its client is still there. Until the first look it takes a closed
// socket for `echo ... | nc`, which wants the reply.
constexpr int64_t kLookMs = 100;
constexpr int64_t kHeldPollMs = 2;
constexpr char kClientLeft[] = "ERR the client has disconnected";

class FiberTask final : private OwnedArgs,
                        public Task,
                        private Scheduler::Work,
                        private MultiShardJob {
 public:
  FiberTask(Context& cx, Args argv, Body body)
      : OwnedArgs(argv),
        Task(cx, cx.session->client, OwnedArgs::args()),
        session_(*cx.session),
        home_(*session_.info().home),
        body_(body),
        role_epoch_(server.replication.role_epoch.load()),
        lease_losses_(server.cluster.lease_losses.load()) {
    runs_on = &home_.mailbox;
  }

  void begin() {
    session_.defer_reply();
    session_.keep_pushes();
    wake();
  }

 private:
  // -- beside the fiber
  void wake() { indexes.schedulers[home_.index].add(*this, home_); }
  void work_until(int64_t deadline_us) override;
  void execute(Mailbox&) override;
  void finished(Mailbox&) override { wake(); }
  void end();

  // -- on it
  void checkpoint() override;
  int64_t now_ms() const override { return timestamp_at(monotonic_clock_ms()).unix_ms; }
  HomeLoop* home() const override { return &home_; }
  bool await(Signal& signal, int64_t until_ms) override;
  bool admit() override;
  bool hold(std::span<Shard* const> shards, const Step& step) override;
  bool share(std::span<Shard* const> shards, const ReadStep& step) override;
  bool is_slice_over() const override {
    return is_overdrawn() || monotonic_clock_us() >= slice_end_us_;
  }
  const Effects* own_changes() const override { return nullptr; }
  void yield();
  void check_client();
  bool is_admitted();

  Session& session_;
  HomeLoop& home_;
  const Body body_;
  const uint64_t role_epoch_;    // ReplicationState::role_epoch
  const uint32_t lease_losses_;  // reply_gate.h

  std::optional<Fiber> fiber_;
  Output output_;
  int64_t slice_end_us_ = 0, worked_us_ = 0;
  bool is_in_shard_ = false;
  std::span<Shard* const> shards_;  // of hold()
  const Step* step_ = nullptr;      // nullptr: it has run
};

void FiberTask::work_until(int64_t deadline_us) {
  if (!fiber_ && !Fiber::reserve_stack()) {
    fail("OOM there is no memory for the stack of another query");
    return end();
  }
  if (!fiber_) fiber_.emplace([this] { perform(body_, output_); }, "a query");
  slice_end_us_ = deadline_us;
  const int64_t began_us = monotonic_clock_us();
  const bool has_ended = fiber_->resume();
  worked_us_ += monotonic_clock_us() - began_us;
  if (has_ended) return end();
  // For maxmemory-clients, what it has written counts as a reply that is on its way.
  const size_t held_bytes = output_.written() + session_.output.bytes();
  session_.info().output_bytes.store(held_bytes, std::memory_order_relaxed);
}

// The log hears of a change before the indexes do. So all that the reply shows is appended (I28).
void FiberTask::end() {
  Output failure;
  Reply refusal(failure, client.resp);
  if (ok()) {
    need_all_changes(session_, server);
  } else {
    failure.open(nullptr);
    refusal.error(error());
    failure.close();
  }
  if (server.cluster.enabled()) home_.gate.check(session_, lease_losses_);
  home_.clock.account(request(), {.ns = static_cast<uint64_t>(worked_us_) * 1000,
                                  .error_code = refusal.error_code(),
                                  .after_wait = true});
  home_.complete(session_, ok() ? output_ : failure);
  delete this;
}

// ---- resting

void FiberTask::checkpoint() {
  if (is_in_shard_) return;
  charge_memory();
  if (!is_slice_over()) return;
  wake();
  yield();
}

void FiberTask::yield() {
  ASSERT(!is_in_shard_);
  Fiber::yield();
  check_deadline(monotonic_clock_ms());
  const bool may_be_dropped = !(request().spec->flags & kWrite) && elapsed_us() > kLookMs * 1000;
  if (may_be_dropped && session_.has_peer_left()) fail(kClientLeft);
  check_client();
}

// Its connection, its rights and its index may all go at any time.
void FiberTask::check_client() {
  if (session_.info().has_new_rights()) server.users.review(session_);
  if (session_.closing || session_.info().is_killed()) fail(kClientLeft);
  check_permissions();
  check_index();
}

bool FiberTask::await(Signal& signal, int64_t until_ms) {
  while (ok() && !signal.has_fired()) {
    const int64_t clock_ms = monotonic_clock_ms();
    if (clock_ms >= until_ms) return false;
    home_.signals.add(signal, std::min({until_ms, deadline_ms(), clock_ms + kLookMs}),
                      [this] { wake(); });
    yield();
  }
  return ok();
}

// ---- admission

// False: the task has failed, or has to wait.
bool FiberTask::is_admitted() {
  check_client();
  if (server.replication.role_epoch.load() != role_epoch_ || !server.lifecycle.has_data())
    fail("TRYAGAIN the role of this server has changed, or its keys are being replaced");
  if (!ok() || pause_reason(DispatchStage::kSlice, request(), server, monotonic_clock_ms()))
    return false;
  Client admitted = client;
  admitted.over_limit = true;  // maxmemory has judged the command at its start
  if (const Bytes error = refusal(CallSite::kRun, {request(), admitted, server}); !error.empty())
    fail(std::string(error));
  return ok();
}

// It polls, so that its timeout holds.
bool FiberTask::admit() {
  while (!is_admitted() && ok()) {
    Signal never;
    await(never, monotonic_clock_ms() + kHeldPollMs);
  }
  return ok();
}

// ---- shards

bool FiberTask::share(std::span<Shard* const> shards, const ReadStep& step) {
  checkpoint();
  size_t shared = 0;
  while (shared < shards.size() && shards[shared]->lock.try_lock_shared()) shared++;
  if (shared > 0) {
    const bool runs = is_in_shard_ = is_admitted();
    if (runs) step(shards.first(shared));
    is_in_shard_ = false;
    for (Shard* shard : shards.first(shared)) shard->lock.unlock_shared(home_.mailbox);
    if (runs) return ok();
  }
  const auto first = server.shards.all().subspan(shards[0]->lock.id(), 1);
  return hold(first, [&](Effects*) { step(first); });
}

bool FiberTask::hold(std::span<Shard* const> shards, const Step& step) {
  charge_memory();
  shards_ = shards;
  locks.clear();
  for (Shard* shard : shards) locks.push_back(&shard->lock);
  for (step_ = &step; step_ != nullptr && admit(); yield())
    home_.mailbox.post_call([this] { submit(this, home_.mailbox); });
  return ok();
}

// It keeps the order of shard_guard.h.
void FiberTask::execute(Mailbox&) {
  if (!is_admitted()) return;
  ShardGuard guard(server, shards_, {.serve = serve_waiting, .keeps_slack = true});
  const int64_t began_us = monotonic_clock_us();
  slice_end_us_ = began_us + kSliceUs;
  is_in_shard_ = true;
  (*std::exchange(step_, nullptr))(guard.effects());
  is_in_shard_ = false;
  worked_us_ += monotonic_clock_us() - began_us;
}

}  // namespace

void run_on_fiber(Context& cx, Args args, Task::Body body) {
  (new FiberTask(cx, args, body))->begin();
}

}  // namespace cobnut::search_service
