#include "store/settlement.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "executor/stores/displaced_writes.h"
#include "executor/stores/outbox_records.h"
#include "store/changed_rows.h"

namespace cobnut::store {
namespace {

// How long a refused write-behind waits for other writes that it may depend on.
constexpr int64_t kRefusalWaitMs = 60'000;
constexpr int64_t kPauseRetryMs = 100;
// When more keys than this have failed in a row, the fault is taken to be the store's, not theirs.
constexpr uint32_t kFailedKeysMax = 8;

using Answer = OutboxEntry::Answer;
using FailureKind = StoreFailure::Kind;

constexpr char kOrOwnTrigger[] = ", or a trigger of an earlier write in this request has";

bool follows_own_trigger(const SentStep& sent, const StepBatch& batch) {
  return std::any_of(batch.steps.data(), &sent, [&](const SentStep& earlier) {
    return earlier.item.unit == sent.item.unit && earlier.map->store.table.may_change_values();
  });
}

}  // namespace

// Calls f(Held&) for each step that is still in its outbox, and clears its is_under_way first.
template <typename F>
void Settlement::for_each_held(std::span<SentStep> steps, uint64_t role_epoch, F f) {
  for_each_step(server_, steps, role_epoch, stops_,
                [&](SentStep& sent, Shard& shard, Effects* effects) {
                  if (const Outbox::Placed* const placed = sent.find_in(shard)) {
                    sent.key = placed->named->first;
                    Held held{sent,
                              shard,
                              effects,
                              Key(sent.key, placed->named->second.position),
                              placed->named->second,
                              placed->step};
                    held.step->is_under_way = false;
                    return f(held);
                  }
                  queue_.remove(sent.item.id);
                  if (!sent.is_judged || shard.outbox.find(sent.key) != nullptr) return;
                  // MAP.STORE DROP has removed the entry while its step was being sent. A load may
                  // have read the row from before that write, so the load and the key are
                  // discarded.
                  shard.fetches.cancel(sent.key);
                  if (!is_paused(*sent.map, shard.keyspace.clock_ms()))
                    sent.map->context.forget(shard, Key(sent.key), effects);
                });
}

// A map that records its attempts must also record their outcomes, or else send nothing. So only a
// handover pauses it, and its outbox drains during CLIENT PAUSE.
bool Settlement::is_paused(const MapWriter& map, int64_t now_ms) const {
  if (has_ticket_ && server_.stores.batches.are_awaited(now_ms)) return false;
  return records_attempts(map.store) ? server_.hands_over() : server_.pauses_writes(now_ms);
}

bool Settlement::is_paused(const Held& held) const {
  return is_paused(*held.sent.map, held.shard.keyspace.clock_ms());
}

void Settlement::release(StepBatch& batch, bool is_in_doubt) {
  for_each_held(batch.steps, batch.role_epoch, [&](Held& held) {
    if (is_in_doubt) note_doubt(held);
  });
}

bool Settlement::settle(StepBatch& batch, bool is_rolled_back) {
  has_ticket_ = batch.ticket != nullptr;
  bool is_key_specific = true;
  for (const SentStep& sent : batch.steps) {
    const MaybeStoreFailure& failed = sent.result.failed;
    if (failed && sent.is_judged && failed->kind != FailureKind::kChanged &&
        (&sent == batch.steps.data() || !batch.has_one_unit()))
      is_key_specific &= judge_unit(sent, batch);
  }
  const auto settle_step = [&](Held& held) {
    const MaybeStoreFailure& failed = held.sent.result.failed;
    if (!failed) return note_stored(held);
    if (!is_rolled_back && leaves_doubt(held.sent.map->store.source, *failed, batch.steps.size())) {
      const Attempt* const attempt = held.sent.map->session.attempts.open(batch.session);
      attempt != nullptr && attempt->uses_table ? held.keep_under_way() : note_doubt(held);
    }
    if (failed->kind == FailureKind::kChanged) {
      note_changed(held, batch);
    } else {
      note_failure(held);
    }
  };
  for_each_held(batch.steps, batch.role_epoch, settle_step);
  has_ticket_ = false;
  std::bitset<kMapNumbers> noted;
  for (const SentStep& sent : batch.steps) {
    if (!noted[sent.item.map]) sent.map->store.note_change();
    noted.set(sent.item.map);
  }
  return is_key_specific;
}

// ---- a unit that has failed by itself

// Decides whether the unit is retried, parked or given up. Returns false if the store, and not the
// unit, seems to be to blame.
bool Settlement::judge_unit(const SentStep& sent, const StepBatch& batch) {
  const StoreFailure& failure = *sent.result.failed;
  MapWriter& map = *sent.map;
  if (queue_.find(sent.item.id) == nullptr) return true;
  ChangeQueue::Trouble& trouble = queue_.trouble_of(sent.item.unit);
  trouble.retry_state.slow_ms = batch.cut_off_ms;
  trouble.refused_number = sent.number;
  trouble.note_delay(sent.key, batch.began_us / 1000);
  map.context.health.note_error(failure.cause);
  if (failure.kind == FailureKind::kRefused) {
    judge_refusal(sent, batch);
    return true;
  }
  const bool is_first = trouble.retry_state.failures == 0;
  if (is_first && std::ranges::none_of(batch.steps, &SentStep::has_passed)) map.failed_keys++;
  const RetryDecision decision = decide_retry(
      trouble.retry_state, {failure.kind, map.is_through(), monotonic_clock_ms(), map.period,
                            map.failed_keys <= kFailedKeysMax ? map.passed_period : 0});
  trouble.retry_state = decision.retry_state;
  trouble.horizon.reset();
  trouble.refusal = decision.gives_up ? sent.result.failed : std::nullopt;
  trouble.is_doomed = decision.gives_up && map.is_through();
  if (decision.is_parked) queue_.park(sent.item);
  if (decision.is_key_specific || map.context.stops.load()) return decision.is_key_specific;
  // Only a unit's first failure adds to a run of failures that leads to an outage. The store's
  // error for a write-through does not, because its client soon gets that error anyway.
  const bool counts = is_first && !(map.is_through() && failure.kind == FailureKind::kFailed);
  map.context.health.note_failure(
      StoreHealth::kWrites,
      counts ? StoreHealth::Operation::kRequest : StoreHealth::Operation::kSameKey, failure.cause);
  return false;
}

// Handles a unit that the store has refused. A violated constraint may hold once other pending
// writes are stored, so the unit is parked and retried after them. A write-through to a SQL store
// does not wait for other writes, because its transaction already had all writes of its request.
void Settlement::judge_refusal(const SentStep& sent, const StepBatch& batch) {
  MapWriter& map = *sent.map;
  bool has_new_columns = false;
  for (const SentStep& each : batch.steps) {
    if (&each == &sent || (batch.has_one_unit() && each.map != (&each)[-1].map))
      has_new_columns |= each.map->session.look_at_columns();
  }
  ChangeQueue::Trouble& trouble = queue_.trouble_of(sent.item.unit);
  RetryState& state = trouble.retry_state;
  const int64_t now_ms = monotonic_clock_ms();
  if (!trouble.horizon) {
    state = {.retry_ms = now_ms + (map.is_through() ? map.store.tuning.timeout_ms.load() / 2
                                                    : kRefusalWaitMs)};
    trouble.horizon = server_.stores.last_number();
  }
  // A retry may succeed if the table's columns have changed, or if the key has just expired. In the
  // second case the retry carries the past expiry time, and so matches the expired row.
  const int64_t expiry_ms = sent.change->row.expiry_ms;
  const bool may_pass = has_new_columns || (state.failures == 0 && sent.change->keeps_expiry &&
                                            expiry_ms != kNoExpiry && expiry_ms <= wall_clock_ms());
  state.failures = may_pass ? 1 : state.failures + 1;
  state.recovered_writes = batch.recovered_writes;
  trouble.refusal = sent.result.failed;
  const bool is_atomic = map.is_through() && map.store.source.is_sql();
  trouble.is_doomed =
      !may_pass && (is_atomic || batch.was_last_pending || now_ms >= state.retry_ms);
  if (is_atomic) trouble.horizon = 0;
  queue_.park(sent.item);
}

// ---- one step

void Settlement::note_doubt(Held& held) {
  held.step->is_in_doubt = true;
  if (ChangeQueue::Item* const item = queue_.find(held.step->id)) item->is_in_doubt = true;
}

void Settlement::remove_stored_step(Held& held) {
  Effects* const effects = is_paused(held) ? nullptr : held.effects;
  if (held.entry.displaced != nullptr)
    note_overtaking(server_, held.sent.map->store, held.key, *held.step->change, effects);
  remove_outbox_steps(server_, held.key, held.step->order, effects);
}

void Settlement::note_stored(Held& held) {
  OutboxEntry& entry = held.entry;
  MapWriter& map = *held.sent.map;
  if (records_attempts(map.store) && is_paused(held)) return held.keep_under_way();
  if (queue_.find_trouble(held.sent.item.unit) != nullptr || held.step->is_held)
    server_.stores.recovered_writes.fetch_add(1);
  queue_.remove(held.step->id);
  entry.is_delayed = false;
  entry.lacks_defaults |= held.sent.result.has_defaults;
  entry.settle_tickets(held.step->number, {});
  const bool is_last = held.is_last();
  const JoinedRecords joined(entry.displaced != nullptr ? held.effects : nullptr);
  remove_stored_step(held);
  if (is_last) {
    // A trigger may have changed the value, and the next patch must build on the new one (O19).
    entry.lacks_defaults |=
        !map.is_through() && map.store.table.may_change_values() &&
        !std::ranges::all_of(held.sent.change->bases, &RowChange::Basis::is_sum);
    entry.answer = Answer::kStored;
    entry.outcome = {};
    settle_entry(map, held.shard, held.key, held.effects);
  } else if (map.store.source.follows) {
    // The entry stays for its later steps. But other programs may have changed the row, so the
    // follower must treat the key as if the store had reported it (F6).
    entry.stored_row = nullptr;
    map.store.note_outdated(held.key.bytes);
  }
  // The store has filled columns with defaults that the cached key lacks. Forgetting when the key
  // was loaded makes a later write to such a column reload the row first (O17).
  if (held.sent.result.has_defaults && held.shard.outbox.find(held.key.bytes) != nullptr) {
    held.shard.origins.set(held.key.bytes, {});
    held.shard.fetches.cancel(held.key.bytes);
  }
}

// Handles a step that has failed. A write-behind step is merged into the next step of its key if it
// is parked, which means that other steps no longer wait for it. For a store other than SQL it is
// always merged, because such a store gets only the last value of a key.
void Settlement::note_failure(Held& held) {
  const ChangeQueue::Trouble* const trouble =
      held.sent.is_judged ? queue_.find_trouble(held.sent.item.unit) : nullptr;
  held.entry.is_delayed |= trouble != nullptr && !trouble->is_doomed;
  if (held.entry.is_through || held.entry.is_outdated()) return;
  const bool is_parked =
      trouble != nullptr && trouble->is_parked && !held.sent.result.failed->ends_session();
  if (trouble != nullptr && trouble->is_parked) held.shard.outbox.hold_step(held.step->order);
  if (!held.is_last() && (is_parked || !held.sent.map->store.source.is_sql()))
    return join_next(held);
  held.step->is_refused = is_parked;
  if (is_parked && trouble->refusal && !trouble->horizon && held.entry.set_aside.empty())
    set_aside(held, trouble->refusal->cause);
}

// Handles a step whose row no longer has the value that the step has built on (O19).
void Settlement::note_changed(Held& held, const StepBatch& batch) {
  const SentStep& sent = held.sent;
  ChangeQueue::Item* const item = queue_.find(sent.item.id);
  if (sent.result.changed.empty() || item == nullptr || held.entry.is_outdated()) return;
  Outbox& outbox = held.shard.outbox;
  if (held.step->is_in_doubt &&
      skip_stored_cells(outbox, held.entry, *held.step, sent.result.changed))
    return;
  const bool may_recompute = !held.entry.is_through && !held.step->is_in_doubt;
  if (may_recompute && is_paused(held)) {
    queue_.trouble_of(item->unit).retry_state.retry_ms = monotonic_clock_ms() + kPauseRetryMs;
  } else if (may_recompute && recompute_sums(outbox, held.key, *held.step, sent.result.changed)) {
    record_outbox_entry(server_, held.key, held.effects);
    held.shard.fetches.cancel(held.key.bytes);
    sent.map->context.forget(held.shard, held.key, held.effects);
    // From the second recomputation on, the step is sent alone, so that a row that keeps changing
    // does not fail the batches of other keys.
    if (item->was_recomputed) queue_.trouble_of(item->unit);
    item->was_recomputed = true;
  } else if (held.entry.is_through) {
    StoreFailure failure = *sent.result.failed;
    if (follows_own_trigger(sent, batch)) failure.cause += kOrOwnTrigger;
    queue_.doom(item->unit, failure);
  } else if (held.step == held.entry.steps.begin()) {
    outbox.hold_step(held.step->order);
    held.step->is_refused = true;
    if (!held.is_last()) return join_next(held);
    queue_.doom(item->unit, *sent.result.failed);
    queue_.park(*item);
  }
}

// Merges a failed step into the next step of its key. The AOF keeps both. So after a restart the
// first one fails again, and is merged again.
void Settlement::join_next(Held& held) {
  Outbox& outbox = held.shard.outbox;
  OutboxStep& step = *held.step;
  OutboxStep& next = *std::next(held.step);
  RowChange joined = *next.change;
  joined.follow(*step.change);
  const bool are_both_plain = step.kind == OutboxStep::Kind::kPlain && next.kind == step.kind;
  if (!next.is_delete() && !are_both_plain) next.kind = OutboxStep::Kind::kStructural;
  next.is_in_doubt |= step.is_in_doubt;
  if (next.is_in_doubt) held.sent.map->session.attempts.note_doubt(next.order);
  next.is_held = step.is_held;
  next.since_ms = step.since_ms;
  const std::optional<ChangeQueue::Trouble> trouble = queue_.retries_of(step.id);
  queue_.remove(step.id);
  outbox.remove_step(step.order);
  outbox.set_change(next.order, std::move(joined));
  queue_.remove(next.id);
  queue_.add(ChangeQueue::item_of(*outbox.find_step(next.order), held.sent.item.shard, false));
  if (trouble) queue_.trouble_of(next.id) = *trouble;
}

void Settlement::set_aside(Held& held, const std::string& cause) {
  held.sent.map->context.health.note_refusal(held.sent.key, cause);
  held.entry.answer = Answer::kRefused;
  held.entry.outcome = {cause, true};
  settle_entry(*held.sent.map, held.shard, held.key, held.effects);
}

// ---- giving up

void Settlement::give_up(StepBatch& batch) {
  const uint64_t unit = batch.steps[0].item.unit;
  const ChangeQueue::Trouble trouble = *queue_.find_trouble(unit);
  const StoreFailure& failure = *trouble.refusal;
  // An outage is never a reason to give a write up (O11).
  ASSERT(!failure.ends_session());
  for_each_held(batch.steps, batch.role_epoch, [&](Held& held) {
    if (batch.steps.size() == 1 && trouble.refused_number != 0 &&
        held.step->number != trouble.refused_number) {
      queue_.forget_trouble(unit);  // A later SET has merged into the step, and may pass.
    } else if (held.entry.is_through) {
      fail_clients(held, failure);
    } else {
      queue_.set_aside(held.step->id);
      if (held.entry.set_aside.empty()) set_aside(held, failure.cause);
    }
  });
  for (const SentStep& sent : batch.steps) sent.map->store.note_change();
}

// Gives up a write-through step, and reports the failure to its clients. Later steps of the key
// that may have been computed from its value fail too, and so do their requests (O13).
void Settlement::fail_clients(Held& held, const StoreFailure& failure) {
  OutboxEntry& entry = held.entry;
  MapWriter& map = *held.sent.map;
  const uint64_t request = held.step->request;
  const bool has_changed = failure.kind == FailureKind::kChanged;
  if (!has_changed) map.context.health.note_refusal(held.sent.key, failure.cause);
  uint64_t last = 0;
  for (auto step = held.step; step != entry.steps.end(); ++step) {
    const bool is_follower = step->request != request;
    if (is_follower && !step->builds) break;
    entry.outcome = {failure.cause, !step->is_in_doubt,
                     !step->is_in_doubt && (has_changed || is_follower)};
    entry.settle_tickets(step->number, entry.outcome);
    queue_.remove(step->id);
    if (is_follower && map.store.source.is_sql())
      queue_.doom(ChangeQueue::unit_of_request(step->request), failure);
    last = step->order;
  }
  entry.is_delayed = false;
  remove_outbox_steps(server_, held.key, last, nullptr);
  if (!entry.steps.empty()) return;
  entry.answer = Answer::kRefused;
  settle_entry(map, held.shard, held.key, held.effects);
}

// ---- entries

// Removes an outbox entry whose outcome is known, or sets it aside if it is a refused write-behind.
// Either counts as a write, so it is postponed while writes are paused. A write-through entry from
// the previous master is removed only here, after this node has fenced, because until then that
// master's batch may still reach the store.
void Settlement::settle_entry(MapWriter& map, Shard& shard, const Key& key, Effects* effects) {
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  if (is_paused(map, shard.keyspace.clock_ms())) {
    map.has_answered_entries = true;
    return;
  }
  if (entry.answer == Answer::kRefused && !entry.is_through) {
    // Certain texts mark an entry as outdated (O9). If the store's error happens to equal one, an
    // added period keeps the two apart.
    const std::string& cause = entry.outcome.error;
    const bool is_reason = std::ranges::count(outdated::kAll, cause) > 0;
    return set_outbox_entry_aside(server_, key, cause + (is_reason ? "." : ""), effects);
  }
  if (entry.answer == Answer::kStored && map.store.source.follows) {
    report_row(map.store, shard, key);  // In a followed map, the key leaves with its entry (F6).
  } else if (entry.answer != Answer::kStored || entry.lacks_defaults) {
    map.context.forget_write(shard, key, effects);
  }
  if (!finish_outbox_entry(server_, key, effects)) return;
  // No scan finds these steps, because their orders are old.
  for (const OutboxStep& step : shard.outbox.find(key.bytes)->steps) {
    queue_.add(ChangeQueue::item_of(*shard.outbox.find_step(step.order), shard.lock.id(),
                                    map.store.source.is_sql()));
  }
}

void Settlement::settle_answered(MapWriter& map, uint64_t role_epoch) {
  constexpr size_t kLooksMax = 1000;  // entries that are visited under one lock of a shard
  if (server_.pauses_writes(monotonic_clock_ms())) return;
  map.has_answered_entries = false;
  const Bytes prefix = prefix_of_map(map.store.name);
  server_.stores.filled_outboxes().each([&](size_t index) {
    std::string from(prefix);
    bool has_more = true;
    while (has_more) {
      has_more = false;
      const auto settle_slice = [&](Shard& shard, MapNumber number, Effects* effects) {
        const Outbox::Entries& entries = shard.outbox.entries();
        auto at = entries.lower_bound(from);
        const auto is_own = [&] { return at != entries.end() && at->first.starts_with(prefix); };
        std::vector<std::string> answered;
        for (size_t looks = 0; is_own() && looks < kLooksMax; ++at, looks++) {
          const OutboxEntry& entry = at->second;
          if (entry.map == number && (entry.answer != Answer::kNone || entry.change == nullptr))
            answered.push_back(at->first);
        }
        has_more = is_own();
        if (has_more) from = at->first;
        for (const std::string& key : answered) settle_entry(map, shard, Key(key), effects);
      };
      if (!map.context.change_own_shard(index, role_epoch, settle_slice))
        map.has_answered_entries = true;
    }
  });
  map.store.note_change();
}

}  // namespace cobnut::store
