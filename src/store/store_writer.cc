#include "store/store_writer.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/clock.h"
#include "executor/stores/outbox_records.h"

namespace cobnut::store {
namespace {

constexpr int64_t kWriterSleepMs = 100;
constexpr int64_t kWriterSoonMs = 5;     // sleep while the writer waits for the server itself
constexpr int64_t kSweepEveryMs = 1000;  // longest time between sweeps while there are entries
// After retrying for this long, new entries come first again.
constexpr int64_t kRetriesTurnMs = 200;
// How long a refused write-behind waits for other writes that it may depend on.
constexpr int64_t kRefusalWaitMs = 60'000;
// When so many keys have failed in a row, the store is more likely to blame than they are.
constexpr uint32_t kFailedKeysMax = 8;
// After this many failed batches, each is followed by a pause.
constexpr uint32_t kFailedBatchesMax = 16;

using Answer = OutboxEntry::Answer;
using Failure = StoreFailure::Kind;

// With many shards, nearly each key has a shard of its own, which is not in the processor's cache.
void prefetch_outboxes(const ShardMap& shards, size_t next, size_t after_next) {
  shards[next]->outbox.prefetch_tables();
  shards[after_next]->prefetch_fields(LockMode::kExclusive);
  prefetch(&shards[after_next]->outbox);
}

}  // namespace

void StoreWriter::retry() {
  retries_.store(true);
  wake();
}

int64_t StoreWriter::oldest_wait_ms() const {
  return std::max<int64_t>(monotonic_clock_ms() - oldest_ms_.load(), 0);
}

void StoreWriter::run() {
  while (!context_.stops.load()) {
    if (const int64_t sleep_ms = round(); sleep_ms > 0)
      context_.writer_thread.wait_for(std::chrono::milliseconds(sleep_ms));
  }
}

const OutboxUsage& StoreWriter::outbox_usage() const {
  return server_.stores.outbox_of(server_.maps.table()->find(context_.store.name));
}

int64_t StoreWriter::round() {
  tend_slow_write();
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const int64_t now_ms = monotonic_clock_ms();
  const OutboxUsage& load = outbox_usage();
  const bool is_idle = load.keys.load() == load.set_aside.load();
  oldest_ms_.store(is_idle ? INT64_MAX : std::min(oldest_ms_.load(), now_ms));
  if (retries_.exchange(false)) {
    session_.take_by_force();
    swept_session_ = 0;
    paused_until_ms_ = 0;
  }
  if (const std::optional<int64_t> sleep_ms = session_.advance(role_epoch)) return *sleep_ms;
  ASSERT_EQ(context_.store.taken_over.load(), role_epoch);         // O6
  ASSERT_EQ(context_.store.fenced_role_epoch.load(), role_epoch);  // O7
  if (now_ms < paused_until_ms_) return std::min(paused_until_ms_ - now_ms, kWriterSleepMs);
  if (std::exchange(swept_session_, session_.number()) != session_.number()) {
    sweep_.abandon();
    swept_ms_ = 0;
  } else if (is_idle) {
    swept_ms_ = now_ms;
  }
  if (now_ms - cascade_refreshed_ms_ >= kSweepEveryMs) {
    cascade_refreshed_ms_ = now_ms;
    cascade_.refresh();
  }
  if (sweep_.is_over() && !begin_sweep(role_epoch, now_ms)) {
    const int64_t delay_ms = context_.store.write_delay_ms.load();
    return std::clamp<int64_t>(std::min(delay_ms / 4, sweep_.next_retry_ms() - now_ms), 1,
                               slow_write_ ? kWriterSoonMs : kWriterSleepMs);
  }
  Batch batch = collect(role_epoch);
  if (batch.unsent.empty()) return 0;
  if (!await_needs(batch.needs, role_epoch)) return swept_session_ = 0, kWriterSoonMs;
  if (send(batch)) return finish(batch, role_epoch), 0;
  deletes_.note_missed(batch.unsent[0].step);
  slow_write_ = std::move(batch);
  slow_role_epoch_ = role_epoch;
  publish_deferred(deletes_.first_planned());
  return 0;
}

// ---- sweeps

// New entries wait for write-delay, so that many changes of a key make one write. False: there is
// nothing to send now.
bool StoreWriter::begin_sweep(uint64_t role_epoch, int64_t now_ms) {
  Store& store = context_.store;
  publish_deferred(deletes_.first_delayed());
  store.tried_number.store(swept_number_);
  const OutboxUsage& load = outbox_usage();
  const bool is_pressed = store.source.write == StoreWrite::kThrough || server_.stores.drains() ||
                          2 * load.keys.load() >= store.queue_keys.load() ||
                          2 * load.bytes.load() >= store.queue_bytes.load();
  const bool is_awaited = store.is_awaited.exchange(false);
  const uint64_t last_number = server_.stores.last_number();
  const bool has_news = last_number != swept_number_ || now_ms - swept_ms_ >= kSweepEveryMs ||
                        pipelines_.has_released(now_ms);
  const bool is_due =
      is_pressed || swept_ms_ == 0 || now_ms - swept_ms_ >= store.write_delay_ms.load();
  const bool takes_new =
      load.keys.load() > load.set_aside.load() && (is_awaited || (has_news && is_due));
  if (!takes_new && now_ms < sweep_.next_retry_ms()) return false;
  sweep_.begin(takes_new, takes_new ? last_number : swept_number_, now_ms);
  deletes_.begin(last_number, is_pressed, now_ms);
  planned_ms_ = now_ms;
  retries_since_ms_ = 0;
  if (takes_new) {
    swept_ms_ = now_ms;
    swept_number_ = last_number;
    pipelines_.begin_sweep();
  }
  plan_shards(role_epoch);
  plan_deletes(role_epoch);
  sweep_.sort(failed_batches_ >= kFailedBatchesMax);
  oldest_ms_.store(sweep_.oldest_ms());
  return !sweep_.is_over() && session_.is_open();
}

void StoreWriter::plan_shards(uint64_t role_epoch) {
  const FilledOutboxes& filled = server_.stores.filled_outboxes();
  // A transaction that has begun holds one of these shards until it has made all its entries.
  filled.each([&](size_t index) {
    if (!server_.shards[index]->lock.is_unlocked())
      context_.with_own_shard(index, [](Shard&, MapNumber, Effects*) {});
  });
  std::vector<size_t> indexes;
  filled.each([&](size_t index) { indexes.push_back(index); });
  for (size_t i = 0; i < indexes.size(); i++) {
    if (i + 2 < indexes.size()) prefetch_outboxes(server_.shards, indexes[i + 1], indexes[i + 2]);
    for (std::string from(prefix_of_map(context_.store.name));
         plan_slice(indexes[i], role_epoch, from);)
      continue;
  }
}

// O15. A migration may just have added a cascade.
void StoreWriter::plan_deletes(uint64_t role_epoch) {
  if (sweep_.deletes() > 0 && std::cmp_greater(server_.stores.outbox_keys(), sweep_.deletes()))
    session_.look_at_catalog();
  Batch refused;
  for (Sweep::Step& step : deletes_.plan(cascade_.reached_maps()))
    refused.unsent.push_back({std::move(step)});
  publish_deferred(deletes_.first_planned());
  if (refused.unsent.empty()) return;
  const std::string cause = deletes_.refusal();
  for_each_entry(
      refused, role_epoch, [&](Unsent& unsent, Shard& shard, MapNumber, Effects* effects) {
        const Key key(unsent.step.key);
        const OutboxEntry* const found = shard.outbox.find(key.bytes);
        if (!found || found->is_outdated() || delete_number_of(*found) != unsent.step.delete_number)
          return;
        context_.health.note_refusal(unsent.step.key, cause);
        shard.outbox.edit(key, [&](OutboxEntry& entry) {
          entry.retry_state = {};
          if (!entry.give_up(entry.next_write().first, cause)) return;
          entry.answer = Answer::kRefused;
          entry.refusal = cause;
        });
        settle_entry(shard, key, effects);
      });
  context_.store.note_change();
}

void StoreWriter::publish_deferred(uint64_t first_delete) {
  context_.store.first_deferred.store(std::min<uint64_t>(
      first_delete, slow_write_ ? slow_write_->unsent[0].step.order : UINT64_MAX));
}

bool StoreWriter::is_sent_here(const OutboxEntry& entry, MapNumber map) const {
  return entry.map == map &&
         (!server_.cluster.shows_slots() ||
          server_.cluster.slots.state(slot_of(entry.position)) != SlotState::kElsewhere);
}

// It also settles the entries that had to wait for that. True: the shard has more.
bool StoreWriter::plan_slice(size_t index, uint64_t role_epoch, std::string& from) {
  constexpr size_t kLooksMax = 1000;
  bool has_more = false;
  context_.with_own_shard(index, [&](Shard& shard, MapNumber map, Effects* effects) {
    if (server_.replication.role_epoch.load() != role_epoch) return;
    const Bytes prefix = prefix_of_map(context_.store.name);
    const Outbox::Entries& entries = shard.outbox.entries();
    auto at = entries.lower_bound(from);
    const auto is_own = [&] { return at != entries.end() && at->first.starts_with(prefix); };
    std::vector<std::string> answered;
    for (size_t looks = 0; is_own() && looks < kLooksMax; ++at, looks++) {
      const auto& [key, entry] = *at;
      if (entry.map == map && (entry.answer != Answer::kNone || entry.change == nullptr)) {
        answered.push_back(key);
        if (entry.change != nullptr) deletes_.look_at(entry, false);
      } else if (is_sent_here(entry, map)) {
        const bool is_under_way = slow_write_ && slow_write_->unsent[0].step.key == key;  // O4
        if (is_under_way) sweep_.note_age(entry);
        deletes_.look_at(entry, !is_under_way && sweep_.look_at(key, entry, index));
      }
    }
    has_more = is_own();
    if (has_more) from = at->first;
    for (const std::string& key : answered) settle_entry(shard, Key(key), effects);
    if (!answered.empty()) context_.store.note_change();
  });
  return has_more;
}

// ---- one batch

// Calls f(Unsent&, Shard&, MapNumber, Effects*) for each key, and locks each shard once.
template <typename F>
void StoreWriter::for_each_entry(Batch& batch, uint64_t role_epoch, F f) {
  std::vector<Unsent*> by_shard;
  by_shard.reserve(batch.unsent.size());
  for (Unsent& each : batch.unsent) by_shard.push_back(&each);
  const auto shard_of = [](const Unsent* each) { return each->step.shard; };
  std::ranges::sort(by_shard, {}, shard_of);
  for (auto begin = by_shard.begin(); begin != by_shard.end();) {
    const auto end =
        std::ranges::upper_bound(begin, by_shard.end(), shard_of(*begin), {}, shard_of);
    if (by_shard.end() - end >= 2)
      prefetch_outboxes(server_.shards, shard_of(end[0]), shard_of(end[1]));
    context_.with_own_shard(shard_of(*begin), [&](Shard& shard, MapNumber map, Effects* effects) {
      if (server_.replication.role_epoch.load() != role_epoch) return;
      ASSERT(!server_.replication.is_replica.load());  // O5
      for (Unsent* each : std::span(begin, end)) f(*each, shard, map, effects);
    });
    begin = end;
  }
}

StoreWriter::Batch StoreWriter::begin_batch() const {
  const Store& store = context_.store;
  const Stores& stores = server_.stores;
  Batch batch;
  const bool is_through = store.source.write == StoreWrite::kThrough;
  batch.attempt = {.is_through = is_through,
                   .grace_ms = is_through ? store.timeout_ms.load() / 2 : kRefusalWaitMs,
                   .sweep = sweep_.number(),
                   .recovered_writes = stores.recovered_writes.load(),
                   .was_last_pending = outbox_usage().keys.load() == 1};
  batch.others_have_tried = UINT64_MAX;
  for (const StorePointer& other : stores.all()) {
    const OutboxUsage& load = stores.outbox_of(server_.maps.table()->find(other->name));
    if (load.keys.load() <= load.set_aside.load()) continue;
    if (other.get() != &store)
      batch.others_have_tried = std::min(batch.others_have_tried, other->tried_number.load());
    const uint64_t deferred = other->first_deferred.load();
    batch.deferred = std::min(batch.deferred, deferred);
    if (deferred < batch.unrelated_deferred && !cascade_.is_reached_from(*other))
      batch.unrelated_deferred = deferred;
  }
  return batch;
}

StoreWriter::Batch StoreWriter::collect(uint64_t role_epoch) {
  Batch batch = begin_batch();
  for (Sweep::Step& step : sweep_.take(size_.keys())) batch.unsent.push_back({std::move(step)});
  const uint64_t last_number = server_.stores.last_number();
  for_each_entry(batch, role_epoch, [&](Unsent& unsent, Shard& shard, MapNumber map, Effects*) {
    const OutboxEntry* const entry = shard.outbox.find(unsent.step.key);
    if (entry == nullptr || !is_sent_here(*entry, map) || entry->answer != Answer::kNone ||
        (!entry->set_aside.empty() && entry->retry_state.retry_ms == 0))
      return;
    ASSERT(!entry->is_outdated());                      // O9
    if (slow_write_ && entry->retry_state.slow_ms > 0)  // slow writes take turns
      return sweep_.note_retry(monotonic_clock_ms() + kWriterSleepMs);
    std::tie(unsent.number, unsent.change) = entry->next_write();
    unsent.after = entry->through.after;
    unsent.next_number =
        1 + std::max(unsent.number, unsent.number == entry->number ? last_number : 0);
    unsent.delete_number = delete_number_of(*entry);
    batch.cut_off_ms = std::max(batch.cut_off_ms, entry->retry_state.slow_ms);
    batch.needs.raise(shard.log_needs, shard.keyspace.map_table()[map].awaits);
  });
  for (Unsent& each : batch.unsent) {
    if (!deletes_.may_send(each.step, each.delete_number)) each.change = nullptr;
    if (each.change == nullptr) deletes_.note_missed(each.step);
  }
  std::erase_if(batch.unsent, [](const Unsent& each) { return each.change == nullptr; });
  pipelines_.remove_waiting(batch.unsent, monotonic_clock_ms());
  size_t bytes = 0;
  std::vector<Sweep::Step> rest;
  for (Unsent& each : batch.unsent) {
    if (bytes >= kBatchBytes) rest.push_back(std::move(each.step));
    bytes += each.step.key.size() + each.change->row.bytes();
  }
  batch.unsent.resize(batch.unsent.size() - rest.size());
  sweep_.put_back(std::move(rest));
  return batch;
}

// O5: the store gets no change that a failover or a restart could take back. False: the role or the
// lease has ended.
bool StoreWriter::await_needs(const AwaitedPositions& needs, uint64_t role_epoch) {
  const BackupState& backups = server_.backups;
  for (; session_.leads(role_epoch); std::this_thread::sleep_for(std::chrono::microseconds(100))) {
    const bool awaits_backups = backups.gates_replies.load();
    const bool is_backed = !awaits_backups || needs.backups <= backups.answered.load() ||
                           backups.unanswered.load() == BackupState::Fate::kUnbacked ||
                           monotonic_clock_ms() >= backups.stores_wait_until_ms.load();
    if (is_backed &&
        !server_.aof.must_wait(std::max(needs.disk, awaits_backups ? needs.backups : 0)))
      return session_.leads(role_epoch);
  }
  return false;
}

// False: the write is slow, and goes on beside the next batches. Only a batch of one key may do so,
// and the database cuts off a slow statement in any other.
bool StoreWriter::send(Batch& batch) {
  std::vector<RowWrite> writes;
  for (Unsent& each : batch.unsent) {
    std::shared_ptr<const RowChange> rest = context_.columns.without_dropped(*each.change);
    each.has_dropped_fields = rest != nullptr;
    if (rest != nullptr) each.change = std::move(rest);
    writes.push_back({each.step.key, each.change.get()});
  }
  const int64_t slow_ms = WaitBudget::slow_ms(context_.store.timeout_ms.load());
  const bool may_be_slow = writes.size() == 1 && !slow_write_;
  batch.limits = waits_.limits(may_be_slow ? 0 : slow_ms, batch.cut_off_ms, monotonic_clock_ms());
  batch.began_us = monotonic_clock_us();
  StoreLink& link = session_.link();
  link.begin_write(writes, batch.limits);
  for (int64_t wait_ms = batch.cut_off_ms > 0 ? kWriterSoonMs : slow_ms;
       !link.await_answer(wait_ms); wait_ms = kWriterSoonMs) {
    const OutboxUsage& load = outbox_usage();
    if (may_be_slow && load.keys.load() - load.set_aside.load() > 1 && session_.open_second())
      return false;
  }
  return true;
}

void StoreWriter::tend_slow_write() {
  if (!slow_write_ || !session_.first_link().await_answer(0)) return;
  session_.close_second();
  finish(*slow_write_, slow_role_epoch_);
  slow_write_.reset();
  context_.store.is_awaited.store(true);  // the sweeps have passed over later changes of its key
}

void StoreWriter::finish(Batch& batch, uint64_t role_epoch) {
  const MaybeStoreFailure failed = receive(batch);
  settle(batch, role_epoch);
  plan_next(batch, failed);
}

// Returns the failure that says most about the store. A batch that fails as a whole judges no key,
// unless it has only one.
MaybeStoreFailure StoreWriter::receive(Batch& batch) {
  const size_t keys = batch.unsent.size();
  std::vector<RowWriteResult> results;
  MaybeStoreFailure failed = session_.link().end_write(&results);
  const int64_t took_us = monotonic_clock_us() - batch.began_us;
  context_.health.note_duration(StoreHealth::kWrites, took_us);
  const bool has_results = !failed;
  if (failed) results.assign(keys, {failed});
  size_t passed = 0;
  for (size_t i = 0; i < keys; i++) {
    Unsent& sent = batch.unsent[i];
    sent.result = std::move(results[i]);
    sent.result.has_defaults |= sent.has_dropped_fields;
    const MaybeStoreFailure& own = sent.result.failed;
    passed += !own;
    sent.is_judged = !own || (own->kind != Failure::kFenced &&
                              (has_results ? own->kind != Failure::kTryAgain : keys == 1));
    if (own && (!failed || own->kind == Failure::kSlowDown || own->ends_session())) failed = own;
  }
  passed > 0 ? size_.note_passed(keys, took_us / 1000) : size_.note_failed(keys);
  note_delay(batch, failed, took_us / 1000);
  batch.has_passed = passed > 0;
  if (batch.has_passed) {
    context_.health.rows_written.fetch_add(passed);
    context_.store.write_us.store(took_us / static_cast<int64_t>(passed));
    context_.health.note_success(StoreHealth::kWrites, StoreHealth::Operation::kRequest);
    session_.note_success();
    passed_sweep_ = sweep_.number();
    failed_keys_ = failed_batches_ = 0;
  }
  if (failed && failed->kind == Failure::kRefused && keys == 1)
    batch.attempt.has_new_columns = session_.look_at_columns();
  return failed;
}

// MySQL cannot cut off a statement that writes, so there the session ends in its place.
void StoreWriter::note_delay(Batch& batch, const MaybeStoreFailure& failed, int64_t took_ms) {
  const Store& store = context_.store;
  batch.cut_off_ms = 0;
  if (!failed || !store.source.is_sql()) return;
  const bool is_later = failed->kind == Failure::kTryAgain;
  if (is_later) waits_.note_try_again(batch.limits, monotonic_clock_ms());
  if (took_ms < WaitBudget::slow_ms(store.timeout_ms.load())) return;
  if (!is_later && (failed->kind != Failure::kUnavailable || store.source.kind != "mysql")) return;
  batch.cut_off_ms = took_ms;
  size_.note_cut_off(batch.unsent.size());
}

void StoreWriter::settle(Batch& batch, uint64_t role_epoch) {
  batch.attempt.now_ms = monotonic_clock_ms();
  for_each_entry(
      batch, role_epoch, [&](Unsent& sent, Shard& shard, MapNumber map, Effects* effects) {
        const Key key(sent.step.key);
        const MaybeStoreFailure& failed = sent.result.failed;
        if (failed && leaves_doubt(context_.store.source, *failed, batch.unsent.size()))
          shard.outbox.note_doubt(key.bytes);
        if (!sent.is_judged) return;
        if (shard.outbox.find(key.bytes) == nullptr) {
          // MAP.STORE DROP has taken it meanwhile, and a load may have read the older row.
          shard.fetches.cancel(key.bytes);
          if (!server_.pauses_writes(shard.keyspace.clock_ms()))
            context_.forget(shard, key, effects);
          return;
        }
        shard.outbox.edit(key, [&](OutboxEntry& entry) {
          ASSERT(entry.map != map ||
                 entry.answer == Answer::kNone);  // O4: no other batch has had it
          sent.result.failed ? note_failure(entry, sent, batch) : note_stored(entry, sent);
        });
        settle_entry(shard, key, effects);
        if (sent.result.has_defaults && shard.outbox.find(key.bytes) != nullptr) {  // O17
          shard.origins.set(key.bytes, {});
          shard.fetches.cancel(key.bytes);
        }
      });
  context_.store.note_change();
}

// An entry leaves only if its number is still the one that was sent (O4).
void StoreWriter::note_stored(OutboxEntry& entry, const Unsent& sent) {
  if (entry.retry_state.failures > 0) server_.stores.recovered_writes.fetch_add(1);
  entry.retry_state = {};
  entry.lacks_defaults |= sent.result.has_defaults;
  entry.settle_tickets(sent.number, {});
  if (entry.number == sent.number) {
    entry.answer = Answer::kStored;
    entry.refusal.clear();
    return;
  }
  if (context_.store.source.follows) context_.store.note_outdated(sent.step.key);  // F6
  entry.since_ms = planned_ms_;
  entry.order = entry.since_number = entry.number;
  if (entry.first_write != 0) entry.first_write = std::max(entry.first_write, sent.next_number);
  if (entry.change == nullptr || !entry.change->has_parts_up_to(sent.number)) return;
  RowChange rest = *entry.change;
  rest.forget_parts_up_to(sent.number);
  entry.change = std::make_shared<const RowChange>(std::move(rest));
}

// A refused write may need an earlier change that was deferred, unless that waits for this write.
bool StoreWriter::have_others_tried(const OutboxEntry& entry, const Unsent& sent,
                                    const Batch& batch) {
  if (batch.others_have_tried < sent.number) return false;
  if (sent.delete_number != 0) return batch.deferred >= sent.delete_number;
  return batch.deferred >= entry.first_write && batch.unrelated_deferred >= sent.number;
}

void StoreWriter::note_failure(OutboxEntry& entry, const Unsent& sent, Batch& batch) {
  const StoreFailure& failure = *sent.result.failed;
  const bool is_first = entry.retry_state.failures == 0;
  failed_keys_ += is_first && failure.kind != Failure::kRefused && !batch.has_passed;
  batch.attempt.kind = failure.kind;
  batch.attempt.passed_sweep = failed_keys_ <= kFailedKeysMax ? passed_sweep_ : 0;
  batch.attempt.others_have_tried = have_others_tried(entry, sent, batch);
  entry.retry_state.slow_ms = batch.cut_off_ms;
  const RetryDecision decision = decide_retry(entry.retry_state, batch.attempt);
  // Its slot may have left meanwhile. Then it gets no retry (O9).
  if (!entry.is_outdated()) entry.retry_state = decision.retry_state;
  sweep_.note_retry(entry.retry_state.retry_ms);
  batch.is_key_specific &= decision.is_key_specific;
  if (!decision.is_key_specific && !context_.stops.load()) {
    // A write-through that the store fails gets its error soon, so it needs no outage to end it.
    const bool counts = is_first && !(entry.is_through && failure.kind == Failure::kFailed);
    context_.health.note_failure(
        StoreHealth::kWrites,
        counts ? StoreHealth::Operation::kRequest : StoreHealth::Operation::kSameKey,
        failure.cause);
  }
  if (!decision.gives_up) return context_.health.note_error(failure.cause);
  ASSERT(!failure.ends_session());  // O11
  if (!entry.set_aside.empty()) return;
  context_.health.note_refusal(sent.step.key, failure.cause);
  if (!entry.give_up(sent.number, failure.cause)) {
    entry.retry_state = {.failures = 1,
                         .first_ms = batch.attempt.now_ms,
                         .first_sweep = sweep_.number(),
                         .recovered_writes = UINT64_MAX};
    return;
  }
  entry.answer = Answer::kRefused;
  entry.refusal = failure.cause;
}

// This is a write, so it waits for the end of a pause. A later sweep finds the entry again. A
// predecessor's write-through goes only here, after the fence: until then its batch may still land.
void StoreWriter::settle_entry(Shard& shard, const Key& key, Effects* effects) {
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  const bool has_no_value = entry.change == nullptr;
  if (entry.answer == Answer::kNone && !has_no_value) return;
  if (server_.pauses_writes(shard.keyspace.clock_ms()))
    return sweep_.note_retry(monotonic_clock_ms() + kWriterSleepMs);
  if (entry.answer == Answer::kRefused && !entry.is_through) {
    // A store's own words must not pass for one of the reasons of O9.
    const bool is_reason = std::ranges::count(outdated::kAll, entry.refusal) > 0;
    return set_outbox_entry_aside(server_, key, entry.refusal + (is_reason ? "." : ""), effects);
  }
  const bool may_hide_commit = context_.store.source.follows;  // F6
  if (entry.answer != Answer::kStored || entry.lacks_defaults || may_hide_commit)
    context_.forget(shard, key, effects);
  remove_outbox_entry(server_, key, effects);
}

// The keys that were not judged are sent again, in smaller batches.
void StoreWriter::plan_next(Batch& batch, const MaybeStoreFailure& failed) {
  const int64_t now_ms = monotonic_clock_ms();
  std::vector<Sweep::Step> again;
  for (Unsent& each : batch.unsent) {
    if (each.is_judged && each.result.failed) deletes_.note_missed(each.step);
    if (!each.is_judged) again.push_back(std::move(each.step));
  }
  const bool has_failed_whole = again.size() == batch.unsent.size();
  sweep_.put_back(std::move(again));
  if (sweep_.has_only_retries() && retries_since_ms_ == 0) retries_since_ms_ = now_ms;
  if (retries_since_ms_ != 0 && now_ms - retries_since_ms_ > kRetriesTurnMs) sweep_.abandon();
  if (!failed) return;
  const bool is_of_store = failed->ends_session() || failed->kind == Failure::kSlowDown;
  if (has_failed_whole && is_of_store && failed->kind != Failure::kFenced && !context_.stops.load())
    context_.health.note_failure(StoreHealth::kWrites, StoreHealth::Operation::kSameKey,
                                 failed->cause);
  if (failed->ends_session())
    return session_.end(*failed, batch.is_key_specific && !has_failed_whole);
  if (failed->kind == Failure::kSlowDown) {
    const int64_t own_ms = std::min<int64_t>(back_off_ms(++failed_batches_), 1000);
    paused_until_ms_ = now_ms + (failed->wait_ms > 0 ? failed->wait_ms : own_ms);
  } else if (!batch.is_key_specific && ++failed_batches_ >= kFailedBatchesMax) {
    paused_until_ms_ = now_ms + kWriterSleepMs;
    if (failed_batches_ % kFailedBatchesMax != 0) return;
    sweep_.abandon();
    swept_ms_ = 0;
  }
}

}  // namespace cobnut::store
