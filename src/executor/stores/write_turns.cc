#include "executor/stores/write_turns.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/errors.h"
#include "clients/transaction.h"
#include "command_api/changes/effects.h"

namespace cobnut {
namespace {

constexpr size_t kFollowersMax = 256;  // steps of one key

bool may_delete_row(const KeyAccess& access) {
  return access.flags().has(KeyFlags::kDeletes) ||
         (access.spec.type == Type::kJson && access.flags().has(KeyFlags::kDelete));
}

// Returns true for a write-through entry that the store has refused. Such an entry remains only
// while writes are paused.
bool is_refused_through(const OutboxEntry* entry) {
  return entry != nullptr && entry->is_through && entry->answer == OutboxEntry::Answer::kRefused;
}

}  // namespace

std::string WriteTurns::add(Store& store, const KeyAccess& access) {
  const Key key = access.key();
  if (attempt_.client.never_waits && is_refused_through(outbox_of(key).find(key.bytes)))
    return error_of_ticket(*outbox_of(key).ticket(key), true);
  if (wait_ == nullptr) return {};
  wanted_.push_back({key, &store, access.writes() && !may_delete_row(access)});
  const Request& request = attempt_.request;
  const bool is_single = request.spec->route == Route::kKeys && !(request.spec->flags & kMayYield);
  is_plain_ &= is_single && wanted_.back().may_merge && !access.needs_old();
  wait_->may_run_again =
      is_single && (request.args.key_count() == 1 || (request.spec->flags & kReadonly));
  return {};
}

std::string WriteTurns::take(std::string error, int64_t now_ms) {
  DEBUG_ASSERT(wait_ != nullptr);
  has_script_ = ((attempt_.request.spec->flags | queued_flags(attempt_.request)) & kMayYield) != 0;
  if (const Effects* effects = attempt_.keys->effects())
    puts_before_ = effects->outbox_puts().size();
  if (!error.empty()) {
    // The time in the queue may have caused the load's timeout.
    if (wait_->turn != nullptr && error == "STORE timeout") error = err::kStoreNotRun;
    leave_queues();
    return error;
  }
  // A map may have changed since the last try. Then the request joins all queues anew.
  const auto has_joined = [this](const Wanted& each) {
    return outbox_of(each.key).queues().has(each.key.bytes, wait_->turn->signal);
  };
  if (wait_->turn != nullptr && !std::ranges::all_of(wanted_, has_joined)) leave_queues();
  bool must_queue = wait_->has_followed = false;
  for (const Wanted& each : wanted_) {
    SignalPointer signal = obstacle(each);
    if (signal == nullptr) continue;
    if (!gate_.wait_for(std::move(signal), each.store->tuning.timeout_ms.load(), now_ms)) {
      leave_queues();
      return std::string(err::kStoreNotRun);
    }
    must_queue = true;
  }
  if (must_queue && wait_->turn == nullptr) {
    wait_->turn = std::make_unique<RequestWait::Turn>();
    for (const Wanted& each : wanted_)
      outbox_of(each.key).queues().join(each.key.bytes, wait_->turn->signal);
  }
  if (!gate_.waits()) leave_queues();  // the next request gets the shard when this one has run
  return {};
}

// What the request has to wait for; nullptr: it may use the key.
SignalPointer WriteTurns::obstacle(const Wanted& wanted) const {
  const Key& key = wanted.key;
  Outbox& outbox = outbox_of(key);
  const SignalPointer own = wait_->turn != nullptr ? wait_->turn->signal : nullptr;
  if (SignalPointer ahead = outbox.queues().ahead_of(key.bytes, own)) return ahead;
  const OutboxEntry* const entry = outbox.find(key.bytes);
  if (entry == nullptr || entry->change == nullptr || !entry->set_aside.empty() ||
      entry->answer == OutboxEntry::Answer::kStored)
    return nullptr;
  if (entry->answer == OutboxEntry::Answer::kRefused) return wanted.store->next_change();
  if (!may_follow(wanted, *entry)) return outbox.ticket(key);
  wait_->has_followed = true;
  return nullptr;
}

// A write-behind entry may be left from before the map was write-through. It was acknowledged, so
// it must not merge with a write that may be refused. A request that runs again takes its turn, so
// that one refusal costs it only one run.
bool WriteTurns::may_follow(const Wanted& wanted, const OutboxEntry& entry) const {
  if (!entry.is_through) return false;
  if (entry.awaited_number == 0) return true;
  if (!wanted.may_merge || !entry.has_steps() || entry.steps.back().is_delete()) return false;
  const OutboxStep& last = entry.steps.back();
  if (!wanted.store->source.is_sql()) return is_plain_ && !last.builds;
  if (is_plain_ && wait_->may_run_again && last.is_lone_set) return true;
  if (entry.is_delayed || entry.steps.size() >= kFollowersMax || wait_->runs_until_ms != 0)
    return false;
  return is_plain_ || wait_->may_run_again || !wanted.store->table.has_checks.load();
}

void WriteTurns::leave_queues() {
  if (wait_->turn == nullptr) return;
  wait_->turn.reset();
  for (const Wanted& each : wanted_) outbox_of(each.key).queues().drop_fired(each.key.bytes);
}

// Returns true if a script has written an undeclared key for which other requests wait.
bool WriteTurns::has_overtaken(const Key& key) const {
  const auto is_same = [&](const Wanted& each) { return each.key.position == key.position; };
  return has_script_ && outbox_of(key).queues().ahead_of(key.bytes, nullptr) != nullptr &&
         std::ranges::none_of(wanted_, is_same);
}

void WriteTurns::note_run() {
  if (!puts_before_ || (wanted_.empty() && !has_script_)) return;
  const ChangeMarks* writer = nullptr;
  wait_->is_atomic = true;
  for (const Key& key : attempt_.keys->effects()->outbox_puts().subspan(*puts_before_)) {
    wait_->note_written(key.bytes);
    const Store& store = *attempt_.server.maps.store_of_key(0, key.bytes);
    const bool is_through = store.source.write == StoreWrite::kThrough;
    if (writer == nullptr) writer = store.marks.get();
    wait_->is_atomic &= is_through && store.source.is_sql() && writer == store.marks.get();
    Outbox& outbox = outbox_of(key);
    if (outbox.unsent(key.bytes) == nullptr || !is_through) continue;
    const bool is_awaited = !has_overtaken(key);
    outbox.edit(key, [&](OutboxEntry& entry) {
      if (is_awaited) entry.awaited_number = entry.number;
      if (wait_->after != nullptr) entry.steps.back().after = wait_->after;
    });
  }
  wait_->is_atomic &= writer != nullptr;
}

}  // namespace cobnut
