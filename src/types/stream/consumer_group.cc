#include "types/stream/consumer_group.h"

#include <algorithm>
#include <utility>

namespace cobnut {

ConsumerGroup* ConsumerGroup::create(AccountedCollection& memory, Bytes name) {
  auto* group = make_named<ConsumerGroup>(memory, name);
  group->name_bytes_ = static_cast<uint32_t>(name.size());
  return group;
}

void ConsumerGroup::destroy(AccountedCollection& memory, ConsumerGroup* group) {
  while (group->free_some(memory, SIZE_MAX)) {
  }
  free_named(memory, group);
}

Consumer* ConsumerGroup::create_consumer(AccountedCollection& memory, Bytes name, int64_t seen_ms) {
  auto* consumer = make_named<Consumer>(memory, name);
  consumer->name_bytes_ = static_cast<uint32_t>(name.size());
  consumer->seen_ms = std::max<int64_t>(seen_ms, 0);
  ASSERT(consumers_.insert(memory, consumer));
  return consumer;
}

void ConsumerGroup::free_consumer(AccountedCollection& memory, Consumer* consumer) {
  while (consumer->pending_.free_some(memory) > 0) {
  }
  free_named(memory, consumer);
}

size_t ConsumerGroup::remove_consumer(AccountedCollection& memory, Consumer* consumer) {
  const size_t pending = consumer->pending_.size();
  for (auto at = consumer->pending_.first(); at; at.next()) {
    const PendingTable::Cursor row = pending_.find(at.id());
    ASSERT(row);
    unrank(memory, *row);
    pending_.erase(memory, row);
  }
  ASSERT(consumers_.erase(memory, consumer->name()));
  free_consumer(memory, consumer);
  return pending;
}

std::optional<PendingEntry> ConsumerGroup::find_pending(StreamId id) const {
  const PendingTable::Cursor at = pending_.find(id);
  if (!at) return std::nullopt;
  return *at;
}

void ConsumerGroup::assign(AccountedCollection& memory, StreamId id, Consumer* consumer,
                           int64_t delivered_ms, uint64_t deliveries) {
  put(memory, {.id = id,
               .consumer = consumer,
               .delivered_ms = std::max<int64_t>(delivered_ms, 0),
               .deliveries = deliveries});
}

void ConsumerGroup::release(AccountedCollection& memory, StreamId id, uint64_t deliveries) {
  const int64_t place = released_.empty() ? 0 : released_.last()->delivered_ms + 1;
  put(memory, {.id = id, .delivered_ms = place, .deliveries = deliveries});
}

void ConsumerGroup::put(AccountedCollection& memory, const PendingEntry& entry) {
  Consumer* before = nullptr;
  if (const PendingTable::Cursor at = pending_.find(entry.id)) {
    const PendingEntry old = *at;
    before = old.consumer;
    unrank(memory, old);
    pending_.replace(memory, at, entry);
  } else {
    pending_.insert(memory, entry);
  }
  rank(memory, entry);
  if (before == entry.consumer) return;
  if (before != nullptr) ASSERT(before->pending_.erase(memory, entry.id));
  if (!entry.is_released()) entry.consumer->pending_.insert(memory, {.id = entry.id});
}

bool ConsumerGroup::acknowledge(AccountedCollection& memory, StreamId id) {
  const PendingTable::Cursor at = pending_.find(id);
  if (!at) return false;
  const PendingEntry entry = *at;
  if (!entry.is_released()) ASSERT(entry.consumer->pending_.erase(memory, id));
  unrank(memory, entry);
  pending_.erase(memory, at);
  return true;
}

void ConsumerGroup::rank(AccountedCollection& memory, const PendingEntry& entry) {
  if (!entry.is_released() && !has_age_index_) return;
  (entry.is_released() ? released_ : by_age_).insert(memory, {entry.delivered_ms, entry.id});
}

void ConsumerGroup::unrank(AccountedCollection& memory, const PendingEntry& entry) {
  if (!entry.is_released() && !has_age_index_) return;
  const PendingRank place{entry.delivered_ms, entry.id};
  ASSERT((entry.is_released() ? released_ : by_age_).erase(memory, place));
}

bool ConsumerGroup::index_by_age(AccountedCollection& memory) {
  if (std::exchange(has_age_index_, true)) return false;
  for (auto at = pending_.first(); at; at.next()) {
    if (const PendingEntry entry = *at; !entry.is_released()) rank(memory, entry);
  }
  return true;
}

ConsumerGroup* ConsumerGroup::copy(AccountedCollection& to) const {
  ConsumerGroup* copied = create(to, name());
  copied->last_id = last_id;
  copied->entries_read = entries_read;
  for (auto at = consumers_.first(); at; at.next()) {
    const Consumer& consumer = **at;
    Consumer* twin = copied->create_consumer(to, consumer.name(), consumer.seen_ms);
    twin->active_ms = consumer.active_ms;
    for (auto id = consumer.pending_.first(); id; id.next()) twin->pending_.insert(to, *id);
  }
  for (auto at = pending_.first(); at; at.next()) {
    PendingEntry entry = *at;
    if (!entry.is_released()) entry.consumer = copied->find_consumer(entry.consumer->name());
    copied->pending_.insert(to, entry);
    copied->rank(to, entry);
  }
  return copied;
}

bool ConsumerGroup::free_some(AccountedCollection& memory, size_t records) {
  size_t freed = 0;
  while (freed < records) {
    if (const size_t some = released_.free_last_leaf(memory) + by_age_.free_last_leaf(memory)) {
      freed += some;
      continue;
    }
    if (const size_t some = pending_.free_some(memory)) {
      freed += some;
      continue;
    }
    const auto last = consumers_.last();
    if (!last) return false;
    Consumer* consumer = *last;
    if (const size_t some = consumer->pending_.free_some(memory)) {
      freed += some;
      continue;
    }
    ASSERT(consumers_.erase(memory, consumer->name()));
    free_consumer(memory, consumer);
    freed++;
  }
  return !pending_.empty() || !consumers_.empty();
}

}  // namespace cobnut
