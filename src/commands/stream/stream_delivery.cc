#include "commands/stream/stream_delivery.h"

namespace cobnut {
namespace {

// The released entries, which count as idle since 1970, and then the longest idle ones. A deleted
// entry stays pending, but is passed over.
std::vector<StreamId> idle_entries(const StreamValue& stream, const ConsumerGroup& group,
                                   int64_t idle_ms, int64_t now_ms, size_t limit) {
  std::vector<StreamId> ids;
  const auto collect = [&](const ConsumerGroup::Ranks& ranks, int64_t latest_ms) {
    for (auto at = ranks.first(); at && at->delivered_ms <= latest_ms && ids.size() < limit;
         at.next()) {
      if (at->id >= stream.first_id() && stream.contains(at->id)) ids.push_back(at->id);
    }
  };
  if (idle_ms <= now_ms) collect(group.released(), INT64_MAX);
  collect(group.by_age(), idle_ms == 0 ? INT64_MAX : now_ms - idle_ms);
  return ids;
}

}  // namespace

bool has_idle_entry(const StreamValue& stream, const ConsumerGroup& group, int64_t idle_ms,
                    int64_t now_ms) {
  return !idle_entries(stream, group, idle_ms, now_ms, 1).empty();
}

void StreamDelivery::assign(StreamId id, uint64_t deliveries) {
  group_.assign(stream_, id, consumer_, cx_.keys.now_ms(), deliveries);
  if (!is_history_) consumer_->active_ms = cx_.keys.now_ms();
  assigned_.push_back(id);
}

void StreamDelivery::take_history(StreamId after) {
  is_history_ = true;
  for (auto at = consumer_->pending().lower_bound(after.next()); at && has_room(); at.next()) {
    items_.push_back({at.id()});
    budget_.spend(stream_, at.id());
    if (stream_.contains(at.id())) assign(at.id(), group_.find_pending(at.id())->next_deliveries());
  }
}

void StreamDelivery::take_idle(int64_t idle_ms) {
  const int64_t now_ms = cx_.keys.now_ms();
  claims_ = true;
  const size_t limit = std::min(limit_, budget_.entries_left_max());
  for (const StreamId id : idle_entries(stream_, group_, idle_ms, now_ms, limit)) {
    if (!has_room()) break;
    budget_.spend(stream_, id);
    const PendingEntry entry = *group_.find_pending(id);
    items_.push_back({id, std::max<int64_t>(now_ms - entry.idle_since_ms(), 0), entry.deliveries});
    assign(id, entry.next_deliveries());
  }
}

void StreamDelivery::take_new(bool acknowledges) {
  if (!stream_.has_entry_after(group_.last_id)) return;
  StreamValue::Reader reader(stream_, group_.last_id.next(), kStreamIdMax);
  for (StreamEntry entry; has_room() && reader.next(&entry);) {
    items_.push_back({entry.id});
    budget_.spend(entry);
    stream_.advance(group_, entry.id);
    has_read_on_ = true;
    if (!acknowledges) assign(entry.id, 1);
  }
}

// Without any record, the request itself would be recorded, and replicas may lack its options.
void StreamDelivery::commit(const Key& key) const {
  stream_changed(cx_, key, Event::kNone);
  record_pending(cx_, key, group_, assigned_);
  if (has_read_on_) {
    record_read_position(cx_, key, group_);
  } else if (assigned_.empty()) {
    record_consumer(cx_, key, group_, consumer_->name());
  }
}

void StreamDelivery::reply() const {
  cx_.reply.array(items_.size());
  StreamIdText ids;
  for (const Item& item : items_) {
    StreamEntry entry;
    StreamValue::Reader reader(stream_, item.id, item.id);
    if (!reader.next(&entry)) {  // deleted meanwhile
      cx_.reply.array(2);
      reply_stream_id(cx_, item.id);
      cx_.reply.null_array();
    } else if (!claims_) {
      reply_stream_entry(cx_, entry, ids);
    } else {
      reply_stream_entry(cx_, entry, ids, 2);
      cx_.reply.integer(item.idle_ms);
      cx_.reply.integer(static_cast<int64_t>(item.deliveries));
    }
  }
}

}  // namespace cobnut
