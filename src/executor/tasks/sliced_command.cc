#include "executor/tasks/sliced_command.h"

#include <algorithm>

#include "base/clock.h"
#include "base/text.h"
#include "command_api/changes/effects.h"
#include "executor/admission/client_memory.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/pause_reason.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"

namespace cobnut {

SlicedCommand::SlicedCommand(Context& cx, Args args, int first_db, int end_db)
    : home_(*cx.session->info().home),
      session_(*cx.session),
      spec_(cx.spec),
      owned_args_(args),
      first_db_(first_db),
      end_db_(end_db),
      role_epoch_(cx.server.replication.role_epoch.load()),
      lease_losses_(cx.server.cluster.lease_losses.load()) {
  runs_on = &home_.mailbox;
  for (uint32_t slot = 0; slot < kSlots; slot++) slots_[slot] = serves(slot);
}

bool SlicedCommand::serves(uint32_t slot) const {
  if (!server().cluster.enabled()) return true;
  const SlotState state = server().cluster.slots.state(slot);
  return is_owned(state) || state == SlotState::kOfMaster;
}

void SlicedCommand::begin() {
  session_.defer_reply();
  session_.keep_pushes();
  next_slice();
}

// By a message, so that the loop looks at its sockets first.
void SlicedCommand::next_slice() {
  shards_ = {server().shards[shard_]};
  for (const uint32_t index : missing_) shards_.push_back(server().shards[index]);
  std::ranges::sort(shards_, {}, [](const Shard* shard) { return shard->lock.id(); });
  locks.clear();
  for (Shard* shard : shards_) locks.push_back(&shard->lock);
  home_.mailbox.post_call([this] { submit(this, home_.mailbox); });
}

void SlicedCommand::execute(Mailbox&) {
  if (!fiber_) fiber_.emplace([this] { run_slice(); }, "a command over many keys");
  yields = !fiber_->resume();
}

void SlicedCommand::finished(Mailbox&) {
  fiber_.reset();
  if (waits_for_store_ || !request_wait_.tickets.empty()) server().stores.wake_all();
  waits_for_tier_ = false;
  if (!chosen_.await_reads(home_, [this] { go_on(); })) go_on();
}

// The next slice begins when the stores have the write-throughs of this one.
void SlicedCommand::go_on() {
  const int64_t now_ms = monotonic_clock_ms();
  if (Signal* const ticket = request_wait_.next_ticket(now_ms);
      ticket != nullptr && !session_.closing)
    return home_.signals.add(*ticket, request_wait_.tickets_until_ms, [this] { go_on(); });
  if (const std::string error = request_wait_.tickets_error(); !error.empty()) fail(error);
  if (is_over_) return end();
  Signal* const signal = waits_for_store_ ? request_wait_.next_signal(now_ms) : nullptr;
  if (signal != nullptr && !session_.closing)
    return home_.signals.add(*signal, request_wait_.until_ms, [this] { go_on(); });
  waits_for_store_ = false;
  if (!waits_for_) return next_slice();
  request_wait_.cold.clear();  // other requests may wait for that memory
  home_.postponed.add([this] { next_slice(); }, *waits_for_);
}

// ---- one slice

// False: the command has ended, or has to wait.
bool SlicedCommand::may_go_on() {
  if (session_.info().has_new_rights()) server().users.review(session_);
  if (session_.closing || session_.has_peer_left() || session_.info().is_killed()) {
    fail("ERR the client has disconnected");
  } else if (server().replication.role_epoch.load() != role_epoch_ ||
             !server().lifecycle.has_data()) {
    fail("ERR the role of this server has changed, or its keys are being replaced");
  }
  if (is_over_) return false;
  const int64_t now_ms = shards_.front()->keyspace.clock_ms();
  waits_for_ = pause_reason(DispatchStage::kSlice, request(), server(), now_ms);
  if (waits_for_) return false;
  const Bytes error = refusal(CallSite::kRun, {request(), session_.client, server()});
  if (!error.empty()) fail(error);
  return !is_over_;
}

void SlicedCommand::run_slice() {
  constexpr int64_t kSliceUs = 250;
  const int64_t now_ms = advance_clocks(shards_);
  if (!may_go_on()) return;
  const ShardSet held(server().shards, shards_);
  if (const auto more = missing_shards(server(), request(), held); !more.empty()) {
    missing_.insert(missing_.end(), more.begin(), more.end());
    return;
  }
  missing_.clear();
  ShardGuard guard(server(), shards_,
                   {.serve = serve_waiting, .keeps_time = true, .keeps_slack = true});
  held_ = {now_ms, &held, guard.effects()};
  home_.clock.begin_batch();
  const size_t shard = shard_;
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  do {
    step(server().shards[shard]->keyspace);
  } while (!is_over_ && !waits_for_store_ && !waits_for_tier_ && shard_ == shard &&
           monotonic_clock_us() < deadline_us);
  log_needs_.raise(guard.finish());
}

// Visits one key, or chooses those of one segment.
void SlicedCommand::step(Keyspace& keyspace) {
  if (const Bytes reason = reason_to_end(); !reason.empty()) return fail(reason);
  if (!walk_ || (end_db_ - first_db_ > 1 && walk_->has_met_swap())) {
    begin_shard(*server().shards[shard_]);
    walk_.emplace(keyspace, SlicedWalk::Expired::kSkipped, first_db_, end_db_);
    chosen_.clear();
  }
  if (chosen_.empty()) {
    if (!choose_next(keyspace)) leave_shard(keyspace);
    return;
  }
  waits_for_tier_ = chosen_.look_ahead(keyspace, walk_->db(),
                                       [this](const Entry& entry) { return needs_value(entry); });
  if (waits_for_tier_) return;
  visit_next(keyspace);
  if (waits_for_store_) return;
  chosen_.pop();
  request_wait_.turn.reset();  // the key may have gone while its request waited
  request_wait_.began_ms = request_wait_.shut_until_ms = 0;
  request_wait_.cold.clear();
  request_wait_.cold_waits = 0;
}

// The whole entry keeps the load, so the key's request finds it at the gate.
void SlicedCommand::visit_next(Keyspace& keyspace) {
  const int db = walk_->db();
  const Key key = chosen_.next();
  const Found found = slots_[slot_of(key.position)] ? keyspace.peek(db, key) : Found();
  if (!found) return;
  if (!needs_value(*found.entry)) return visit(db, key, *found.entry);
  const MaterializedEntry whole(keyspace, *found.entry);
  if (whole) return visit(db, key, *whole);
  if (const UnreadableValue unread(key.bytes, whole.fault()); !unread.evict(keyspace, db))
    fail(unread.error());
}

// False: the shard has no more keys.
bool SlicedCommand::choose_next(Keyspace& keyspace) {
  const auto choose = [this](Bytes key, const Entry& entry) {
    if (chooses(walk_->db(), key, entry)) chosen_.add(key);
  };
  if (!candidates_) return walk_->step([&](Found found) { choose(found->key(), *found.entry); });
  const size_t first = next_candidate_;
  const size_t end = std::min(first + ReadAhead::kReadsMax, candidates_->size());
  while (next_candidate_ < end &&
         server().shards.index_of((*candidates_)[next_candidate_]) == shard_)
    keyspace.reader(first_db_).for_each_at((*candidates_)[next_candidate_++], choose);
  return next_candidate_ > first;
}

// The keys of such a slot may have gone before the walk came to them.
void SlicedCommand::leave_shard(const Keyspace& keyspace) {
  for (uint32_t i = 0, slot = keyspace.first_slot(); i < keyspace.slot_count(); i++, slot++) {
    if (slots_[slot] &&
        (!serves(slot) || server().cluster.slots.state(slot) == SlotState::kMigrating))
      return fail("ERR slot " + std::to_string(slot) + " has left this node, or is migrating");
  }
  walk_.reset();
  is_over_ = ++shard_ == server().shards.size();
}

std::optional<Bytes> SlicedCommand::call(const CommandSpec& spec, std::span<const Bytes> argv,
                                         const Key& key, const Client& client) {
  Request one{&session_, &spec, Args(argv)};
  if (spec.route == Route::kKeys) one.args.set_keys(&key.position, 1, 1, 1);
  scratch_.clear();
  scratch_.set_limit(reply_bytes_max(session_, server().options.current()));
  scratch_.open(nullptr);
  Call running(server(), one, client, held_, scratch_);
  waits_for_store_ = running.run(CallSite::kRun, nullptr, &request_wait_) == Outcome::kWaits;
  scratch_.close();
  if (waits_for_store_) return std::nullopt;
  request_wait_.began_ms = request_wait_.shut_until_ms = 0;
  request_wait_.fetches.clear();  // the next slice may hold another shard
  if (held_.effects != nullptr) awaits_ |= held_.effects->take_awaits(one);
  const Bytes reply = scratch_.joined();
  if (scratch_.is_cut()) {
    fail("ERR the result is too large for a reply");
  } else if (reply.starts_with('-')) {
    fail(reply.substr(1, reply.find('\r') - 1));
  }
  if (is_over_) return std::nullopt;
  keys_done_++;
  return reply;
}

// ---- the end

// The code is always ERR: a client must not follow a redirect, and repeat what was done.
void SlicedCommand::fail(Bytes error) {
  error_ = "ERR " + to_upper(spec_.name) + " stopped after " + std::to_string(keys_done_) +
           " keys: " + std::string(error.starts_with("ERR ") ? error.substr(4) : error);
  is_over_ = true;
}

void SlicedCommand::end() {
  Output output;
  output.set_limit(reply_bytes_max(session_, server().options.current()));
  output.open(nullptr);
  Reply reply(output, session_.client.resp);
  error_.empty() ? write_reply(reply) : reply.error(error_);
  output.close();
  if (!error_.empty()) home_.counters.errors.add();
  session_.reply_needs.add_positions(log_needs_, keys_done_ == 0 ? kAwaitsBoth : awaits_);
  if (server().cluster.enabled()) home_.gate.check(session_, lease_losses_);
  home_.complete(session_, output);
  delete this;
}

}  // namespace cobnut
