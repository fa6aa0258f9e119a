#include "net/loop_thread.h"

#include <cstdio>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/ticks.h"
#include "cluster/migrate/slot_control.h"
#include "executor/admission/client_memory.h"
#include "executor/background/background_eviction.h"
#include "executor/held_shards.h"
#include "memory/discarded.h"

namespace cobnut {
namespace {

// Periods of the loop's timer, ms. With slices of 500 us, work that is overdue gets a quarter of a
// core.
constexpr int64_t kTickIdleMs = 100;
constexpr int64_t kTickArmedMs = 25;  // some key expires: lag <= tick of the wheel + this
constexpr int64_t kTickOverdueMs = 2;
constexpr int64_t kSliceUs = 500;
constexpr int64_t kSliceForWritersUs = 1500;  // of eviction, while clients wait for it
constexpr int64_t kIdleCheckMs = 1000;        // how often `timeout` is looked at

// A slice of what this loop's clients sent and were owed. True: more is left.
bool free_discarded() {
  if (discarded_blocks().empty()) return false;
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  while (discarded_blocks().step()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

}  // namespace

LoopThread::LoopThread(Server& server, size_t index)
    : server_(server),
      index_(index),
      loop_(*this),
      executor_(server, index, *this, *this),
      defrag_(server.counters[index]) {
  loop_.set_timer(kTickIdleMs);
}

LoopThread::~LoopThread() { discard_all(); }  // posted after the loop had ended

Status LoopThread::start() {
  char name[16];
  snprintf(name, sizeof name, "loop-%zu", index_);
  Result<Thread> started = start_thread(name, [this] { loop_.run(); });
  if (!started.ok()) return Error{started.error()};
  thread_ = std::move(*started);
  return Ok{};
}

void LoopThread::join() { thread_.join(); }

void LoopThread::adopt(std::shared_ptr<ClientInfo> client, Bytes refusal) {
  connections_.fetch_add(1, std::memory_order_relaxed);
  client->loop = this;
  client->home = &executor_.home();
  post_call(
      [this, client = std::move(client), refusal]() mutable { add(std::move(client), refusal); });
}

void LoopThread::begin_stop() {
  post_call([this] { stop_now(); });
}
void LoopThread::end() {
  post_call([this] { ends_ = true; });
}
void LoopThread::kick() {
  if (!kicked_.exchange(true)) post_call([this] { close_killed(); });
}

// ---- the turn

bool LoopThread::before_poll() {
  if (ends_) finish_stop();
  loop_.set_alarm(executor_.home().next_wake_ms());
  if (executor_.has_work()) return false;
  const int64_t busy_poll_us = server_.options.current().busy_poll_us;
  if (busy_poll_us > 0 && monotonic_clock_us() - last_work_us_ < busy_poll_us) return false;
  server_.options.quiet(index_);
  return prepare_sleep();
}

void LoopThread::after_poll() {
  awake();
  if (server_.pages.has_surplus()) server_.pages.relieve();
  if (!discarded_blocks().empty()) discarded_blocks().step();  // it goes as fast as more comes in
  if (executor_.run_turn(now_ms()) && server_.options.current().busy_poll_us > 0)
    last_work_us_ = monotonic_clock_us();
  relieve_memory();
  gaps_.after_turn(now_ms());
}

void LoopThread::run_early_turn() {
  executor_.run_turn(now_ms());
  gaps_.after_turn(monotonic_clock_ms());  // the loop's time stands still during the poll
}

// One command may take far more than is left of maxmemory. What has to go for it goes before the
// next command, so that clients hear of it in this order. While clients wait for room,
// each turn evicts.
void LoopThread::relieve_memory() {
  const bool is_far_over = is_far_over_limit(server_);
  const bool is_due =
      (is_far_over && !was_far_over_limit_) || server_.holds.has(Hold::kEvictionBehind);
  if (is_due && evict_in_background(server_, *this, kSliceUs)) loop_.set_timer(kTickOverdueMs);
  was_far_over_limit_ = is_far_over;
}

void LoopThread::on_timer() {
  server_.options.announce(index_);
  const uint64_t begin = ticks();
  run_background();
  const auto background_ms =
      static_cast<int64_t>(ticks_to_ns(ticks() - begin, tick_scale()) / 1'000'000);
  const int64_t threshold_ms = server_.options.current().latency_monitor_threshold;
  if (threshold_ms > 0 && background_ms >= threshold_ms)
    server_.latency.add("expire-cycle", moment_at(now_ms()), background_ms);
  if (index_ == 0) {
    sample_rates();
    metadata_.look(server_, now_ms());
  }
  if (now_ms() - idle_checked_ms_ >= kIdleCheckMs) close_idle();
  for (const std::function<void()>& call : on_tick_) call();
}

void LoopThread::sample_rates() {
  Samples& samples = server_.samples;
  if (now_ms() - samples.last_ms < Samples::kPeriodMs) return;
  const int64_t period_ms = now_ms() - std::exchange(samples.last_ms, now_ms());
  samples.commands.sample(now_ms(), server_.commands_run());
  samples.input_bytes.sample(now_ms(), server_.sum(&LoopCounters::net_input_bytes));
  samples.output_bytes.sample(now_ms(), server_.sum(&LoopCounters::net_output_bytes));
  const uint64_t used = server_.budget.used(), limit = server_.options.current().maxmemory;
  samples.note_memory(used);
  samples.note_exceeded(limit > 0 && used > limit, period_ms);
  limit_client_memory(server_);
}

// Background work for each shard of this loop that is free. A busy one has its turn the next time.
void LoopThread::run_background() {
  int64_t period_ms = kTickIdleMs;
  defrag_.begin(server_.options.current(), server_.shards.size(), is_nearly_full(server_));
  for (size_t i = index_; i < server_.shards.size(); i += server_.loops.size()) {
    HeldShards held(server_, server_.shards.all().subspan(i, 1), this);
    if (!held.entered()) {
      period_ms = std::min(period_ms, kTickArmedMs);
      continue;
    }
    Keyspace& keyspace = server_.shards[i]->keyspace;
    if (keyspace.background(kSliceUs)) {
      period_ms = kTickOverdueMs;
    } else if (keyspace.next_expiry_ms() != INT64_MAX) {
      period_ms = std::min(period_ms, kTickArmedMs);
    }
    if (server_.compression.repack_slice(keyspace)) period_ms = kTickOverdueMs;
    if (defrag_.run(keyspace)) period_ms = kTickOverdueMs;
    if (server_.cluster.enabled() && drop_lost_keys(server_, i, held.effects(), kSliceUs))
      period_ms = kTickOverdueMs;
    server_.tracking.tend(i);
    server_.shards[i]->fetches.sweep(keyspace.clock_ms());
  }
  defrag_.end();
  if (free_discarded()) period_ms = kTickOverdueMs;
  const int64_t eviction_us =
      server_.holds.has(Hold::kEvictionBehind) ? kSliceForWritersUs : kSliceUs;
  if (evict_in_background(server_, *this, eviction_us)) period_ms = kTickOverdueMs;
  if (evict_maps_in_background(server_, *this, kSliceUs)) period_ms = kTickOverdueMs;
  loop_.set_timer(period_ms);
}

// ---- connections

void LoopThread::add(std::shared_ptr<ClientInfo> client, Bytes refusal) {
  server_.clients.add(client);
  auto* connection = new Connection(*this, std::move(client));
  connection->client.local = connection->info().local;
  connection->client.routed = server_.cluster.enabled();
  server_.users.begin_as_default(*connection, connection->info().needs_no_login);
  connection->set_may_be_refused(!server_.lifecycle.has_data());
  connection->previous = last_;
  (last_ == nullptr ? first_ : last_->next) = connection;
  last_ = connection;
  if (!connection->open(loop_)) return destroy(*connection);
  if (stopping_) return connection->close();
  if (!refusal.empty()) connection->refuse(refusal);
}

void LoopThread::destroy(Connection& connection) {
  executor_.home().forget(connection);
  (connection.previous == nullptr ? first_ : connection.previous->next) = connection.next;
  (connection.next == nullptr ? last_ : connection.next->previous) = connection.previous;
  delete &connection;
  connections_.fetch_sub(1, std::memory_order_relaxed);
}

void LoopThread::close_idle() {
  idle_checked_ms_ = now_ms();
  const Options& options = server_.options.current();
  if (options.output_limit_normal.soft > 0 || options.output_limit_pubsub.soft > 0) {
    for (Connection* connection = first_; connection != nullptr; connection = connection->next) {
      if (!connection->output.empty()) connection->check_output_limits();
    }
  }
  const int64_t timeout_s = options.timeout;
  if (timeout_s == 0) return;
  for (Connection* connection = first_; connection != nullptr; connection = connection->next) {
    if (!connection->idle_since(now_ms() - timeout_s * 1000)) continue;
    log::verbose("net", "client %s idle for %lld s: closed", connection->info().address.c_str(),
                 static_cast<long long>(timeout_s));
    connection->close();  // destroyed later, by its handle's callback
  }
}

void LoopThread::close_killed() {
  kicked_.store(false);  // before the look: who marks another one from here on kicks again
  for (Connection* connection = first_; connection != nullptr; connection = connection->next) {
    if (connection->info().is_killed()) connection->close();
  }
}

void LoopThread::stop_now() {
  stopping_ = true;
  if (on_stop_) on_stop_();
  for (Connection* connection = first_; connection != nullptr; connection = connection->next) {
    connection->flush();
    connection->close();
  }
  executor_.travelling().drop_queued();
  executor_.home().held.resume();  // a command in slices ends when it sees its connection closed
  executor_.home().signals.wake_due(INT64_MAX);
  stopped_.store(true);
}

// The loop's own handles go last: completions may still be on their way to connections that are
// closing, and commands that were dropped still stand in the queues of shards.
void LoopThread::finish_stop() {
  if (first_ == nullptr && connections() == 0 && executor_.travelling().empty() &&
      !executor_.has_work())
    loop_.stop();
}

}  // namespace cobnut
