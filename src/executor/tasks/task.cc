#include "executor/tasks/task.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "executor/admission/admission.h"
#include "executor/admission/client_memory.h"
#include "executor/admission/request_keys.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "executor/tier/loop_reads.h"
#include "executor/waits/pause_reason.h"
#include "memory/reservation.h"

namespace cobnut {

bool Task::can_yield(const Context& cx) {
  return !cx.client.never_waits && cx.session->info().home != nullptr;
}

Task::Task(Context& cx, Args args, const Traits& traits)
    : server(cx.server),
      client(can_yield(cx) ? cx.session->client : cx.client),
      traits_(traits),
      in_place_(can_yield(cx) ? nullptr : &cx),
      request_{cx.session, &cx.spec, args},
      role_epoch_(server.replication.role_epoch.load()),
      began_us_(monotonic_clock_us()) {
  if (in_place_ != nullptr) return;
  request_ = deferred_.emplace(cx, args).request();
  runs_on = &home().mailbox;
  session().waits_by_choice = false;
  count_time_as(WaitKind::kThread);
  if (!needs_lease(cx.spec)) return;  // Its reply shows no key.
  deferred_->require_lease();
  session().keep_pushes();
  server.tracking.repeat_after_reply(session());
}

void Task::start() {
  if (may_yield()) return wake();
  write_output();
  reply_and_delete();
}

void Task::fail(std::string error) {
  if (ok()) error_ = std::move(error);
}

// ---- running and replying

void Task::work_until(int64_t deadline_us) {
  if (!fiber_ && !Fiber::reserve_stack()) {
    fail("OOM there is no memory for the stack of another query");
    return reply_and_delete();
  }
  if (!fiber_) fiber_.emplace([this] { write_output(); }, traits_.work);
  slice_end_us_ = deadline_us;
  if (resume_fiber()) return reply_and_delete();
  count_reply_memory();
}

// For maxmemory-clients, what the task has written counts as a reply that is on its way. Many tasks
// can write much between two regular checks, so each megabyte causes another check.
void Task::count_reply_memory() {
  const size_t bytes = output_.written() + collected_bytes() + session().output.bytes();
  const size_t before = session().info().output_bytes.exchange(bytes, std::memory_order_relaxed);
  if (bytes >> 20 > before >> 20) limit_client_memory(server);
}

// True: the fiber has ended.
bool Task::resume_fiber() {
  count_time_as(WaitKind::kExecution);
  const int64_t resumed_us = monotonic_clock_us();
  const bool has_ended = fiber_->resume();
  deferred_->add_work_us(monotonic_clock_us() - resumed_us);
  if (!has_ended) count_time_as(std::exchange(next_wait_, WaitKind::kThread));
  return has_ended;
}

void Task::write_output() {
  output_.set_limit(traits_.reply_bytes_max);
  output_.open(nullptr);
  Reply reply(output_, client.resp);
  perform(reply);
  output_.close();
  if (output_.why_cut() == Output::Cut::kNoMemory) fail(no_spare_memory_error());
  if (output_.is_cut()) fail("ERR the result is too large for a reply");
}

void Task::reply_and_delete() {
  if (may_yield()) {
    ok() ? deferred_->send(output_)
         : deferred_->send([this](Reply& reply) { reply.error(error()); });
  } else if (ok()) {
    for (const Output::Segment* at = output_.segments(); at != nullptr; at = at->next)
      in_place_->reply.output().append({at->data, at->size});
  } else {
    in_place_->reply.error(error());
  }
  delete this;
}

// ---- time

void Task::set_timeout(uint64_t ms) {
  deadline_ms_ =
      ms == 0 || ms > INT32_MAX ? INT64_MAX : began_us_ / 1000 + static_cast<int64_t>(ms) + 1;
}

void Task::check_deadline() {
  if (monotonic_clock_ms() >= deadline_ms_) fail("Timeout limit was reached");
}

int64_t Task::elapsed_us() const { return monotonic_clock_us() - began_us_; }

int64_t Task::now_ms() const { return may_yield() ? wall_clock_ms() : in_place_->keys.now_ms(); }

bool Task::is_slice_over() const { return may_yield() && monotonic_clock_us() >= slice_end_us_; }

// ---- waiting

// REQUIRES: something will call wake().
void Task::yield() {
  ASSERT(!is_in_step_);
  Fiber::yield();
  check_deadline();
  check_client();
}

void Task::yield_if_slice_over() {
  if (!is_slice_over()) return;
  wake();
  yield();
}

void Task::sleep_on(WaitKind kind, Signal& signal, int64_t until_ms) {
  next_wait_ = kind;
  home().signals.add(signal, until_ms, [this] {
    count_time_as(WaitKind::kThread);
    wake();
  });
  yield();
}

bool Task::await(WaitKind kind, Signal& signal, int64_t until_ms) {
  DEBUG_ASSERT(!is_in_step_);
  if (!may_yield()) return signal.has_fired();
  while (ok() && !signal.has_fired()) {
    const int64_t clock_ms = monotonic_clock_ms();
    if (clock_ms >= until_ms) return false;
    sleep_on(kind, signal, std::min({until_ms, deadline_ms_, clock_ms + kClientCheckMs}));
  }
  return ok();
}

void Task::load(const ReadAhead& reads) {
  DEBUG_ASSERT(may_yield() || reads.empty());
  if (reads.empty() || !ok()) return;
  home().cold->begin(reads);
  await(WaitKind::kTier, *reads.signal());
}

// ---- admission

// The client may lose its connection or its permissions at any time (I35).
void Task::check_client() {
  if (session().info().has_new_rights()) server.users.review(session());
  if (session().closing || session().info().is_killed()) fail(kClientLeft);
  recheck();
}

bool Task::is_admitted() {
  check_client();
  const bool has_lost_role =
      !(request_.spec->flags & kReadonly) && server.replication.role_epoch.load() != role_epoch_;
  if (has_lost_role || !server.lifecycle.has_data()) {
    fail(std::string(traits_.role_error_code) +
         " the role of this server has changed, or its keys are being replaced");
  }
  if (!ok()) return false;
  if (const auto reason =
          pause_reason(DispatchStage::kSlice, request_, server, monotonic_clock_ms())) {
    pause_kind_ = wait_kind_of(*reason);
    if (pause_end_ == nullptr || pause_end_->has_fired()) {
      pause_end_ = std::make_shared<Signal>();
      home().postponed.add(
          session(), [signal = pause_end_] { signal->fire(); }, *reason);
    }
    return false;
  }
  Client admitted = client;
  admitted.over_limit = true;  // maxmemory has judged the command at its start
  if (const Bytes refused = refusal(CallSite::kRun, {request_, admitted, server}); !refused.empty())
    fail(std::string(refused));
  return ok();
}

// A transaction is admitted only once (I36).
bool Task::admit() {
  DEBUG_ASSERT(!is_in_step_);
  while (may_yield() && !is_admitted() && ok())
    await(pause_kind_, *pause_end_, monotonic_clock_ms() + kClientCheckMs);
  return ok();
}

// ---- shards

bool Task::with_lock(std::span<Shard* const> shards, const Step& step) {
  if (!may_yield()) {
    if (ok()) step(effects());
    return ok();
  }
  before_lock();
  locks.clear();
  for (Shard* shard : shards) locks.push_back(&shard->lock);
  for (bool runs = false; !runs && admit();) {
    // A message lets the loop look at its sockets first.
    home().mailbox.post_call([this] {
      count_time_as(WaitKind::kStripe);
      submit(this, home().mailbox);
    });
    Fiber::yield();  // until execute(), which has the shards
    runs = is_admitted();
    if (runs) run_step(shards, step);
    yield();  // until finished(), when they are unlocked
  }
  return ok();
}

void Task::execute(Mailbox&) {
  const bool has_ended = resume_fiber();
  ASSERT(!has_ended);
  yields = is_in_step_;
}

void Task::run_step(std::span<Shard* const> shards, const Step& step) {
  ShardGuard guard(server, shards, {.serve = serve_waiting, .keeps_slack = true});
  slice_end_us_ = monotonic_clock_us() + TaskScheduler::kSliceUs;
  is_in_step_ = true;
  step_effects_ = guard.effects();
  step(step_effects_);
  step_positions_.raise(guard.finish());
  step_effects_ = nullptr;
  is_in_step_ = false;
}

bool Task::with_shared_lock(std::span<Shard* const> shards, const ReadStep& step) {
  if (!may_yield()) {
    if (ok()) step(shards);
    return ok();
  }
  before_lock();
  yield_if_slice_over();
  size_t shared = 0;
  while (shared < shards.size() && shards[shared]->lock.try_lock_shared()) shared++;
  if (shared > 0) {
    const bool runs = is_in_step_ = is_admitted();
    if (runs) step(shards.first(shared));
    is_in_step_ = false;
    for (Shard* shard : shards.first(shared)) shard->lock.unlock_shared(home().mailbox);
    if (runs) return ok();
  }
  return with_lock(shards.first(1), [&](Effects*) { step(shards.first(1)); });
}

bool Task::for_each_key(KeyScan::Plan plan, const KeyScan::Visit& visit) {
  plan.reads_ahead = may_yield();
  // A transaction evicts nothing between its commands.
  if (!may_yield() && plan.on_fault == KeyScan::OnFault::kEvictOrFail)
    plan.on_fault = KeyScan::OnFault::kFail;
  for (KeyScan scan(server.shards, std::move(plan)); !scan.is_done() && ok();)
    scan_slice(scan, visit);
  return ok();
}

void Task::scan_slice(KeyScan& scan, const KeyScan::Visit& visit) {
  with_lock(server.shards.all().subspan(scan.shard(), 1),
            [&](Effects*) { check(scan.run_slice(visit)); });
  load(scan.take_reads());
}

}  // namespace cobnut
