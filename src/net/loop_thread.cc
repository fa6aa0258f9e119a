#include "net/loop_thread.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "io/lingering.h"
#include "memory/discarded.h"
#include "memory/large.h"
#include "memory/reservation.h"
#include "server_state/client_dismissal.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

constexpr int64_t kIdleCheckMs = 1000;  // how often `timeout` is looked at
constexpr int64_t kLoopTickMs = period_ms_of(NextSlice::kLater);
constexpr int64_t kLoopDormantMsMax = 10'000;  // /health/live wants to see each loop turn

}  // namespace

LoopThread::LoopThread(Server& server, size_t index)
    : server_(server),
      index_(index),
      loop_(*this),
      executor_(server, index, *this, *this),
      background_(server, index, *this) {
  loop_.set_timer(kLoopTickMs);
}

LoopThread::~LoopThread() {
  cold_.reset();
  discard_all();  // posted after the loop had ended
}

Status LoopThread::start() {
  if (server_.tier != nullptr) {
    auto reader = server_.tier->open_reader(true);
    RETURN_IF_ERROR(reader);
    if (!cold_answers_.open(loop_, (*reader)->descriptor())) return Error{"cannot poll the tier"};
    home().cold = &cold_.emplace(server_, std::move(*reader));
  }
  char name[16];
  snprintf(name, sizeof name, "loop-%zu", index_);
  Result<Thread> started = start_thread(name, [this] { run(); });
  RETURN_IF_ERROR(started);
  thread_ = std::move(*started);
  return Ok{};
}

void LoopThread::run() {
  cpu_clock_.follow_this_thread();
  replica_acks_.open(loop_);
  loop_.run();
}

void LoopThread::join() { thread_.join(); }

void LoopThread::adopt(std::shared_ptr<ClientInfo> client, Bytes refusal) {
  count_connection();
  client->loop = this;
  client->home = &executor_.home();
  post_call(
      [this, client = std::move(client), refusal]() mutable { add(std::move(client), refusal); });
}

void LoopThread::adopt_now(std::shared_ptr<ClientInfo> client) {
  count_connection();
  client->loop = this;
  client->home = &executor_.home();
  add(std::move(client), {});
}

// The count comes first. So if this returns true, the loop sees it before it has drained.
bool LoopThread::expect_connection() {
  count_connection();
  if (!is_told_to_stop_.load()) return true;
  uncount_connection();
  return false;
}

void LoopThread::begin_stop() {
  is_told_to_stop_.store(true);
  post_call([this] { stop_now(); });
}
void LoopThread::end() {
  post_call([this] { ends_ = true; });
}
void LoopThread::kick() {
  if (!kicked_.exchange(true)) post_call([this] { heed_alerts(); });
}

// ---- the turn

bool LoopThread::before_poll() {
  release_turn_memory();
  if (stopping_) finish_stop();
  const int64_t wake_ms = home().next_wake_ms();
  loop_.set_alarm(cold_ ? std::min(wake_ms, submit_reads()) : wake_ms);
  if (home().requests.end_work()) return false;
  if (executor_.has_work() || background_.has_visits_left() || background_.rss_guard.has_debt())
    return false;
  const int64_t busy_poll_us = server_.options.current().busy_poll_us;
  if (busy_poll_us > 0 && monotonic_clock_us() - last_work_us_ < busy_poll_us) return false;
  server_.options.quiet(index_);
  return prepare_sleep();
}

void LoopThread::after_poll() {
  awake();
  home().requests.begin_work();
  if (is_dormant_.load(std::memory_order_relaxed)) end_dormancy();
  if (server_.pages.has_surplus()) server_.pages.relieve();
  if (!discarded_blocks().empty()) discarded_blocks().step();  // it goes as fast as more comes in
  if (executor_.run_turn(now_ms()) && server_.options.current().busy_poll_us > 0)
    last_work_us_ = monotonic_clock_us();
  if (background_.has_visits_left()) set_next_tick(background_.continue_visits(now_ms()));
  if (background_.relieve_memory()) loop_.set_timer(period_ms_of(NextSlice::kOverdue));
  background_.rss_guard.after_turn(now_ms());
  if (departures_.has_candidates()) [[unlikely]]
    departures_.begin_moves();
}

void LoopThread::read_acks() {
  awake();  // so that the message for its own reply gate costs no system call
  server_.replication.replication->read_acks();
}

// Returns when it is due again.
int64_t LoopThread::submit_reads() {
  cold_->end_turn(!home().sessions.empty());
  return cold_->reader().next_submit_ms();
}

void LoopThread::reap_reads() {
  awake();
  cold_->reader().reap();
}

