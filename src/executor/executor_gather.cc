// The first half of a batch: chooses its requests, and locks their shards.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "clients/transaction.h"
#include "command_api/table.h"
#include "executor/admission/admission.h"
#include "executor/executor.h"
#include "executor/multi.h"
#include "executor/session_steps.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/pause_reason.h"
#include "executor/waits/reply_gate.h"

namespace cobnut {
namespace {

ParserLimits limits_for(const Session& session, const Options& options) {
  ParserLimits limits;
  limits.bulk_bytes_max = static_cast<size_t>(options.proto_max_bulk_len);
  limits.unauthenticated = !session.client.authenticated;
  return limits;
}

// The size of the parsed request. 0 if it is certainly below client-query-buffer-limit, which is at
// least 1 MiB.
size_t long_request_bytes(const Session& session) {
  const size_t bytes = session.parser.consumed();
  if (bytes < RequestParser::kBigArg && !session.input.has_big_args()) [[likely]]
    return 0;
  return bytes + session.input.bytes() - session.input.unread().size();
}

// Invalidations leave at the end of their batch, so replies in that batch would overtake them (J4).
[[gnu::noinline]] bool would_overtake_invalidations(const Session& session,
                                                    std::span<const Request> batch) {
  const auto may_write = [](const Request& request) {
    return request.spec != nullptr && may_have_written(*request.spec);
  };
  return session.info().gets_invalidations.load(std::memory_order_relaxed) &&
         std::ranges::any_of(batch, may_write);
}

}  // namespace

// Adds the next commands of a session to the batch. False: the batch ends here, because the session
// has reached a limit or its next command must run solo.
//
// Inlined into run_turn(), it would grow too large for the compiler to inline the parser.
[[gnu::noinline]] bool Executor::gather_session(Session& session) {
  if (server_.tracking.on() && would_overtake_invalidations(session, {batch_, batch_size_})) {
    home_.sessions.ready_first(session);
    return false;
  }
  if (server_.pauses.any() && server_.pauses.refuse_requests()) session.set_may_be_refused(true);
  DEBUG_ASSERT(batch_size_ + kBatchCommands <= kBatchCommandsMax);
  // Locking later and shared locks may both need to parse a request again, which is impossible with
  // big arguments.
  locks_later_ = shards_miss_cpu_cache_ && !session.input.has_big_args();
  shared_flag_ = locks_later_ && !session.reads_exclusively ? uint64_t{kShares} : 0;
  const size_t begin = locked_count_ = batch_size_;
  Gathered end = gather_requests(session);
  if (locks_later_ && !lock_until(batch_size_)) end = Gathered::kBusy;
  write_owed(session);
  if (batch_size_ > begin) {
    session.reads_exclusively = false;
    if (busy_count_ == 0) first_passes_ = 0;
  }
  // No pause stops a batch that has begun. So it ends after a large value, and changes few bytes.
  const bool has_room = !session.input.has_big_args() || batch_size_ == begin;
  switch (end) {
    case Gathered::kNothing:
      return has_room;
    case Gathered::kFull:
      home_.sessions.ready(session);  // at the end of the list, so other sessions go first
      return false;
    case Gathered::kBusy:
      (batch_size_ == begin ? passed_over_ : later_).push_back(&session);
      return ++busy_count_ < kBusyMax;
    case Gathered::kSolo:
      home_.sessions.ready_first(session);
      return false;
    default:
      later_.push_back(&session);
      return has_room;
  }
}

// The limits count only the commands of this session, so that those of others never cause a cut in
// a short pipeline.
[[gnu::always_inline]] inline Executor::Gathered Executor::gather_requests(Session& session) {
  const size_t keys_end = batch_keys_ + kBatchKeys;
  const ParserLimits limits = limits_for(session, server_.options.current());
  Request* const begin = batch_ + batch_size_;
  for (Request* next = begin; next != begin + kBatchCommands && batch_keys_ < keys_end;) {
    const Gathered gathered = gather_one(session, limits, *next, next == begin);
    if (gathered == Gathered::kTaken) {
      next++;
    } else if (gathered != Gathered::kAnswered || owes_queued_ >= kBatchKeys) {
      return gathered;
    }
    // If this request is a successful AUTH, the next one is parsed by other limits. And while
    // replies are large, a session runs one request a batch, so that kOutputStall is checked after
    // each.
    if (!session.client.authenticated || session.large_replies) return Gathered::kLater;
  }
  return Gathered::kFull;
}

namespace {

bool needs_solo(const CommandSpec& spec) {
  return (spec.flags & (kSolo | kAtHome | kBlocking)) || spec.route > Route::kKeys;
}

// Gathering reads a session's modes: whether it queues, its database, its login and its routing.
// These commands can change them although they join a batch. An invalid request counts too, since
// a refused EXEC ends the transaction (I60).
bool may_change_modes(const CommandSpec* spec) {
  return spec != nullptr && (spec->flags & (kInMulti | kSelects | kNoAuth | kKeepsModes)) != 0;
}

LockMode mode_of(const Request& request) {
  return request.shares ? LockMode::kShared : LockMode::kExclusive;
}

constexpr Bytes kOk = "+OK\r\n", kQueued = "+QUEUED\r\n";

// XREAD without BLOCK need not run solo.
bool waits_never(const Request& request) {
  const CommandSpec& spec = *request.spec;
  return spec.may_wait != nullptr && !spec.may_wait(request.args.argv());
}

// REQUIRES: the request stands in the batch, and is not its first.
const Request& request_before(const Request& request) { return *(&request - 1); }

// The rest of what the client sent is not looked at. It gets no reply, as on Redis.
void refuse_web_request(Session& session) {
  log::warning("net",
               "client sent an HTTP request; its connection is closed and its commands are not run "
               "address={}",
               session.info().address);
  session.close_after_reply();
}

}  // namespace

// A pipeline often repeats one command, so the row of the request before is tried first.
[[gnu::always_inline]] inline const CommandSpec* Executor::find_row(const Request& request) const {
  if (batch_size_ > 0) [[likely]] {
    const Request& before = request_before(request);
    if (before.spec != nullptr && is_key_first(*before.spec) &&
        same_bytes(request.args[0], before.args[0])) [[likely]]
      return before.spec;
  }
  return command_table().resolve(request.args.argv());
}

// Fills `request`, which is the next place of the batch.
Executor::Gathered Executor::gather_one(Session& session, const ParserLimits& limits,
                                        Request& request, bool first) {
  DEBUG_ASSERT(&request == batch_ + batch_size_);
  if (session.closing) return Gathered::kNothing;
  if (session.output.bytes() > kOutputStall) {
    if (first) session.stall();
    return first ? Gathered::kNothing : Gathered::kLater;
  }
  switch (parse_next(session, limits)) {
    case RequestParser::Outcome::kRequest:
      break;
    case RequestParser::Outcome::kIncomplete:
      return Gathered::kNothing;
    case RequestParser::Outcome::kError:
      if (!first) return Gathered::kLater;  // after the replies of what came before
      if (batch_size_ > 0 || !home_.locks.empty())
        return Gathered::kSolo;  // logging needs an empty batch (I2)
      fail_protocol(session);
      return Gathered::kNothing;
  }
  request = {&session, nullptr, session.parsed_args(), false, false, session.input.unread().data()};
  request.spec = find_row(request);
  if (is_web_request(request)) [[unlikely]] {
    if (!first) return Gathered::kLater;                                  // after earlier replies
    if (batch_size_ > 0 || !home_.locks.empty()) return Gathered::kSolo;  // so it may log (I2)
    refuse_web_request(session);
    return Gathered::kNothing;
  }
  if (session.has_modes) [[unlikely]] {
    const Bytes refused = refusal_of_state(request, server_);
    if (!refused.empty()) {
      if (!first) return Gathered::kLater;
      if (batch_size_ > 0) return Gathered::kSolo;
      write_owed(session);
      session.consume_request();
      run_with_modes(request, refused);  // now, since what refuses it may end before a batch runs
      return Gathered::kLater;
    }
  }
  if (session.has_modes && queues(session, request.spec)) [[unlikely]] {
    if (first && answers_at_once(session)) {
      queue_at_once(request);
      return Gathered::kAnswered;
    }
    // The request is taken without its keys, because EXEC locks their shards.
    if (request.spec != nullptr) {
      if (const auto reason = pause_reason(DispatchStage::kQueue, request, server_, active_ms_))
        return postpone(session, *reason, first);
    }
  } else if (routable(request.spec, request.args.argv())) {
    if (needs_solo(*request.spec) && !waits_never(request))
      return gather_apart(session, request, first);
    if (request.spec->route == Route::kKeys) {
      if (locks_later_) return gather_ahead(session, request);
      const bool locked = lock_keys(request);
      return take_if_free(session, request, first, locked && has_targets(request));
    }
    if (const auto reason = pause_reason(DispatchStage::kBatch, request, server_, active_ms_))
      return postpone(session, *reason, first);
  }
  take(session, request);
  return may_change_modes(request.spec) ? Gathered::kTakenLast : Gathered::kTaken;
}

// `locked` is true if all shards of the request are locked.
[[gnu::always_inline]] inline Executor::Gathered Executor::take_if_free(Session& session,
                                                                        Request& request,
                                                                        bool first, bool locked) {
  if (const auto reason = pause_reason(DispatchStage::kBatch, request, server_, active_ms_))
    return postpone(session, *reason, first);
  return locked ? take(session, request) : meet_busy_shard(session, request);
}

[[gnu::always_inline]] inline Executor::Gathered Executor::take(Session& session,
                                                                const Request& request) {
  session.consume_request();
  batch_size_++;
  batch_keys_ += request.args.key_count();
  return Gathered::kTaken;
}

Executor::Gathered Executor::postpone(Session& session, PauseReason reason, bool first) {
  if (!first) return Gathered::kLater;
  home_.postponed.add(session, reason);
  return Gathered::kNothing;
}

// Only an empty batch can wait for a shard. The shard of a single key is usually free again after
// other sessions have had a batch. So even the first session is skipped, but only twice in a row.
[[gnu::noinline]] Executor::Gathered Executor::meet_busy_shard(Session& session, Request& request) {
  constexpr size_t kPassesMax = 2;
  if (batch_size_ > 0) return Gathered::kBusy;
  if (request.args.key_count() == 1 && !home_.sessions.empty() &&
      (busy_count_ > 0 || ++first_passes_ <= kPassesMax))
    return Gathered::kBusy;
  first_passes_ = 0;
  const LockResult result = await_shards(request, mode_of(request));
  if (result == LockResult::kInterrupted) return Gathered::kSolo;
  if (result == LockResult::kTimedOut) {
    session.consume_request();
    deferred_.send(request);
    return Gathered::kNothing;
  }
  const std::optional<PauseReason> reason =
      pause_reason(DispatchStage::kBatch, request, server_, active_ms_);
  return reason ? postpone(session, *reason, true) : take(session, request);
}

// Locks the shards of the request and no others. If a target of a blocked client is busy, it
// begins again with that shard too. REQUIRES: the batch is empty.
LockResult Executor::await_shards(const Request& request, LockMode mode) {
  DEBUG_ASSERT(batch_size_ == 0);
  BatchLocks& locks = home_.locks;
  std::span<Shard* const> wanted = wanted_.of(request);
  for (std::vector<Shard*> more;; wanted = more) {
    const LockResult result = locks.await(wanted, mode);
    if (result != LockResult::kLocked || has_targets(request)) return result;
    if (more.empty()) more.assign(wanted.begin(), wanted.end());
    more.push_back(locks.busy());
    std::ranges::sort(more, {}, [](const Shard* shard) { return shard->lock.id(); });
  }
}

// A command that can't run as one of many.
[[gnu::noinline]] Executor::Gathered Executor::gather_apart(Session& session, Request& request,
                                                            bool first) {
  write_owed(session);
  if (first && (request.spec->flags & kBeginsQueue) && !session.queueing() &&
      answers_at_once(session)) {
    begin_transaction(request);
    return Gathered::kAnswered;
  }
  if (first && runs_quick_queue(request) && join_batch(request)) return Gathered::kTakenLast;
  if (may_yield(request)) {
    if (!first) return Gathered::kLater;
    gather_script(session, request);
    return Gathered::kNothing;
  }
  if (batch_size_ > 0) return Gathered::kSolo;
  return run_solo(session, request);
}

// ---- transactions

// Whether a request that needs no shard may run while the batch is gathered. Then its reply comes
// before those of the batch, which has nothing of this session yet.
bool Executor::answers_at_once(Session& session) const {
  return !session.closing && session.replies() == Session::ReplyMode::kOn &&
         !session.may_be_refused() && !session.subscribed() && !session.client.needs_acl_check &&
         !server_.pauses.any() && !server_.monitors.any() &&
         session.info().alerts.load(std::memory_order_relaxed) == 0;
}

void Executor::note_answered(const Request& request) {
  Session& session = *request.session;
  session.consume_request();
  note_command(session, request.spec);
  session.info().last_active_ms.store(active_ms_, std::memory_order_relaxed);
}

void Executor::begin_transaction(const Request& multi) {
  note_answered(multi);
  begin_multi(*multi.session);
  home_.clock.account(multi, {});
  if (home_.clock.weighs()) home_.clock.weigh(multi, Outcome::kRan, kOk.size());
  owes_ok_ = true;
}

// Keeps a request for EXEC. The reply is owed until something else happens to the session, so that
// those to a whole transaction are written in one piece.
void Executor::queue_at_once(const Request& request) {
  note_answered(request);
  const Bytes error = queue_request(request, home_);
  if (error.empty()) {
    if (shards_miss_cpu_cache_)
      expect_shards(request.session->transaction->queued().back().args, LockMode::kExclusive);
    owes_queued_++;
    return;
  }
  Session& session = *request.session;
  write_owed(session);
  open_output(session);
  refuse_to_queue(request, error, session.output, home_);
  close_output();
}

// Writes the pending +OK and +QUEUED replies. Call it before anything else writes to the session,
// and when gathering from the session ends.
void Executor::write_owed(Session& session) {
  if (!owes_ok_ && owes_queued_ == 0) return;
  open_output(session);
  if (std::exchange(owes_ok_, false)) session.output.append(kOk);
  for (; owes_queued_ > 0; owes_queued_--) session.output.append(kQueued);
  close_output();
}

// Adds EXEC, which stands at the end of the batch, with the shards of all keys of its queue. False:
// it has to run solo.
bool Executor::join_batch(const Request& exec) {
  Session& session = *exec.session;
  const size_t before = prefetcher_.inner_count();
  bool locked = true;
  for (const Transaction::Queued& queued : session.transaction->queued()) {
    for (size_t i = 0; locked && i < queued.args.key_count(); i++) {
      const Position position = queued.args.key(i).position;
      locked = home_.locks.try_lock(server_.shards.index_of(position));
      if (locked)
        prefetcher_.add_inner(session.client.db, position, (queued.spec->flags & kWrite) != 0);
    }
  }
  if (!locked || !has_targets(exec) ||
      pause_reason(DispatchStage::kSolo, exec, server_, active_ms_)) {
    prefetcher_.drop_inner_after(before);
    return false;
  }
  session.consume_request();
  batch_size_++;
  batch_keys_ +=
      session.transaction->key_count() * (shards_miss_cpu_cache_ ? kWrittenKeyWeight : 1);
  return true;
}

// ---- requests

// The parser has other callers, so the compiler would not inline it here by itself.
[[gnu::flatten]] RequestParser::Outcome Executor::parse_next(Session& session,
                                                             const ParserLimits& limits) {
  for (;;) {
    const Bytes unread = session.input.unread();
    if (unread.empty()) return RequestParser::Outcome::kIncomplete;
    const auto outcome = session.parser.next(unread, limits, home_.arena);
    if (outcome != RequestParser::Outcome::kRequest) return outcome;
    if (!session.parser.argv().empty()) [[likely]] {
      // A request that is too long stays in the input, and end_of_turn() closes the connection. So
      // it makes no difference whether it has come at once or in pieces.
      const size_t bytes = long_request_bytes(session);
      return bytes > 0 && bytes > input_limit(session) ? RequestParser::Outcome::kIncomplete
                                                       : outcome;
    }
    session.input.consume(session.parser.consumed());  // an empty line, "*0"
  }
}

// Whether this request and the one before it have the same key, and no other.
[[gnu::always_inline]] inline bool Executor::repeats_key(const Request& request,
                                                         size_t key_at) const {
  if (batch_size_ == 0) return false;
  const Request& before = request_before(request);
  return before.args.key_count() == 1 &&
         same_bytes(before.args.key().bytes, request.args[key_at]) &&
         before.session->client.db == request.session->client.db;
}

[[gnu::always_inline]] inline void Executor::fill_only_key(Request& request, size_t key_at) {
  Position& position = positions_[batch_size_];
  request.same_key = repeats_key(request, key_at);
  if (request.same_key) {
    position = request_before(request).args.key().position;
    batch_shares_value_ |= request.spec->member != 0;
  } else {
    position = key_position(request.args[key_at]);
  }
  request.args.set_keys(&position, 1, key_at, 1);
}

[[gnu::noinline]] void Executor::fill_keys(Request& request) {
  const KeyRange range = key_range(*request.spec, request.args.argv());
  if (range.count == 0) return;
  if (range.count == 1) return fill_only_key(request, range.first);
  Position* const positions = home_.arena.allocate_array<Position>(range.count);
  for (size_t i = 0; i < range.count; i++)
    positions[i] = key_position(request.args[range.arg_index(i)]);
  request.args.set_keys(positions, range.count, range.first, range.step);
}

// Locks the shard of a key, and fetches the key's place in the root into the cache.
[[gnu::always_inline]] inline bool Executor::lock_key(const Request& request, size_t key) {
  const Position position = request.args.key(key).position;
  const size_t index = server_.shards.index_of(position);
  // has() saves most calls.
  if (!home_.locks.has(index) && !home_.locks.try_lock(index)) return false;
  server_.shards[index]->keyspace.prefetch_root(request.session->client.db, position);
  return true;
}

// Finds the keys of the request, and locks their shards. False: one is busy; the batch keeps those
// that were locked, and unlocks them at its end.
[[gnu::noinline, gnu::flatten]] bool Executor::lock_keys(Request& request) {
  if (is_key_first(*request.spec)) [[likely]] {
    fill_only_key(request, 1);
    return request.same_key || lock_key(request, 0);
  }
  fill_keys(request);
  for (size_t i = 0; i < request.args.key_count(); i++) {
    if (!lock_key(request, i)) return false;
  }
  return true;
}

// ---- cold shards

[[gnu::always_inline]] inline bool Executor::lock_known_keys(const Request& request) {
  const LockMode mode = mode_of(request);
  for (size_t i = 0; i < request.args.key_count(); i++) {
    const size_t index = server_.shards.index_of(request.args.key(i).position);
    if (home_.locks.has(index, mode)) continue;
    if (!home_.locks.try_lock(index, mode)) return false;
    server_.shards[index]->keyspace.prefetch_table(request.session->client.db);
  }
  return true;
}

// The lock of a shard is seldom in the cache of this core. So a request is taken before its shards
// are locked, and the locks are prefetched while the next requests are parsed.
[[gnu::noinline, gnu::flatten]] Executor::Gathered Executor::gather_ahead(Session& session,
                                                                          Request& request) {
  constexpr size_t kAhead = 4;  // parsing this many requests takes as long as prefetching a lock
  request.shares = (request.spec->flags & shared_flag_) != 0;
  is_key_first(*request.spec) ? fill_only_key(request, 1) : fill_keys(request);
  expect_shards(request.args, mode_of(request));
  const size_t keys = request.args.key_count();
  // A batch of such requests would soon hold most shards.
  if (keys > 1 && !request.shares) batch_keys_ += (kWrittenKeyWeight - 1) * keys;
  if (batch_size_ == 0)
    return take_if_free(session, request, true, lock_known_keys(request) && has_targets(request));
  // lock_until() passes over a request without keys, such as one whose numkeys is wrong.
  if (keys == 0 && pause_reason(DispatchStage::kBatch, request, server_, active_ms_))
    return Gathered::kBusy;
  take(session, request);
  const size_t ahead = keys > 1 ? 0 : kAhead;
  if (batch_size_ <= ahead || lock_until(batch_size_ - ahead)) return Gathered::kTaken;
  if (keys > 1) busy_count_ += kBusyMax / 2;  // the next session would fare no better
  return Gathered::kBusy;
}

[[gnu::flatten]] void Executor::expect_shards(const Args& args, LockMode mode) const {
  for (size_t i = 0; i < args.key_count(); i++)
    home_.locks.expect(server_.shards.index_of(args.key(i).position), mode);
}

// Locks the shards of the requests before batch_[end]. False: one has found a shard busy, or has
// to wait. It has left the batch then, with all after it.
bool Executor::lock_until(size_t end) {
  for (; locked_count_ < end; locked_count_++) {
    const Request& request = batch_[locked_count_];
    if (request.args.key_count() == 0) continue;
    if (lock_known_keys(request) && has_targets(request) &&
        !pause_reason(DispatchStage::kBatch, request, server_, active_ms_))
      continue;
    take_back({batch_ + locked_count_, batch_ + batch_size_});
    return false;
  }
  return true;
}

// ---- rare cases

// Locks the shards to which this command may move elements of waiting clients. False: one is busy.
[[gnu::noinline]] bool Executor::lock_targets(const Request& request) {
  BatchLocks& locks = home_.locks;
  for (;;) {
    const std::vector<uint32_t> missing = missing_shards(request, locks.set());
    if (missing.empty()) return true;
    if (!std::ranges::all_of(missing, [&](uint32_t index) { return locks.try_lock(index); }))
      return false;
  }
}

[[gnu::cold, gnu::noinline]] void Executor::fail_protocol(Session& session) {
  write_owed(session);
  const std::string text(session.parser.error());
  if (session.replies() == Session::ReplyMode::kOn) {
    open_output(session);
    Reply(session.output, session.client.resp).error(text);
    close_output();
  }
  log::verbose("net", "protocol error from client {}: {}", session.info().address, text);
  home_.counters.errors.add();
  home_.counters.count_error(ErrorKind::kClient);
  server_.stats[home_.index].errors.add("ERR");  // "ERR Protocol error: ..."
  session.close_after_reply();
}

}  // namespace cobnut
