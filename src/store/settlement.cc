#include "store/settlement.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/decimal.h"
#include "executor/stores/displaced_writes.h"
#include "executor/stores/outbox_records.h"
#include "server_state/stores.h"
#include "store_protocol/cell_equality.h"

namespace cobnut::store {
namespace {

// How long a write-behind that the store has refused waits for other writes that it may depend on.
constexpr int64_t kRefusalWaitMs = 60'000;
constexpr int64_t kPauseRetryMs = 100;
// If more keys than this fail in a row, the store is blamed instead of the keys.
constexpr uint32_t kFailedKeysMax = 8;

using Answer = OutboxEntry::Answer;
using FailureKind = StoreFailure::Kind;

constexpr char kOrOwnTrigger[] = ", or a trigger of an earlier write in this request has";

bool follows_own_trigger(const SentStep& sent, const StepBatch& batch) {
  return std::any_of(batch.steps.data(), &sent, [&](const SentStep& earlier) {
    return earlier.item.unit == sent.item.unit && earlier.map->store.table.may_change_values();
  });
}

// ---- changed rows
//
// A write such as an INCR from 5 to 6 is stored only if the row still has 5 (O19). If the row has
// another value, these functions repair the key's pending writes. The key's shard must be locked.

// The cells in which the row differs from what the write expected, with their current values.
using ChangedCells = std::span<const RowWriteResult::Cell>;
using Steps = std::list<OutboxStep>::const_iterator;
using NewChanges = std::map<uint64_t, RowChange>;  // the edited changes, by OutboxStep::order

RowChange& new_change(NewChanges& changes, const OutboxStep& step) {
  return changes.try_emplace(step.order, *step.change).first->second;
}

bool overwrites(const RowChange& change, Bytes field) {
  return change.basis_of(field) == nullptr &&
         (change.has_whole_value() || change.fields.contains(field));
}

bool leaves_cell(const RowChange& change, const RowWriteResult::Cell& cell) {
  if (!change.has_whole_value() && !change.fields.contains(cell.field)) return false;
  const std::string* const value = change.row.value_of(cell.field);
  return value != nullptr && cell.value ? is_same_cell(*value, *cell.value)
                                        : value == nullptr && !cell.value;
}

bool add_to(std::string* text, Bytes shift) {
  std::optional<std::string> sum = text != nullptr ? add_decimals(*text, shift) : std::nullopt;
  if (sum) *text = std::move(*sum);
  return sum.has_value();
}

// Recomputes the pending increment `first` from the cell's current value. If it was to write 5 + 1
// and the database now has 10, it writes 11. The key's later increments shift by the same amount.
// Returns false if `first` is no increment.
bool shift_cell(NewChanges& changes, Steps first, Steps end, const RowWriteResult::Cell& cell) {
  const RowChange::Basis* const own = first->change->basis_of(cell.field);
  if (own == nullptr || !own->is_sum) return false;
  const auto shift = subtract_decimals(cell.value.value_or("0"), own->old.value_or("0"));
  for (Steps step = first; step != end && shift; ++step) {
    const RowChange::Basis* const known = step->change->basis_of(cell.field);
    if (overwrites(*step->change, cell.field) || (known != nullptr && !known->is_sum)) break;
    RowChange& change = new_change(changes, *step);
    if (!add_to(change.row.value_of(cell.field), *shift)) return step != first;
    const auto basis = std::ranges::find(change.bases, cell.field, &RowChange::Basis::field);
    if (step == first) basis->old = cell.value;
    if (step != first && basis != change.bases.end() && basis->old) add_to(&*basis->old, *shift);
  }
  return shift.has_value();
}

// Handles a write that was sent again after a lost reply, and has found unexpected values (`cells`)
// in its row. If the key's unconfirmed writes (is_in_doubt) set exactly those values, the first
// attempt has succeeded after all. The cells are then removed from those writes, so that they are
// not applied twice. Otherwise another program has changed the row, and this returns false.
bool skip_stored_cells(Outbox& outbox, const OutboxEntry& entry, const OutboxStep& step,
                       ChangedCells cells) {
  const Steps first = outbox.find_step(step.order)->step;
  const Steps end = std::find_if(first, entry.steps.end(),
                                 [](const OutboxStep& each) { return !each.is_in_doubt; });
  NewChanges changes;
  for (const RowWriteResult::Cell& cell : cells) {
    const Steps stored = std::find_if(
        first, end, [&](const OutboxStep& each) { return leaves_cell(*each.change, cell); });
    if (stored == end || step.change->basis_of(cell.field) == nullptr) return false;
    for (Steps each = first; each != std::next(stored) && !overwrites(*each->change, cell.field);
         ++each) {
      RowChange& change = new_change(changes, *each);
      change.fields.erase(cell.field);
      std::erase_if(change.bases, [&](const auto& basis) { return basis.field == cell.field; });
    }
  }
  for (auto& [order, change] : changes) outbox.set_change(order, std::move(change));
  return true;
}

// Recomputes the increments of `step`, and of the key's later writes, from the row's current values
// in `cells`. Returns false, and changes nothing, if `step` does not just increment those cells.
bool recompute_sums(Outbox& outbox, const Key& key, const OutboxStep& step, ChangedCells cells) {
  const auto [named, first] = *outbox.find_step(step.order);
  NewChanges changes;
  for (const RowWriteResult::Cell& cell : cells) {
    if (!shift_cell(changes, first, named->second.steps.end(), cell)) return false;
  }
  // The row exists now, so a write that would have inserted it becomes a patch of its values.
  RowChange& own = changes.at(step.order);
  if (own.scope == RowChange::Scope::kCreate) {
    own.scope = RowChange::Scope::kPatch;
    for (RowChange::Basis& basis : own.bases) {
      const bool is_null =
          std::ranges::count(cells, basis.field, &RowWriteResult::Cell::field) == 0;
      if (is_null && basis.old && basis.is_sum)
        add_to(own.row.value_of(basis.field), *subtract_decimals("0", *basis.old));
      if (is_null) basis.old.reset();
    }
  }
  for (auto& [order, change] : changes) outbox.set_change(order, std::move(change));
  outbox.edit(key, [](OutboxEntry& entry) {
    RowChange sum = *entry.change;
    sum.row = entry.steps.back().change->row;
    entry.change = entry.steps.size() == 1 ? entry.steps.back().change
                                           : std::make_shared<const RowChange>(std::move(sum));
    entry.is_stale = true;
  });
  return true;
}

}  // namespace

// For each write that is still in its outbox, locks its shard, clears is_under_way, and calls `f`.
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
                  // MAP.STORE DROP has removed the entry while its write was being sent. A load may
                  // have read the row from before that write, so the load is cancelled and the key
                  // leaves the cache.
                  shard.fetches.cancel(sent.key);
                  if (!is_paused(*sent.map, shard.keyspace.clock_ms()))
                    sent.map->context.forget(shard, Key(sent.key), effects);
                });
}

