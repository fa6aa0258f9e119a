// The first half of a batch: chooses its requests, and fetches what they will read into the cache.
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/text.h"
#include "clients/transaction.h"
#include "command/table.h"
#include "executor/admission/admission.h"
#include "executor/executor.h"
#include "executor/multi.h"
#include "executor/note_command.h"
#include "keyspace/collection.h"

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
  if (bytes < RequestParser::kLongWord && !session.input.has_long_words()) [[likely]]
    return 0;
  return bytes + session.input.bytes() - session.input.unread().size();
}

}  // namespace

// Adds the next commands of a session to the batch. The limits count only these commands, so that
// the commands of other sessions never cause a cut in a short pipeline. False: the batch ends here,
// because the session has reached a limit or its next command must run alone.
bool Executor::gather_session(Session& session) {
  if (server_.pause.any() && server_.pause.refuses()) session.set_may_be_refused(true);
  struct Guard {
    ~Guard() { self.write_owed(session); }
    Executor& self;
    Session& session;
  } const guard{*this, session};
  DEBUG_ASSERT(batch_size_ + kBatchCommands <= kBatchCommandsMax);
  const size_t keys_end = batch_keys_ + kBatchKeys;
  for (size_t taken = 0;;) {
    if (taken == kBatchCommands || batch_keys_ >= keys_end) {
      ready(session);  // at the end: the others' turn
      return false;
    }
    switch (gather_one(session, taken == 0)) {
      case Gathered::kTaken:
        taken++;
        break;
      case Gathered::kAnswered:
        if (owes_queued_ < kBatchKeys) break;
        later_.push_back(&session);
        return true;
      case Gathered::kNothing:
        return true;
      case Gathered::kTakenLast:
      case Gathered::kLater:
        later_.push_back(&session);
        return true;
      case Gathered::kAlone:
        ready_first(session);
        return false;
    }
    // If this request is a successful AUTH, the next one is parsed by other limits. And while
    // replies are large, a session runs one request a batch, so that kOutputStall is checked after
    // each.
    if (!session.client.authenticated || session.large_replies) {
      later_.push_back(&session);
      return true;
    }
  }
}

namespace {

bool names_member(const Request& request) {
  return request.spec != nullptr && request.spec->member != 0 &&
         request.args.size() > request.spec->member && request.args.key_count() == 1;
}

constexpr Bytes kOk = "+OK\r\n", kQueued = "+QUEUED\r\n";

// MULTI
bool begins_queue(const CommandSpec& spec) { return spec.name == "multi"; }

// XREAD without BLOCK need not run alone.
bool waits_never(const Request& request) {
  const CommandSpec& spec = *request.spec;
  return spec.may_wait != nullptr && !spec.may_wait(request.args.words());
}

// The row of the request. A pipeline often repeats one command, so the row of the request before is
// tried first.
const CommandSpec* find_row(std::span<const Bytes> words, const Request* before) {
  if (before != nullptr && before->spec != nullptr && is_key_first(*before->spec) &&
      same_bytes(words[0], before->args[0]))
    return before->spec;
  return command_table().resolve(words);
}

// The rest of what the client sent is not looked at. It gets no reply, as on Redis.
void refuse_web_request(Session& session) {
  log::warning("net",
               "client sent an HTTP request; its connection is closed and its commands are not run "
               "address=%s",
               session.info().address.c_str());
  session.close_after_reply();
}

}  // namespace