void LoopThread::run_early_turn() {
  if (is_dormant_.load(std::memory_order_relaxed)) end_dormancy();
  executor_.run_turn(now_ms());
  background_.rss_guard.after_turn(
      monotonic_clock_ms());  // the loop's time stands still during the poll
}

// ---- the timer

void LoopThread::on_timer() {
  server_.options.announce(index_);
  if (index_ == 0) wake_loops_with_new_work();
  const int64_t work_ms = background_.on_timer(now_ms());
  if (index_ == 0) metadata_.look(server_, now_ms());
  if (now_ms() - idle_checked_ms_ >= kIdleCheckMs) check_idleness();
  close_dismissed();
  resets_.tick(now_ms());
  if (now_ms() - census_ms_ >= kWaitCensusMs) take_wait_census();
  for (const std::function<void()>& call : on_tick_) call();
  ticked_ms_ = now_ms();
  set_next_tick(work_ms);
}

void LoopThread::set_next_tick(int64_t work_ms) {
  const int64_t wait_ms = std::min(work_ms, dormant_ms_max());
  home().counters.tick_due_ms.set(static_cast<uint64_t>(now_ms() + wait_ms));
  is_dormant_.store(wait_ms > kLoopTickMs);
  loop_.set_timer(wait_ms);
}

// No loop ends before the first one has stopped.
void LoopThread::wake_loops_with_new_work() {
  if (stopping_ || now_ms() - watched_ms_ < period_ms_of(NextSlice::kSoon)) return;
  watched_ms_ = now_ms();
  const WorkWatch::Need need = work_watch_.look(server_);
  for (Mailbox* mailbox : server_.loops) {
    auto& other = static_cast<LoopThread&>(*mailbox);
    ShardSchedule& schedule = other.background_.schedule;
    if (need == WorkWatch::Need::kTick) schedule.ask_for_tick();
    if (need == WorkWatch::Need::kAllShards) schedule.ask_for_all_shards();
    if (schedule.has_new_work() && other.is_dormant_.load()) other.post_call([] {});
  }
}

int64_t LoopThread::dormant_ms_max() {
  if (index_ == 0 || stopping_ || !dismissed_.empty() || !resets_.empty() ||
      has_waiting_requests() || had_waiting_requests_)
    return kLoopTickMs;
  const bool has_timeouts = first_ != nullptr && server_.options.current().timeout > 0;
  const bool checks = has_timeouts || has_slow_readers_ || traffic() != released_traffic_;
  if (!checks) return kLoopDormantMsMax;
  // The check may have become due between two slices of a tick.
  return std::max<int64_t>(idle_checked_ms_ + kIdleCheckMs - now_ms(), 1);
}

// A timer that is due fires in this turn by itself.
[[gnu::noinline]] void LoopThread::end_dormancy() {
  is_dormant_.store(false);
  Counter& due_ms = home().counters.tick_due_ms;
  if (now_ms() >= static_cast<int64_t>(due_ms.get())) return;
  const int64_t wait_ms = std::max<int64_t>(ticked_ms_ + kLoopTickMs - now_ms(), 1);
  due_ms.set(static_cast<uint64_t>(now_ms() + wait_ms));
  loop_.set_timer(wait_ms);
}

bool LoopThread::has_waiting_requests() {
  return !executor_.deferred().empty() || !home().postponed.empty() || !home().gate.empty();
}

// It leaves out blocked clients, and commands that take long by their nature (DeferredReply). A
// search that waits for a backfill counts itself, so the census only adds its own change.
void LoopThread::take_wait_census() {
  const bool has_some = has_waiting_requests();
  if (!std::exchange(had_waiting_requests_, has_some) && !has_some) return;
  census_ms_ = now_ms();
  WaitCounts counts{};
  executor_.deferred().count_long_waits(counts);
  home().postponed.count_long_waits(counts);
  home().gate.count_long_waits(counts);
  for (size_t i = 0; i < kWaitKinds; i++) home().counters.long_waits[i].add(counts[i] - census_[i]);
  census_ = counts;
}

uint64_t LoopThread::traffic() const {
  const LoopCounters& counters = server_.counters[index_];
  return counters.net_input_bytes.get() + counters.net_output_bytes.get();
}

// A loop whose clients have been silent for a second gives its buffers back.
void LoopThread::check_idleness() {
  idle_checked_ms_ = now_ms();
  close_idle();
  const uint64_t bytes = traffic();
  if (std::exchange(checked_traffic_, bytes) != bytes || bytes == released_traffic_) return;
  released_traffic_ = bytes;
  home().arena.shrink();
  flush_thread_cache();
}

// ---- connections

