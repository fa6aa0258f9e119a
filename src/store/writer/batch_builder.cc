#include "store/writer/batch_builder.h"

#include <algorithm>
#include <utility>

#include "server_state/stores.h"

namespace cobnut::store {

StepBatch BatchBuilder::build(std::vector<ChangeQueue::Item> items, uint64_t role_epoch) {
  StepBatch batch{.role_epoch = role_epoch,
                  .recovered_writes = server_.stores.recovered_writes.load(),
                  .was_last_pending = server_.stores.unsent_keys() == 1};
  batch.steps.reserve(items.size());
  for (ChangeQueue::Item& item : items) {
    MapWriter* const map = writer_.maps[item.map];
    batch.steps.push_back({std::move(item), map});
  }
  if (const ChangeQueue::Trouble* trouble = queue_.find_trouble(batch.steps[0].item.unit)) {
    if (trouble->is_doomed) {
      writer_.settlement.give_up(batch);
      return StepBatch();
    }
    batch.cut_off_ms = trouble->retry_state.slow_ms;
  }

  for_each_step(server_, batch.steps, role_epoch, writer_.stops,
                [&](SentStep& sent, Shard& shard, Effects*) { take_step(sent, shard, batch); });
  const bool overtakes = overtakes_postponed_step(batch);
  std::erase_if(batch.steps, [](const SentStep& each) { return each.change == nullptr; });
  if (overtakes || !kept_rows_.add_to(batch)) {
    writer_.settlement.release(batch);
    return StepBatch();
  }
  return batch;
}

// Includes the write in the batch, by setting `sent.change`, if the write can be sent now.
void BatchBuilder::take_step(SentStep& sent, Shard& shard, StepBatch& batch) {
  const ChangeQueue::Item& item = sent.item;
  const Outbox::Placed* const placed = sent.find_in(shard);
  if (placed == nullptr || !is_ours_to_send(sent, placed->named->second)) {
    queue_.remove(item.id);
    return;
  }
  const auto& [key, entry] = *placed->named;
  // A non-empty `set_aside` means that the write is dead-lettered. Such a write is sent only if it
  // is still being retried (`is_parked`), and cannot overwrite a newer row in the database (O9).
  const ChangeQueue::Trouble* const trouble = queue_.find_trouble(item.unit);
  const bool is_retried = trouble != nullptr && trouble->is_parked && !entry.is_outdated();
  if (!entry.set_aside.empty() && !is_retried) {
    queue_.set_aside(item.id);
    return;
  }
  if (postpone_step(item, *placed, batch, shard.keyspace.clock_ms())) return;

  OutboxStep& step = *placed->step;
  step.is_under_way = true;
  sent.key = key;
  sent.number = step.number;
  sent.change = step.change;
  const Awaits awaits = shard.keyspace.map_table()[entry.map].awaits;
  batch.needs.raise(shard.log_needs, awaits);
  batch.needs.raise(AwaitedPositions::both(writer_.settled_position), awaits);
}

// Returns false if the key's map now uses a different database, or the key's slot has moved to
// another node. A master sends writes only for slots that it serves (O5).
bool BatchBuilder::is_ours_to_send(const SentStep& sent, const OutboxEntry& entry) const {
  if (server_.maps.store_of(entry.map) != &sent.map->store) return false;
  return !server_.cluster.shows_slots() ||
         server_.cluster.slots.state(slot_of(entry.position)) != SlotState::kElsewhere;
}

// Returns true if the write has to wait for a later batch, and tells the queue for how long.
bool BatchBuilder::postpone_step(const ChangeQueue::Item& item, const Outbox::Placed& placed,
                                 const StepBatch& batch, int64_t now_ms) {
  const OutboxStep& step = *placed.step;
  const bool has_answer = placed.named->second.answer != OutboxEntry::Answer::kNone;
  const bool is_second_slow_write = writer_.slow_write && batch.cut_off_ms > 0;
  if (step.is_under_way || has_answer || is_second_slow_write) {
    queue_.trouble_of(item.unit).retry_state.retry_ms = now_ms + kWriterSleepMs;
    return true;
  }
  // A DEL may have turned the queued write into a delete. The write-delay then restarts at the DEL.
  const bool has_new_delete = step.is_delete() && step.deleted_ms != item.deleted_ms;
  if (has_new_delete && now_ms < step.deleted_ms + queue_.maps[item.map].delete_delay_ms) {
    ChangeQueue::Item& queued = *queue_.find(item.id);
    queued.deleted_ms = step.deleted_ms;
    queued.has_become_delete = true;
    return true;
  }
  return false;
}

// Returns true if a write in the batch depends on an earlier one that was postponed (O15).
bool BatchBuilder::overtakes_postponed_step(const StepBatch& batch) const {
  std::vector<const ChangeQueue::Item*> postponed;
  for (const SentStep& sent : batch.steps) {
    if (sent.change == nullptr) {
      const ChangeQueue::Item* const item = queue_.find(sent.item.id);
      if (item != nullptr && !item->is_aside) postponed.push_back(item);
      continue;
    }
    for (const ChangeQueue::Item* earlier : postponed) {
      if (queue_.waits_for(sent.item, *earlier)) return true;
    }
  }
  return false;
}

}  // namespace cobnut::store