Executor::Gathered Executor::gather_one(Session& session, bool first) {
  if (session.closing) return Gathered::kNothing;
  if (session.output.bytes() > kOutputStall) {
    if (first) session.stall();
    return first ? Gathered::kNothing : Gathered::kLater;
  }
  switch (parse_next(session)) {
    case RequestParser::Outcome::kRequest:
      break;
    case RequestParser::Outcome::kIncomplete:
      return Gathered::kNothing;
    case RequestParser::Outcome::kError:
      if (!first) return Gathered::kLater;  // after the replies of what came before
      if (batch_size_ > 0 || !entered_.empty())
        return Gathered::kAlone;  // it logs, which I2 forbids
      fail_protocol(session);
      return Gathered::kNothing;
  }
  Request& request = batch_[batch_size_];  // in its place in the batch, if it gets there
  request = {&session, find_row(session.parser.words(), request_before()), session.parsed_words()};
  if (is_web_request(request)) [[unlikely]] {
    if (!first) return Gathered::kLater;                                // after earlier replies
    if (batch_size_ > 0 || !entered_.empty()) return Gathered::kAlone;  // it logs, which I2 forbids
    refuse_web_request(session);
    return Gathered::kNothing;
  }
  if (session.has_modes) [[unlikely]] {
    const Bytes refused = refusal_of_state(request, server_);
    if (!refused.empty()) {
      if (!first) return Gathered::kLater;
      if (batch_size_ > 0) return Gathered::kAlone;
      write_owed(session);
      session.consume_request();
      run_with_modes(request, refused);  // now, since what refuses it may end before a batch runs
      return Gathered::kLater;
    }
  }
  if (session.has_modes && queues(session, request.spec)) [[unlikely]] {
    if (first && answers_at_once(session)) return queue_at_once(request), Gathered::kAnswered;
    // Without its keys: their shards are entered by EXEC, if at all.
    if (request.spec != nullptr && server_.pause.any() && is_paused(request, active_ms_, server_)) {
      if (!first) return Gathered::kLater;
      waiting_.pause(session);
      return Gathered::kNothing;
    }
  } else if (routable(request.spec, request.args.words())) {
    if (needs_solo(*request.spec) && !waits_never(request))
      return gather_apart(session, request, first);
    bool entered = true;
    if (request.spec->route == Route::kKeys) {
      fill_keys(request);
      entered = request.same_key || enter_keys(request);
      if (clients_wait_ && entered) [[unlikely]]
        entered = enter_targets(request);
      batch_shares_value_ |= request.same_key && request.spec->member != 0;
    }
    const bool waits = server_.pause.any() && is_paused(request, active_ms_, server_);
    if (!entered || waits) {
      if (!first) return Gathered::kLater;
      waits ? waiting_.pause(session) : wait_for_keys(session, request);
      return Gathered::kNothing;
    }
  }
  session.consume_request();
  batch_size_++;
  batch_keys_ += request.args.key_count();
  return Gathered::kTaken;
}

// A command that can't run as one of many.
[[gnu::noinline]] Executor::Gathered Executor::gather_apart(Session& session, Request& request,
                                                            bool first) {
  write_owed(session);
  if (first && begins_queue(*request.spec) && answers_at_once(session)) {
    begin_transaction(request);
    return Gathered::kAnswered;
  }
  if (first && runs_quick_queue(request) && join_batch(request)) return Gathered::kTakenLast;
  if (may_rest(request)) {
    if (!first) return Gathered::kLater;
    gather_script(session, request);
    return Gathered::kNothing;
  }
  if (batch_size_ > 0) return Gathered::kAlone;
  run_solo(session, request);
  return session.state() == Session::State::kIdle ? Gathered::kLater : Gathered::kNothing;
}

// ---- transactions

// Whether a request that needs no shard may run while the batch is gathered. Then its reply comes
// before those of the batch, which has nothing of this session yet.
bool Executor::answers_at_once(Session& session) const {
  return !session.closing && session.replies() == Session::Replies::kOn &&
         !session.may_be_refused() && !session.subscribed() && !session.client.judged &&
         !server_.pause.any() && !server_.monitors.any() &&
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
  clock_.account(multi, {});
  if (clock_.weighs()) clock_.weigh(multi, kOk.size());
  owes_ok_ = true;
}

// Keeps a request for EXEC. The reply is owed until something else happens to the session, so that
// those to a whole transaction are written in one piece.
void Executor::queue_at_once(const Request& request) {
  note_answered(request);
  const Bytes error = queue_request(request, *this);
  if (error.empty()) {
    owes_queued_++;
    return;
  }
  Session& session = *request.session;
  write_owed(session);
  open_output(session);
  refuse_to_queue(request, error, session.output, *this);
  close_output();
}