void LoopThread::add(std::shared_ptr<ClientInfo> client, Bytes refusal) {
  server_.clients.add(client);
  auto* connection = new Connection(std::move(client));
  connection->client.local = connection->info().local;
  connection->client.routed = server_.cluster.shows_slots();
  server_.users.begin_as_default(*connection, connection->info().needs_no_login);
  connection->set_may_be_refused(!server_.lifecycle.has_data());
  link(*connection);
  if (!connection->open(loop_)) return destroy(*connection);
  if (stopping_) return connection->close();
  if (!refusal.empty()) connection->refuse(refusal);
  // It may have been on its way here while the other clients were dismissed.
  if (connection->info().wants_master && has_lost_mastership(server_)) connection->info().dismiss();
  if (connection->info().is_dismissed()) dismiss(*connection);
}

void LoopThread::destroy(Connection& connection) {
  executor_.home().forget(connection);
  unlink(connection);
  dismissed_.erase(&connection);
  departures_.forget(connection);
  delete &connection;
  uncount_connection();
}

void LoopThread::link(Connection& connection) {
  connection.previous = last_;
  connection.next = nullptr;
  (last_ == nullptr ? first_ : last_->next) = &connection;
  last_ = &connection;
}

void LoopThread::unlink(Connection& connection) {
  (connection.previous == nullptr ? first_ : connection.previous->next) = connection.next;
  (connection.next == nullptr ? last_ : connection.next->previous) = connection.previous;
}

void LoopThread::close_idle() {
  has_slow_readers_ = false;
  const Options& options = server_.options.current();
  if (options.output_limit_normal.soft > 0 || options.output_limit_pubsub.soft > 0) {
    for (Connection* connection = first_; connection != nullptr; connection = connection->next) {
      if (connection->output.empty()) continue;
      has_slow_readers_ = true;
      connection->check_output_limits();
    }
  }
  const int64_t timeout_s = options.timeout;
  if (timeout_s == 0) return;
  for (Connection* connection = first_; connection != nullptr; connection = connection->next) {
    if (!connection->idle_since(now_ms() - timeout_s * 1000)) continue;
    log::verbose("net", "client {} idle for {} s: closed", connection->info().address, timeout_s);
    connection->close();  // destroyed later, by its handle's callback
  }
}

void LoopThread::heed_alerts() {
  kicked_.store(false);  // before the look: who marks another one from here on kicks again
  for (Connection* connection = first_; connection != nullptr; connection = connection->next)
    heed_alerts_of(*connection);
}

void LoopThread::heed_alerts_of(Connection& connection) {
  if (connection.info().is_killed()) {
    connection.close();
  } else if (connection.info().is_dismissed()) {
    dismiss(connection);
  }
}

void LoopThread::take_over(Connection& connection, ConnectedSocket socket) {
  link(connection);
  if (!connection.arrive(std::move(socket))) return destroy(connection);
  stopping_ ? stop(connection) : heed_alerts_of(connection);
}

void LoopThread::dismiss(Connection& connection) {
  if (dismissed_.emplace(&connection, now_ms() + kLingerMostMs).second) connection.dismiss();
}

// The time of a client begins when its command has ended, which may be FAILOVER or SHUTDOWN, and
// when the backups no longer hold up its replies.
void LoopThread::close_dismissed() {
  for (auto& [connection, until_ms] : dismissed_) {
    const bool is_owed =
        connection->state() == Session::State::kDeferred || connection->output_withheld;
    if (is_owed && !stopping_) until_ms = now_ms() + kLingerMostMs;
    if (now_ms() >= until_ms || connection->has_lingered(now_ms())) connection->close();
  }
}

void LoopThread::stop(Connection& connection) {
  if (server_.cluster.group != nullptr) {
    connection.info().dismiss();
    connection.close_after_reply();  // drop_queued() requires it
    dismiss(connection);
  }
  connection.flush();
  if (server_.cluster.group == nullptr) connection.close();
}

void LoopThread::stop_now() {
  stopping_ = true;
  if (on_stop_) on_stop_();
  for (Connection* connection = first_; connection != nullptr; connection = connection->next)
    stop(*connection);
  executor_.deferred().drop_queued();
  executor_.home().signals.wake_due(INT64_MAX);
  stopped_.store(true);
}

// The loop's own handles go last: completions may still be on their way to connections that are
// closing, and commands that were dropped still stand in the queues of shards.
void LoopThread::finish_stop() {
  if (first_ != nullptr || connections() != 0 || !executor_.deferred().empty()) return;
  drained_.store(true);
  if (!ends_ || executor_.has_work()) return;
  replica_acks_.close();
  cold_answers_.close();
  loop_.stop();
}

LoopThread& loop_with_fewest_connections(const Server& server) {
  const auto connections = [](Mailbox* loop) {
    return static_cast<LoopThread*>(loop)->connections();
  };
  return *static_cast<LoopThread*>(std::ranges::min(server.loops, {}, connections));
}

}  // namespace cobnut
