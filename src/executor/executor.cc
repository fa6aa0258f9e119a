#include "executor/executor.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "command/table.h"
#include "executor/admission/client_memory.h"
#include "executor/call.h"
#include "executor/multi.h"
#include "executor/note_command.h"
#include "executor/route.h"
#include "executor/travelling_command.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/log_needs.h"
#include "keyspace/collection.h"

namespace cobnut {

Executor::Executor(Server& server, size_t loop_index, LoopPort& port, Flusher& flusher)
    : server_(server),
      loop_index_(loop_index),
      port_(port),
      flusher_(flusher),
      counters_(server.counters[loop_index]),
      clock_(server, loop_index),
      waiting_(server, *this),
      disk_waits_(server, *this),
      entered_mark_(server.shards),
      wanted_mark_(server.shards) {
  entered_.reserve(server.shards.size());
  wanted_.reserve(server.shards.size());
  server.wakers.push_back(this);
}

Executor::~Executor() { std::erase(server_.wakers, static_cast<LoopWaker*>(this)); }

// ---- which sessions have something to run

void Executor::ready(Session& session) {
  touch(session);
  if (session.state() != Session::State::kIdle || session.closing) return;
  session.make_ready();
  session.next_ready = nullptr;
  (ready_head_ == nullptr ? ready_head_ : ready_tail_->next_ready) = &session;
  ready_tail_ = &session;
}

void Executor::ready_first(Session& session) {
  session.make_ready();
  session.next_ready = ready_head_;
  if (ready_head_ == nullptr) ready_tail_ = &session;
  ready_head_ = &session;
}

Session* Executor::pop_ready() {
  Session* session = ready_head_;
  if (session == nullptr) return nullptr;
  ready_head_ = session->next_ready;
  if (ready_head_ == nullptr) ready_tail_ = nullptr;
  session->take_turn();
  touch(*session);
  return session;
}

void Executor::touch(Session& session) {
  if (session.in_turn) return;
  session.in_turn = true;
  turn_.push_back(&session);
}

void Executor::complete(Session& session, Output& reply) {
  session.letter_came();
  note_reply_to_skip(session);
  note_choice_used(session);
  answer(session, reply);
}

void Executor::post_reply(Session& session, std::function<void(Reply&)> write) {
  port_.post_call([this, &session, write = std::move(write)] {
    Output output;
    output.open(nullptr);
    Reply reply(output, session.client.resp);
    write(reply);
    if (reply.failed()) counters_.errors.add();
    output.close();
    complete(session, output);
  });
}

// CLIENT REPLY SKIP was the command before this one.
void Executor::note_reply_to_skip(Session& session) {
  if (session.has_modes && session.replies() == Session::Replies::kSkipNext)
    session.set_replies(Session::Replies::kSkip);
}

// CLIENT CACHING or ASKING was the command before this one, or before MULTI.
void Executor::note_choice_used(Session& session) {
  if (!session.has_modes || session.queueing()) return;
  if (session.has_chosen_next()) session.choose_next(false);
  session.set_asking(false);
}

void Executor::begin_wait(Session& session) {
  session.letter_came();
  note_reply_to_skip(session);
  note_choice_used(session);
  take_up_wait(session);
  session.push_kept();
  waiting_.block(session);
  touch(session);  // its connection may have ended meanwhile (B5)
  session.on_waiting();
}

// If the command that has run began to wait for keys, the session does so too.
void Executor::take_up_wait(Session& session) {
  std::shared_ptr<KeyWait> keys = std::exchange(session.info().key_wait, nullptr);
  if (keys == nullptr) return;
  const auto reply_nothing = [](Session&, Reply& reply) { reply.null_array(); };
  const int64_t until_ms = keys->until_ms;
  session.block({until_ms, reply_nothing, std::move(keys)});
}

void Executor::answer(Session& session, Output& reply) {
  hand_over(session, reply);
  session.push_kept();
  if (session.on_completed()) ready(session);
}

void Executor::forget(Session& session) {
  using State = Session::State;
  ASSERT(session.state() != State::kAwaitsLetter && session.state() != State::kBlocked);
  if (session.state() == State::kHeldBack) waiting_.forget_held_back(session);
  disk_waits_.forget(session);
  lease_waits_.forget(session);
  if (session.state() == State::kReady) {
    Session** link = &ready_head_;
    Session* previous = nullptr;
    while (*link != &session) {
      previous = *link;
      link = &previous->next_ready;
    }
    *link = session.next_ready;
    if (ready_tail_ == &session) ready_tail_ = previous;
    session.take_turn();
  }
  if (session.in_turn) std::erase(turn_, &session);
  session.in_turn = false;
  if (session.client.monitor) server_.monitors.remove(session);
  if (session.transaction != nullptr) session.transaction->unwatch(server_.shards, port_);
  if (session.has_subscriber) server_.channels.forget(session);
  server_.tracking.stop(session);
}

// ---- the turn

bool Executor::run_turn(int64_t clock_ms) {
  server_.options.announce(loop_index_);
  counters_.turns.add();
  active_ms_ = clock_ms_ = clock_ms;
  if (server_.cluster.enabled()) lease_waits_.begin_turn(clock_ms);
  bool worked = false;
  for (bool first = true;; first = false) {
    clock_.publish_monitor_lines();  // ahead of what follows, for monitors of this loop too
    if (!port_.idle()) worked |= port_.deliver_all();
    if (!port_.idle()) worked |= port_.run_all();  // first, since a granted job holds whole shards
    // Scripts that have just run have posted their replies. Their clients go on in this turn, so
    // that a pipeline of scripts is answered with one write.
    if (ready_head_ == nullptr && !port_.idle()) worked |= port_.deliver_all();
    if (ready_head_ == nullptr || arena_.used() >= kArenaMax) break;
    if (!first) clock_ms_ = monotonic_clock_ms();
    run_batch();
  }
  worked |= !turn_.empty();
  end_of_turn();
  return worked;
}

void Executor::end_of_turn() {
  if (server_.cluster.enabled()) lease_waits_.check_turn(turn_);
  // flush() may close a session but does not destroy it, so turn_ stays as it is.
  for (size_t i = 0; i < turn_.size(); i++) {
    Session& session = *turn_[i];
    session.in_turn = false;
    if (session.queueing()) session.transaction->keep_words();
    flusher_.flush(session);
    if (session.closing)
      session.input.consume(session.input.unread().size());  // nothing of it runs
    session.settle_input();
    const size_t unread = session.input_bytes();
    session.info().input_bytes.store(unread, std::memory_order_relaxed);
    session.info().output_bytes.store(session.output.bytes(), std::memory_order_relaxed);
    if (unread > input_limit(session)) {
      counters_.query_buffer_limit_disconnections.add();
      log::warning("net",
                   "client %s sent more than client-query-buffer-limit (%zu bytes) that could not "
                   "be run: closed",
                   session.info().address.c_str(), unread);
      flusher_.close(session);
    }
  }
  turn_.clear();
  arena_.reset();
  clock_.publish_monitor_lines();
}

// The largest request before AUTH is ten arguments of 16 KiB, so strangers cannot fill the memory.
size_t Executor::input_limit(const Session& session) const {
  const Options& options = server_.options.current();
  const auto limit = static_cast<size_t>(options.client_query_buffer_limit);
  const bool stranger = !session.client.authenticated && !server_.users.default_is_open();
  return stranger ? std::min(limit, kStrangerInputMax) : limit;
}

void Executor::run_batch() {
  batch_size_ = batch_keys_ = 0;
  batch_shares_value_ = false;
  while (batch_size_ < kBatchCommands && batch_keys_ < kBatchKeys) {
    Session* session = pop_ready();
    if (session == nullptr || !gather_session(*session)) break;
  }
  // Before anything is written, because flush() closes a session whose peer is gone if it has
  // nothing more to run.
  for (Session* session : later_) ready(*session);
  later_.clear();
  if (batch_size_ > 0) run_gathered();
  leave_entered();  // of requests that found another shard busy
  if (!scripts_.empty()) [[unlikely]]
    run_scripts();
}

// ---- run

// One time for all that runs until the shards are left.
void Executor::begin_hold() {
  DEBUG_ASSERT(entered_.empty() || server_.lifecycle.phase() != Phase::kLastSave);
  const Moment now = moment_at(clock_ms_);
  now_ms_ = now.unix_ms;
  for (const uint32_t index : entered_) server_.shards[index]->keyspace.set_time(now);
  if (server_.change_listeners.any()) [[unlikely]]
    record_effects();
}

[[gnu::cold]] void Executor::record_effects() {
  if (recording_ != nullptr) return;  // time goes on for shards that were entered before
  recording_ = &effects_;
  refused_.clear();
  effects_.begin(server_.change_listeners);
  for (const uint32_t index : entered_) effects_.attach(*server_.shards[index]);
}

void Executor::run_gathered() {
  counters_.batches.add();
  warm();
  begin_hold();
  clock_.begin_batch();
  for (size_t r = 0; r < batch_size_; r++) {
    if (clock_.in_run() && batch_[r].spec != batch_[r - 1].spec) clock_.end_run(batch_[r - 1]);
    run_one(batch_[r]);
    if (clients_wait_) [[unlikely]]
      serve_entered();
  }
  if (clock_.in_run()) clock_.end_run(batch_[batch_size_ - 1]);
  close_output();
  leave_entered();
  if (log_needs_ != 0) [[unlikely]]
    hold_replies();
  for (size_t r = 0; r < batch_size_; r++) {
    Session& session = *batch_[r].session;
    session.large_replies = session.output.bytes() > kOutputStall;
    if (session.output.bytes() <= kFlushEarly) continue;
    lease_waits_.check_turn({&batch_[r].session, 1});
    flusher_.flush(session);
  }
}

[[gnu::cold, gnu::noinline]] void Executor::heed_alerts(Session& session) {
  if (session.info().has_new_rights()) server_.users.review(session);
  if (session.info().is_killed()) session.closing = true;
}

void Executor::run_one(const Request& request) {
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
  Call call(server_, request, client, {now_ms_, &entered_mark_, recording_}, output);
  const size_t before = clock_.weighs() ? output.written() : 0;
  const Outcome outcome = kHasModes ? call.run(Way::kRun) : call.run();
  clock_.ended(request, outcome, call.reply);
  if (outcome != Outcome::kRan) [[unlikely]]
    spare_refused(request, call.reply);
  if (clock_.weighs()) [[unlikely]]
    clock_.weigh(request, output.written() - before);
  return outcome;
}

// CLIENT REPLY, NO-TOUCH and CACHING, ASKING, MULTI, RESP2 clients that have subscribed to
// something, and those that came while the data was loaded or a script was slow.
void Executor::run_with_modes(const Request& request, Bytes refused) {
  using Replies = Session::Replies;
  Session& session = *request.session;
  if (session.may_be_refused() && server_.lifecycle.has_data() && !server_.pause.refuses())
    session.set_may_be_refused(false);
  if (session.replies() == Replies::kSkipNext) session.set_replies(Replies::kSkip);
  if (refused.empty() && runs_quick_queue(request) && session.replies() == Replies::kOn)
    return run_transaction(request);
  close_output();
  Output reply;
  reply.set_limit(reply_bytes_max(session, server_.options.current()));
  reply.open(nullptr);
  if (!refused.empty()) {
    refuse(request, refused, reply);
  } else if (queues(session, request.spec)) {
    queue_or_refuse(request, reply, *this);
  } else if (run_into<true>(request, reply) != Outcome::kRan) {
    note_refusal(session, request, server_);
  }
  reply.close();
  const Bytes name = request.spec == nullptr ? Bytes() : request.spec->name;
  if (!name.starts_with("client|") && name != "asking") note_choice_used(session);
  take_up_wait(session);
  using State = Session::State;
  const bool comes_later =
      session.state() == State::kBlocked || session.state() == State::kAwaitsLetter;
  if (!comes_later) hand_over(session, reply);
}

// No command of the queue uses the session, so the reply can go straight to the client.
void Executor::run_transaction(const Request& exec) {
  Session& session = *exec.session;
  open_output(session);
  const size_t before = session.output.written();
  Call call(server_, exec, session.client, {now_ms_, &entered_mark_, recording_}, session.output);
  if (call.run_timed(Way::kRun) != Outcome::kRan) {
    note_refusal(session, exec, server_);
    spare_refused(exec, call.reply);
  }
  call.account(clock_);
  if (clock_.weighs()) clock_.weigh(exec, session.output.written() - before);
  note_choice_used(session);
}

// Gives a complete reply to its client, unless CLIENT REPLY has turned replies off.
void Executor::hand_over(Session& session, Output& reply) {
  using Replies = Session::Replies;
  switch (session.replies()) {
    case Replies::kOn:
      return session.output.take(reply);
    case Replies::kSkip:
      return session.set_replies(Replies::kOn);
    case Replies::kSkipNext:  // CLIENT REPLY SKIP itself
    case Replies::kOff:
      return;
  }
}

void Executor::leave_entered() {
  if (recording_ != nullptr) [[unlikely]] {
    log_needs_ = effects_.finish();
    recording_ = nullptr;
  }
  for (const uint32_t index : entered_) {
    entered_mark_.remove_shard(index);
    server_.shards[index]->leave(port_);
  }
  entered_.clear();
  clients_wait_ = false;
}

[[gnu::cold]] void Executor::hold_replies() {
  for (const Request& request : std::span(batch_, batch_size_)) {
    if (std::ranges::find(refused_, &request) != refused_.end()) continue;
    // PING, say, shows nothing of what others have changed.
    const bool is_exec = request.spec != nullptr && request.spec->route == Route::kQueued;
    if (request.args.key_count() > 0 || is_exec) request.session->need_log(log_needs_);
  }
  log_needs_ = 0;
}

// After each command, so that the next one cannot take what a client waits for.
void Executor::serve_entered() {
  std::vector<Shard*> held;
  held.reserve(entered_.size());
  for (const uint32_t index : entered_) held.push_back(server_.shards[index]);
  serve_waiting(server_, held, recording_);
}

// Enters the shards to which this command may move elements of waiting clients. False: one is busy.
bool Executor::enter_targets(const Request& request) {
  for (;;) {
    const std::vector<uint32_t> missing = missing_shards(server_, request, entered_mark_);
    if (missing.empty()) return true;
    if (!std::ranges::all_of(missing, [this](uint32_t index) { return enter(index); }))
      return false;
  }
}

bool Executor::needs_solo(const CommandSpec& spec) {
  return (spec.flags & (kSolo | kAtHome | kBlocking)) || spec.route > Route::kKeys;
}

void Executor::run_solo(Session& session, Request& request) {
  ASSERT_EQ(batch_size_, size_t{0});
  leave_entered();  // of requests that found another shard busy
  if (request.spec->route == Route::kKeys) fill_keys(request);
  wanted_shards(request, wanted_);
  const bool entered =
      std::ranges::all_of(wanted_,
                          [this](const Shard* shard) { return enter(shard->lock.id()); }) &&
      (!clients_wait_ || enter_targets(request));
  const bool waits = server_.pause.any() && is_paused(request, active_ms_, server_);
  const bool publishes_later = must_publish_later(request, server_);
  if (!entered || waits || publishes_later) leave_entered();
  if (waits) return waiting_.pause(session);
  if (publishes_later) return waiting_.publish_later(session);
  session.consume_request();
  if (!entered) return wait_for(session, request, wanted_);
  begin_hold();
  clock_.begin_solo();
  run_one(request);
  take_up_wait(session);
  if (clients_wait_) {
    // What EXEC has put there may have expired meanwhile.
    clock_ms_ = std::max(clock_ms_, monotonic_clock_ms());
    begin_hold();
    serve_entered();
  }
  close_output();
  leave_entered();
  const uint64_t needs = std::exchange(log_needs_, 0);
  if (tells_of_keys(*request.spec, server_.backups) && refused_.empty()) session.need_log(needs);
  if (session.state() == Session::State::kBlocked) waiting_.block(session);
}

// ---- scripts

// It may outlive this turn, so it owns its words like a command that found a shard busy.
void Executor::gather_script(Session& session, const Request& request) {
  if (server_.pause.any() && is_paused(request, active_ms_, server_))
    return waiting_.pause(session);
  if (must_publish_later(request, server_)) return waiting_.publish_later(session);
  session.consume_request();
  session.await_letter();
  session.keep_pushes();
  note_command(session, request.spec);
  wanted_shards(request, wanted_);
  scripts_.push_back(new SequencedCommand(*this, request, wanted_));
  batch_keys_ += kBatchKeys / kBatchCommands;
}

bool Executor::enter_all(std::span<Shard* const> shards) {
  return std::ranges::all_of(shards, [this](const Shard* shard) {
    return holds(shard->lock.id()) || enter(shard->lock.id());
  });
}

// Runs them one after the other. Their shards are entered once for all, but are left as soon as the
// clock has moved on: others may wait for them.
void Executor::run_scripts() {
  for (const SequencedCommand* script : scripts_) {
    const Request request = script->request();
    const KeyRange range = key_range(*request.spec, request.args.words());
    if (range.count > kBatchKeys || !enter_all(script->shards())) continue;
    for (size_t i = 0; i < range.count; i++) {
      const Position position = key_position(request.args[range.first + i * range.step]);
      if (!holds(server_.shards.index_of(position))) continue;
      const int db = request.session->client.db;
      keyspace_of(position).prefetch_root(db, position);
      queued_keys_.push_back({&keyspace_of(position), db, position, true});
    }
  }
  warm_queued();
  int64_t entered_ms = clock_ms_;
  for (SequencedCommand* script : std::exchange(scripts_, {})) {
    const std::span<Shard* const> shards = script->shards();
    if (!enter_all(shards)) {
      submit(script, port_);
    } else if (!script->run_entered(port_)) {
      give_away(shards);
    } else {
      const int64_t now_ms = shards.front()->keyspace.clock_ms();
      script->finished(port_);
      if (std::exchange(entered_ms, now_ms) != now_ms) leave_entered();
    }
  }
  leave_entered();
}

// The shards belong to a script that rests.
void Executor::give_away(std::span<Shard* const> shards) {
  for (const Shard* shard : shards) {
    entered_mark_.remove_shard(shard->lock.id());
    std::erase(entered_, shard->lock.id());
  }
}

// In slot order, each once.
void Executor::wanted_shards(const Request& request, std::vector<Shard*>& shards) {
  shards.clear();
  wanted_mark_.clear();
  mark_shards(server_, request, wanted_mark_);
  for (size_t i = 0; i < server_.shards.size(); i++) {
    if (wanted_mark_.has(i)) shards.push_back(server_.shards[i]);
  }
}

void Executor::wait_for_keys(Session& session, const Request& request) {
  session.consume_request();
  wanted_shards(request, wanted_);
  wait_for(session, request, wanted_);
}

void Executor::queue_again(const Request& request) {
  request.session->letter_came();
  wanted_shards(request, wanted_);
  wait_for(*request.session, request, wanted_);
}

// Hands the session's next command to its busy shards, and makes the session wait for the reply.
// Everything that the session sent before has run. The batch may still hold other shards: it leaves
// them soon, without waiting for anything, so this cannot be a deadlock.
void Executor::wait_for(Session& session, const Request& request, std::span<Shard* const> shards) {
  session.await_letter();
  session.keep_pushes();
  note_command(session, request.spec);
  if (shards.size() == 1 && !(request.spec->flags & kAtHome)) {
    counters_.commands_queued.add();
    shards[0]->lock.push(new QueuedCommand(*this, request, *shards[0]), port_);
  } else {
    counters_.transactions_queued.add();
    submit(new SequencedCommand(*this, request, shards), port_);
  }
}

// ---- output

// Out of line, so that each command inlines the first test of open_output().
[[gnu::noinline]] static void open_with_limit(Session& session, const Options& options,
                                              Arena& arena) {
  session.output.set_limit(output_bytes_max(session, options));
  session.output.open(&arena);
}

void Executor::open_output(Session& session) {
  if (writing_ == &session) return;
  close_output();
  open_with_limit(session, server_.options.current(), arena_);
  writing_ = &session;
}

void Executor::close_output() {
  if (writing_ != nullptr) writing_->output.close();
  writing_ = nullptr;
}

}  // namespace cobnut