// Before anything else writes to the session, and when nothing more is gathered of it.
void Executor::write_owed(Session& session) {
  if (!owes_ok_ && owes_queued_ == 0) return;
  open_output(session);
  if (std::exchange(owes_ok_, false)) session.output.append(kOk);
  for (; owes_queued_ > 0; owes_queued_--) session.output.append(kQueued);
  close_output();
}

// Adds EXEC, which stands at the end of the batch, with the shards of all keys of its queue. False:
// it has to run alone.
bool Executor::join_batch(const Request& exec) {
  Session& session = *exec.session;
  if (server_.pause.any() || must_publish_later(exec, server_)) return false;
  const size_t before = queued_keys_.size();
  bool entered = true;
  for (const Transaction::Queued& queued : session.transaction->queued()) {
    for (size_t i = 0; entered && i < queued.args.key_count(); i++) {
      const Position position = queued.args.key(i).position;
      const Keyspace& keyspace = keyspace_of(position);
      entered = enter(server_.shards.index_of(position));
      if (entered) keyspace.prefetch_root(session.client.db, position);
      queued_keys_.push_back(
          {&keyspace, session.client.db, position, (queued.spec->flags & kWrite) != 0});
    }
  }
  if (!entered || clients_wait_ || server_.pause.any()) {  // a pause may have begun meanwhile
    queued_keys_.resize(before);
    return false;
  }
  session.consume_request();
  batch_size_++;
  batch_keys_ += session.transaction->key_count();
  return true;
}

// ---- requests