// Returns true if a write pause forbids recording a write's outcome in the AOF now. A SQL
// write-behind map ignores CLIENT PAUSE, and pauses only for a planned failover. It must record
// each batch before it sends the next, so it could not send its backlog during the pause.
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

// ---- failures that are traced to one write or one client request

// Decides whether a failed write is retried or given up, and whether others may overtake it.
// Returns false if the store, and not the write, seems to be to blame.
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
  // Five failures in a row mark the store as down, and one bad key must not cause that. So failed
  // retries are reported as kSameKey, which can begin such a series but never extends it. The same
  // goes for an error reply to a write-through, whose client soon gets that error.
  const bool counts = is_first && !(map.is_through() && failure.kind == FailureKind::kFailed);
  map.context.health.note_failure(
      StoreHealth::kWrites,
      counts ? StoreHealth::Operation::kRequest : StoreHealth::Operation::kSameKey, failure.cause);
  return false;
}

// Handles a write that the store has refused, such as an order whose customer is missing. Later
// writes go first, since they may insert that customer, and then the write is retried. A SQL
// write-through does not wait for later writes. It may depend only on the other writes of its
// client request, and those were already in the refused transaction.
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
  // The refused write deserves a retry in two cases. Either the table's columns have changed, or
  // the key has just expired, so that the store may have refused to update an expired row. The
  // retry then carries the key's past expiry time, which makes the store accept it.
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

