#include "executor/executor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "command_api/scan_pace.h"
#include "command_api/table.h"
#include "executor/admission/client_memory.h"
#include "executor/batch/shortcut.h"
#include "executor/key_serving.h"
#include "executor/multi.h"
#include "executor/session_steps.h"
#include "executor/stores/store_gate.h"
#include "executor/tier/loop_reads.h"
#include "executor/tier/tier_gate.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/pause_reason.h"
#include "executor/waits/reply_gate.h"
#include "server_state/stores.h"

namespace cobnut {

Executor::Executor(Server& server, size_t loop_index, Mailbox& mailbox, Flusher& flusher)
    : server_(server), flusher_(flusher), home_(server, loop_index, mailbox, flusher) {
  server.wakers.push_back(this);
}

Executor::~Executor() { std::erase(server_.wakers, static_cast<LoopWaker*>(this)); }

// ---- for other threads

void Executor::resume_clients() {
  home_.mailbox.post_call([this] {
    home_.gate.renew_turn();
    home_.gate.look();
    home_.postponed.resume();
  });
}

void Executor::positions_moved() {
  home_.gate.positions_moved();
  home_.blocked.positions_moved();
}

void Executor::refuse_queued() {
  home_.mailbox.post_call([this] { deferred_.refuse_queued(); });
}

// ---- the turn

bool Executor::run_turn(int64_t clock_ms) {
  server_.options.announce(home_.index);
  home_.counters.turns.add();
  home_.requests.begin_work();
  active_ms_ = clock_ms;
  ScanPace::begin_turn();
  home_.locks.set_clock(clock_ms);
  if (server_.cluster.has_bus()) home_.gate.begin_turn(clock_ms);
  if (server_.tracking.on()) server_.stores.guard_near_caches(clock_ms);
  bool worked = false;
  for (bool first = true;; first = false) {
    // Publish these lines first, so that this loop's monitors get them before what follows.
    home_.clock.publish_monitor_lines();
    if (!home_.mailbox.idle()) worked |= home_.mailbox.deliver_all();
    if (!home_.mailbox.idle())
      worked |= home_.mailbox.run_all();  // first, since a granted job holds whole shards
    // What has just run has posted its replies. Their clients go on in this turn, so that a
    // pipeline is answered with one write.
    if (home_.sessions.empty() && !home_.mailbox.idle()) worked |= home_.mailbox.deliver_all();
    if (home_.arena.used() >= kArenaMax) break;
    if (home_.sessions.empty()) {
      if (!deferred_.scripts().has_some() || !deferred_.scripts().run_after_spinning()) break;
      continue;
    }
    if (!first) home_.locks.set_clock(monotonic_clock_ms());
    run_batch();
  }
  if (deferred_.scripts().has_some()) [[unlikely]]
    deferred_.scripts().wake_next();
  worked |= !home_.sessions.touched().empty();
  end_of_turn();
  return worked;
}

void Executor::end_of_turn() {
  const std::vector<Session*>& touched = home_.sessions.touched();
  if (server_.cluster.has_bus()) home_.gate.check_turn(touched);
  // flush() may close a session but does not destroy it, so the list loses no entry.
  for (size_t i = 0; i < touched.size(); i++) {
    Session& session = *touched[i];
    session.in_turn = false;
    if (session.queueing()) session.transaction->keep_args();
    flusher_.flush(session);
    if (session.closing)
      session.input.consume(session.input.unread().size());  // discard the input without running it
    session.settle_input();
    home_.requests.note_flushed(session);
    const size_t unread = session.input_bytes();
    session.info().input_bytes.store(unread, std::memory_order_relaxed);
    session.info().output_bytes.store(session.output.bytes(), std::memory_order_relaxed);
    if (unread > input_limit(session)) {
      home_.counters.query_buffer_limit_disconnections.add();
      log::warning("net",
                   "client {} sent more than client-query-buffer-limit ({} bytes) that could not "
                   "be run: closed",
                   session.info().address, unread);
      flusher_.close(session);
    }
  }
  home_.requests.end_turn();
  home_.sessions.clear_touched();
  home_.arena.reset();
  home_.clock.publish_monitor_lines();
}

// The largest request before AUTH is ten arguments of 16 KiB, so these clients cannot fill the
// memory.
size_t Executor::input_limit(const Session& session) const {
  const Options& options = server_.options.current();
  const auto limit = static_cast<size_t>(options.client_query_buffer_limit);
  const bool is_trusted = session.client.authenticated || server_.users.default_is_open();
  return is_trusted ? limit : std::min(limit, kUnauthenticatedInputMax);
}

void Executor::run_batch() {
  batch_size_ = batch_keys_ = busy_count_ = 0;
  batch_shares_value_ = false;
  while (batch_size_ < kBatchCommands && batch_keys_ < kBatchKeys) {
    Session* session = home_.sessions.pop();
    if (session == nullptr || !gather_session(*session)) break;
  }
  // Requeue the sessions before anything is written, because flush() closes a session whose peer is
  // gone if it has nothing more to run.
  for (Session* session : later_) home_.sessions.ready(*session);
  later_.clear();
  for (; !passed_over_.empty(); passed_over_.pop_back())
    home_.sessions.ready_first(*passed_over_.back());
  if (batch_size_ > 0) run_gathered();
  home_.locks.unlock_all();  // locks left by requests that found another shard busy
  if (deferred_.scripts().has_some()) [[unlikely]]
    deferred_.scripts().run();
}

// ---- run

void Executor::begin_run() {
  home_.locks.set_shard_times();
  if (server_.change_listeners.any()) [[unlikely]]
    record_effects();
  BatchLocks& locks = home_.locks;
  held_[0] = {locks.now_ms(), &locks.set(), locks.effects()};
  held_[1] = {locks.now_ms(), nullptr, locks.effects(), &locks.reading()};
}

[[gnu::cold]] void Executor::record_effects() {
  // Already recording; only the shards' time has advanced.
  if (home_.locks.effects() != nullptr) return;
  refused_.clear();
  home_.locks.record();
}

void Executor::run_gathered() {
  home_.counters.batches.add();
  if (shards_miss_cpu_cache_) prefetcher_.fetch_roots({batch_, batch_size_});
  prefetcher_.warm({batch_, batch_size_}, batch_keys_, batch_shares_value_);
  begin_run();
  home_.clock.begin_batch();
  run_requests();
  if (home_.locks.have_waiters()) [[unlikely]]
    serve_blocked_clients();
  if (home_.clock.in_run()) home_.clock.end_run(batch_[batch_size_ - 1]);
  close_output();
  home_.locks.unlock_all();
  if (home_.locks.has_log_needs() || server_.aof.gates_writes()) [[unlikely]]
    gate_replies();
  for (const Request& request : std::span(batch_, batch_size_)) {
    Session& session = *request.session;
    session.large_replies = false;
    if (session.output.bytes() <= kFlushEarly) continue;
    session.large_replies = session.output.bytes() > kOutputStall;
    home_.gate.check_turn({&request.session, 1});
    flusher_.flush(session);
  }
}

// Runs the batch, which may shrink meanwhile. A solo request stands first in an empty batch.
[[gnu::noinline]] void Executor::run_requests() {
  size_t done = 0;
  for (const Request* request = batch_;; request++) {
    run_one(*request);
    if (++done >= batch_size_) return;
    if (home_.locks.have_waiters() && may_wake_clients(*request)) [[unlikely]]
      serve_blocked_clients();
    if (request[1].spec != request->spec && home_.clock.in_run()) home_.clock.end_run(*request);
  }
}

[[gnu::cold, gnu::noinline]] void Executor::heed_alerts(Session& session) {
  if (session.info().has_new_rights()) server_.users.review(session);
  if (session.info().is_killed() || session.info().is_dismissed()) session.closing = true;
  if (session.info().alerts.load() & ClientInfo::kInvalidated) {
    close_output();
    server_.tracking.send_pending(session);
  }
}

[[gnu::always_inline]] inline void Executor::run_one(const Request& request) {
  Session& session = *request.session;
  ClientInfo& info = session.info();
  if (session.closing) return;
  if (info.alerts.load(std::memory_order_relaxed) != 0) [[unlikely]] {
    heed_alerts(session);
    if (session.closing) return;
  }
  note_command(session, request.spec);
  info.last_active_ms.store(active_ms_, std::memory_order_relaxed);
  if (session.has_modes) [[unlikely]]
    return run_with_modes(request, refusal_of_state(request, server_));
  open_output(session);
  run_into<false>(request, session.output);
}

template <bool kHasModes>
[[gnu::always_inline]] inline Outcome Executor::run_into(const Request& request, Output& output) {
  const Client& client = request.session->client;
  Call call(server_, request, client, held(request), output);
  const size_t before = home_.clock.weighs() ? output.written() : 0;
  const Outcome outcome = kHasModes ? call.run(CallSite::kRun) : call.run();
  home_.clock.ended(request, outcome, call.reply);
  if (outcome != Outcome::kRan) [[unlikely]]
    note_not_run(request, outcome, call.reply);
  if (home_.clock.weighs() && outcome != Outcome::kNeedsExclusive) [[unlikely]]
    home_.clock.weigh(request, outcome, output.written() - before);
  return outcome;
}

// Runs a request of a session in a special state: CLIENT REPLY, NO-TOUCH, IMPORT-SOURCE or CACHING,
// ASKING, MULTI, a subscribed RESP2 client, or a client that came while data were loading or a
// script was slow.
void Executor::run_with_modes(const Request& request, Bytes refused) {
  using ReplyMode = Session::ReplyMode;
  Session& session = *request.session;
  if (session.may_be_refused() && server_.lifecycle.has_data() && !server_.pauses.refuse_requests())
    session.set_may_be_refused(false);
  begin_skipped_reply(session);
  if (refused.empty() && runs_quick_queue(request) && session.replies() == ReplyMode::kOn)
    return run_transaction(request);
  close_output();
  Output reply;
  reply.set_limit(reply_bytes_max(session, server_.options.current()));
  reply.open(nullptr);
  if (!refused.empty()) {
    refuse_request(request, refused, reply, home_);
  } else if (queues(session, request.spec)) {
    queue_or_refuse(request, reply, home_);
  } else if (const Outcome outcome = run_into<true>(request, reply);
             outcome == Outcome::kWaits || outcome == Outcome::kNeedsExclusive) {
    return reply.close();
  } else if (outcome != Outcome::kRan) {
    note_refusal(session, request, server_);
  }
  reply.close();
  if (request.spec == nullptr || !(request.spec->flags & kKeepsModes)) end_one_shot_modes(session);
  take_up_key_wait(session);
  using State = Session::State;
  const bool comes_later =
      session.state() == State::kBlocked || session.state() == State::kDeferred;
  if (!comes_later) append_reply(session, reply);
}

// No command of the queue uses the session, so the reply can go straight to the client.
void Executor::run_transaction(const Request& exec) {
  Session& session = *exec.session;
  open_output(session);
  const size_t before = session.output.written();
  Call call(server_, exec, session.client, held(exec), session.output);
  const Outcome outcome = call.run_timed(CallSite::kRun);
  if (outcome != Outcome::kRan) {
    note_not_run(exec, outcome, call.reply);
    if (outcome == Outcome::kWaits) return;
    note_refusal(session, exec, server_);
  }
  call.account(home_.clock);
  if (home_.clock.weighs()) home_.clock.weigh(exec, outcome, session.output.written() - before);
  end_one_shot_modes(session);
}

// A refusal shows no key, so it does not wait. A client must learn that its write has not happened.
[[gnu::cold, gnu::noinline]] void Executor::note_not_run(const Request& request, Outcome outcome,
                                                         const Reply& reply) {
  if (shows_absent_key(reply.error_tag())) {
    need_outbox_removals(*request.session, server_);
  } else if (home_.locks.effects() != nullptr) {
    refused_.push_back(&request);
  }
  if (outcome == Outcome::kWaits) send_to_wait(request);
  if (outcome == Outcome::kNeedsExclusive) retry_exclusive(request);
}

std::span<Request> Executor::requests_after(const Request& request) {
  Request* const end = batch_ + batch_size_;
  Request* const later = batch_size_ == 0 ? end : batch_ + (&request - batch_) + 1;
  const auto is_of_other = [&](const Request& each) { return each.session != request.session; };
  return {later, std::find_if(later, end, is_of_other)};
}

// Removes these requests from the batch. They are parsed again later (I6).
void Executor::take_back(std::span<Request> requests) {
  if (requests.empty()) return;
  Session& session = *requests.front().session;
  session.input.unconsume(requests.front().text);
  session.requests_taken -= static_cast<uint32_t>(requests.size());
  session.parser.reset();
  std::move(&requests.back() + 1, batch_ + batch_size_, requests.data());
  batch_size_ -= requests.size();
}

// The rest of the pipeline holds its shards exclusively too. It would probably need a retry as
// well.
void Executor::retry_exclusive(const Request& request) {
  Session& session = *request.session;
  take_back(requests_after(request));
  session.input.unconsume(request.text);
  session.requests_taken--;
  session.parser.reset();
  session.reads_exclusively = true;
  home_.sessions.ready(session);
}

// The request has to wait for a store or the tier, so it is deferred. The loads of the requests
// after it begin now, so that the misses of a pipeline make one query, and its reads overlap.
void Executor::send_to_wait(const Request& request) {
  Session& session = *request.session;
  const std::span<Request> later = requests_after(request);
  const Call::Locks alone = held(request);
  Keys keys(server_.shards, session.client.db, alone.now_ms, alone.shards, alone.effects);
  RequestWait wait;
  if (home_.cold != nullptr)
    add_cold_values({request, session.client, server_, &keys}, SIZE_MAX, wait.cold);
  const bool is_cold = !wait.cold.empty();
  // The session would stall on its output before it could use more than this.
  const size_t ahead_bytes = is_cold ? std::min(kOutputStall, load_bytes_max(server_) / 2) : 0;
  for (const Request& each : later) {
    // A SELECT or AUTH may change what follows.
    if (each.spec == nullptr || each.spec->route != Route::kKeys) break;
    const AdmissionRequest attempt{each, session.client, server_, &keys};
    if (each.args.key_count() == 0 || !is_surely_admitted(attempt)) continue;
    if (server_.write_guards.has(WriteGuard::kStores)) StoreGate(attempt, nullptr).look_ahead();
    if (is_cold) add_cold_values(attempt, ahead_bytes, wait.cold);
  }
  take_back(later);
  home_.sessions.take_out(session);
  if (!is_cold) return deferred_.send(request);
  await_cold_values(wait);
  home_.cold->begin(wait.cold);
  deferred_.park(request, std::move(wait));
}

[[gnu::noinline]] void Executor::gate_replies() {
  const AwaitedPositions needs = home_.locks.take_log_needs();
  std::optional<uint64_t> written;
  const Request* gated = nullptr;  // the last request that waits for all of its positions
  for (const Request& request : std::span(batch_, batch_size_)) {
    if (gated != nullptr && request.spec == gated->spec && request.session == gated->session)
      continue;
    const bool writes = request.spec != nullptr && may_have_written(*request.spec);
    if (request.spec == nullptr || (!writes && !needs.any())) continue;
    // PING, say, shows nothing of what others have changed.
    if (request.args.key_count() == 0 && request.spec->route != Route::kQueued) continue;
    if (std::ranges::find(refused_, &request) != refused_.end()) continue;
    if (writes && !written) written = position_of_write(*request.spec, server_);
    const Awaits awaits = home_.locks.take_awaits(request);
    const AwaitedPositions own = home_.locks.take_needs(request, needs);
    request.session->reply_needs.add_positions(own, awaits);
    if (writes) request.session->reply_needs.add_write(*written, awaits);
    if (awaits == kAwaitsAll && own.backups == needs.backups) gated = &request;
  }
}

// Looks only at the shards of the request's own keys. Clients whose keys it has evicted from other
// shards are served at the end of the batch.
[[gnu::noinline]] bool Executor::may_wake_clients(const Request& request) const {
  if (request.spec != nullptr && request.spec->route == Route::kQueued) return true;
  if (request.shares) return false;
  for (size_t i = 0; i < request.args.key_count(); i++) {
    if (server_.shards.of(request.args.key(i).position).waits.any_changed()) return true;
  }
  return false;
}

// This runs after each command, so that the next one cannot take what a blocked client waits for.
[[gnu::noinline]] void Executor::serve_blocked_clients() {
  const auto has_changes = [this](uint32_t index) {
    return server_.shards[index]->waits.any_changed();
  };
  if (std::ranges::none_of(home_.locks.indexes(), has_changes)) return;
  std::vector<Shard*> shards;
  shards.reserve(home_.locks.indexes().size());
  for (const uint32_t index : home_.locks.indexes()) shards.push_back(server_.shards[index]);
  serve_waiting(server_, shards, home_.locks.effects());
}

// ---- between batches

Executor::Gathered Executor::run_solo(Session& session, Request& request) {
  ASSERT(batch_size_ == 0 && &request == batch_);
  if (request.spec->route == Route::kKeys) fill_keys(request);
  Shortcut shortcut(server_, home_.locks);
  const bool is_short = shortcut.try_for(request);
  const LockResult result =
      is_short ? LockResult::kLocked : await_shards(request, LockMode::kExclusive);
  if (result == LockResult::kInterrupted) return Gathered::kSolo;
  if (const auto reason = pause_reason(DispatchStage::kSolo, request, server_, active_ms_)) {
    home_.locks.unlock_all();
    return postpone(session, *reason, true);
  }
  session.consume_request();
  if (result == LockResult::kTimedOut) {
    deferred_.send(request);
    return Gathered::kNothing;
  }
  begin_run();
  home_.clock.begin_solo();
  is_short ? shortcut.use_for([this] { run_requests(); }) : run_requests();
  home_.clock.end_solo();
  take_up_key_wait(session);
  if (home_.locks.have_waiters()) {
    // Advance the time, because keys that EXEC has written may have expired meanwhile.
    home_.locks.set_clock(std::max(home_.locks.clock_ms(), monotonic_clock_ms()));
    begin_run();
    serve_blocked_clients();
  }
  close_output();
  home_.locks.unlock_all();
  const AwaitedPositions needs = home_.locks.take_log_needs();
  if (reply_awaits_changes(request, server_.backups) && refused_.empty()) {
    const Awaits awaits = home_.locks.take_awaits(request);
    session.reply_needs.add_positions(home_.locks.take_needs(request, needs), awaits);
    session.reply_needs.add_write(position_of_write(*request.spec, server_), awaits);
  }
  if (session.state() == Session::State::kBlocked) home_.blocked.block(session);
  return session.state() == Session::State::kIdle ? Gathered::kLater : Gathered::kNothing;
}

// A script may outlive this turn, so it owns its arguments like a command that found a shard busy.
void Executor::gather_script(Session& session, const Request& request) {
  if (const auto reason = pause_reason(DispatchStage::kSolo, request, server_, active_ms_))
    return home_.postponed.add(session, *reason);
  session.consume_request();
  deferred_.queue_script(request);
  batch_keys_ += kBatchKeys / kBatchCommands;
}

// ---- output

[[gnu::noinline]] static void open_with_limit(Session& session, const Options& options,
                                              Arena& arena) {
  session.output.set_limit(output_bytes_max(session, options));
  session.output.open(&arena);
}

void Executor::switch_output(Session& session) {
  close_output();
  open_with_limit(session, server_.options.current(), home_.arena);
  writing_ = &session;
}

void Executor::close_output() {
  if (writing_ != nullptr) writing_->output.close();
  writing_ = nullptr;
}

}  // namespace cobnut