// The parser has other callers, so the compiler would not inline it here by itself. The calls would
// cost each request 70 instructions.
[[gnu::flatten]] RequestParser::Outcome Executor::parse_next(Session& session) {
  for (;;) {
    const Bytes unread = session.input.unread();
    if (unread.empty()) return RequestParser::Outcome::kIncomplete;
    const auto outcome =
        session.parser.next(unread, limits_for(session, server_.options.current()), arena_);
    if (outcome != RequestParser::Outcome::kRequest) return outcome;
    if (!session.parser.words().empty()) {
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
bool Executor::repeats_key(const Request& request, size_t key_at) const {
  const Request* const before = request_before();
  return before != nullptr && before->args.key_count() == 1 &&
         same_bytes(before->args.key().bytes, request.args[key_at]) &&
         before->session->client.db == request.session->client.db;
}

void Executor::fill_keys(Request& request) {
  const KeyRange range = key_range(*request.spec, request.args.words());
  if (range.count == 0) return;
  Position* positions =
      range.count == 1 ? &positions_[batch_size_] : arena_.allocate_array<Position>(range.count);
  request.same_key = range.count == 1 && repeats_key(request, range.first);
  if (request.same_key) {
    positions[0] = request_before()->args.key().position;
  } else {
    for (size_t i = 0; i < range.count; i++)
      positions[i] = key_position(request.args[range.first + i * range.step]);
  }
  request.args.set_keys(positions, range.count, range.first, range.step);
}

bool Executor::enter(size_t index) {
  if (entered_mark_.has(index)) return true;
  Shard& shard = *server_.shards[index];
  if (!shard.lock.try_enter()) return false;
  entered_mark_.add_shard(index);
  entered_.push_back(static_cast<uint32_t>(index));
  clock_ms_ = std::max(clock_ms_, shard.keyspace.clock_ms());
  clients_wait_ |= !shard.waits.empty();
  return true;
}

// Enters the shards of all keys of the request, and fetches the keys' places in the roots into the
// cache. False: one is busy; the batch keeps those that were entered, and leaves them at its end.
bool Executor::enter_keys(const Request& request) {
  const int db = request.session->client.db;
  for (size_t i = 0; i < request.args.key_count(); i++) {
    const Position position = request.args.key(i).position;
    const size_t index = server_.shards.index_of(position);
    if (!holds(index) && !enter(index)) return false;  // mostly without a call
    server_.shards[index]->keyspace.prefetch_root(db, position);
  }
  return true;
}

// Calls f(keyspace, database, position) for each key. REQUIRES: their shards are entered.
template <typename F>
[[gnu::always_inline]] inline void Executor::for_keys(const Request& request, F f) {
  for (size_t i = 0; i < request.args.key_count(); i++) {
    const Position position = request.args.key(i).position;
    f(keyspace_of(position), request.session->client.db, position);
  }
}

void Executor::prefetch_lines(const Request& request) {
  for_keys(request, [](const Keyspace& keyspace, int db, Position position) {
    keyspace.prefetch_line(db, position);
  });
}

void Executor::prefetch_likely(size_t count) {
  for (size_t i = 0; i < count; i++) {
    likely_[i].keyspace->prefetch_entry(likely_[i].entry, likely_[i].write);
  }
}

// The steps of warm() for the keys of transactions.
[[gnu::noinline]] void Executor::warm_queued() {
  for (const QueuedKey& key : queued_keys_) key.keyspace->prefetch_line(key.db, key.position);
  size_t count = 0;
  for (const QueuedKey& key : queued_keys_) {
    const Handle entry = key.keyspace->likely_entry(key.db, key.position);
    if (entry == kNoHandle) continue;
    likely_[count++] = {key.keyspace, entry, key.write};
    if (count == kBatchKeys) prefetch_likely(std::exchange(count, 0));
  }
  prefetch_likely(count);
  queued_keys_.clear();
}

// Each step for all keys in a row; see keyspace.h. The steps are built in, since a call of each for
// each key would take longer than they do.
[[gnu::flatten]] void Executor::warm() {
  if (!queued_keys_.empty()) [[unlikely]]
    warm_queued();
  for (size_t r = 0; r < batch_size_; r++) {
    if (!batch_[r].same_key) prefetch_lines(batch_[r]);
  }
  if (batch_keys_ <= 1) return;  // for one key, a prefetch comes no earlier than the lookup itself
  size_t count = 0;
  for (size_t r = 0; r < batch_size_; r++) {
    const Request& request = batch_[r];
    if (request.same_key) continue;
    for_keys(request, [&](const Keyspace& keyspace, int db, Position position) {
      const Handle entry = keyspace.likely_entry(db, position);
      if (entry == kNoHandle) return;
      likely_[count++] = {&keyspace, entry, (request.spec->flags & kWrite) != 0};
      if (count == kBatchKeys) prefetch_likely(std::exchange(count, 0));
    });
  }
  prefetch_likely(count);
  if (batch_shares_value_) prefetch_members();
}

[[gnu::noinline]] void Executor::prefetch_members() {
  static_assert(kBatchCommands <= Collection::kPrefetchMost);
  Bytes members[kBatchCommands];
  for (size_t begin = 0, end = 0; begin < batch_size_; begin = end) {
    const Request& first = batch_[begin];
    const size_t end_max = std::min(batch_size_, begin + kBatchCommands);
    while (end < end_max && names_member(batch_[end]) && (end == begin || batch_[end].same_key)) {
      members[end - begin] = batch_[end].args[batch_[end].spec->member];
      end++;
    }
    if (end - begin < 2) {  // for one member, a prefetch comes no earlier than the lookup itself
      end = begin + 1;
      continue;
    }
    const Key key = first.args.key(0);
    keyspace_of(key.position)
        .prefetch_members(first.session->client.db, key, {members, end - begin});
  }
}

void Executor::fail_protocol(Session& session) {
  write_owed(session);
  const std::string text(session.parser.error());
  if (session.replies() == Session::Replies::kOn) {
    open_output(session);
    Reply(session.output, session.client.resp).error(text);
    close_output();
  }
  log::verbose("net", "protocol error from client %s: %s", session.info().address.c_str(),
               text.c_str());
  counters_.errors.add();
  server_.stats[loop_index_].errors.add("ERR");  // "ERR Protocol error: ..."
  session.close_after_reply();
}

}  // namespace cobnut