// ---- the outcome of one write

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
    // A SQL trigger may have changed the stored value. A later APPEND, say, would then start from
    // the stale cached value, and the store would refuse it (O19). Setting lacks_defaults makes
    // settle_entry() drop the cached key, so that it is loaded again.
    entry.lacks_defaults |=
        !map.is_through() && map.store.table.may_change_values() &&
        !std::ranges::all_of(held.sent.change->bases, &RowChange::Basis::is_sum);
    entry.answer = Answer::kStored;
    entry.outcome = {};
    settle_entry(map, held.shard, held.key, held.effects);
  } else if (map.store.source.follows) {
    // The key has more pending writes, so its outbox entry stays. Another program may change the
    // row meanwhile, so drop the entry's copy of the row and mark the key as outdated (F6).
    entry.stored_row = nullptr;
    map.store.note_outdated(held.key.bytes);
  }
  // The database has filled columns with defaults that the cached key lacks. Clearing the key's
  // load time (origins) makes a later write to such a column load the row first (O17).
  if (held.sent.result.has_defaults && held.shard.outbox.find(held.key.bytes) != nullptr) {
    held.shard.origins.set(held.key.bytes, {});
    held.shard.fetches.cancel(held.key.bytes);
  }
}

// Handles a failed write. A failed write-behind is merged into its key's next pending write, if
// there is one. With a SQL store, that happens only once later writes may overtake it (is_parked).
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

// Handles a write whose row no longer has the value that the write was computed from (O19).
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
    // On the write's second conflict, give it a retry state, which puts it in a batch of its own. A
    // row that keeps changing then no longer fails the batches of other keys.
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

// Merges a failed write into the next write of its key. The merge is not logged, so after a restart
// the AOF restores both writes, and the first one fails and is merged again.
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
      // A later SET has replaced the refused value, so the write gets a new try.
      queue_.forget_trouble(unit);
    } else if (held.entry.is_through) {
      fail_clients(held, failure);
    } else {
      queue_.set_aside(held.step->id);
      if (held.entry.set_aside.empty()) set_aside(held, failure.cause);
    }
  });
  for (const SentStep& sent : batch.steps) sent.map->store.note_change();
}

// Gives up a write-through, and sends the error to its clients. Later writes that were computed
// from it, such as an INCR after a failed SET, fail too, each with its whole request (O13).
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

// ---- outbox entries

// Removes the key's finished outbox entry, or dead-letters it if the store has refused a
// write-behind. Both change replicated data, so nothing happens while writes are paused.
//
// This also removes the entry of a write-through inherited from the previous master. That entry had
// to stay until this node held the writer lock, since the old master's batch could still commit.
void Settlement::settle_entry(MapWriter& map, Shard& shard, const Key& key, Effects* effects) {
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  if (is_paused(map, shard.keyspace.clock_ms())) {
    map.has_answered_entries = true;
    return;
  }
  if (entry.answer == Answer::kRefused && !entry.is_through) {
    // A dead letter whose cause is one of the texts in outdated::kAll is never sent or served (O9).
    // If the store's error happens to equal such a text, append a period to avoid that treatment.
    const std::string& cause = entry.outcome.error;
    const bool is_reason = std::ranges::count(outdated::kAll, cause) > 0;
    return set_outbox_entry_aside(server_, key, cause + (is_reason ? "." : ""), effects);
  }
  if (entry.answer == Answer::kStored && map.store.source.follows) {
    // The map follows its database's changes. Another program may have changed the row while this
    // write was pending, so the cached key is invalidated (F6).
    report_row(map.store, shard, key);
  } else if (entry.answer != Answer::kStored || entry.lacks_defaults) {
    map.context.forget_write(shard, key, effects);
  }
  if (!finish_outbox_entry(server_, key, effects)) return;
  // finish_outbox_entry() has restored older dead-lettered writes of this key (O29). They are
  // queued here, because the writer's scan of the outbox finds only new writes.
  for (const OutboxStep& step : shard.outbox.find(key.bytes)->steps) {
    queue_.add(ChangeQueue::item_of(*shard.outbox.find_step(step.order), shard.lock.id(),
                                    map.store.source.is_sql()));
  }
}

void Settlement::settle_answered(MapWriter& map, uint64_t role_epoch) {
  // The shard is unlocked after this many entries have been visited.
  constexpr size_t kLooksMax = 1000;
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
