#include "store/writer/outbox_scanner.h"

#include <algorithm>
#include <bitset>
#include <utility>

namespace cobnut::store {

void OutboxScanner::scan(uint64_t role_epoch) {
  const uint64_t last_number = server_.stores.last_number();
  if (last_number == scanned_number_) return;
  await_running_requests();
  std::vector<Item> items;
  server_.stores.filled_outboxes().each(
      [&](size_t index) { scan_shard(index, last_number, items); });
  if (writer_.stops.load() || server_.replication.role_epoch.load() != role_epoch) return;
  scanned_number_ = last_number;
  newest_number_ = std::max(newest_number_, last_number);
  enqueue(std::move(items));
}

// A request that has made a step holds its shards until it has made all its steps. So the scan sees
// whole requests once each shard with an outbox entry has been free for a moment.
void OutboxScanner::await_running_requests() {
  const auto do_nothing = [] {};
  server_.stores.filled_outboxes().each([&](size_t index) {
    if (!server_.shards[index]->lock.is_unlocked())
      with_shard(server_, index, do_nothing, &writer_.stops);
  });
}

void OutboxScanner::scan_shard(size_t index, uint64_t last_number, std::vector<Item>& items) {
  const Shard& shard = *server_.shards[index];
  uint64_t after = scanned_number_;
  bool has_more = shard.outbox.newest_order() > after;
  const auto read_slice = [&] { has_more = scan_slice(shard, last_number, after, items); };
  while (has_more) {
    has_more = false;  // A writer that is stopping may not get the shard.
    with_shard(server_, index, read_slice, &writer_.stops);
  }
}

// Appends some of the steps whose order is above `after`, and advances `after`. Returns true if the
// shard has more.
//
// A step after `last_number` is left for the next scan, because it could overtake a step in a shard
// that this scan has passed. It is taken only if its request began before `last_number`.
bool OutboxScanner::scan_slice(const Shard& shard, uint64_t last_number, uint64_t& after,
                               std::vector<Item>& items) {
  constexpr size_t kLooksMax = 1000;
  auto at = shard.outbox.steps().upper_bound(after);
  for (size_t looks = 0; at != shard.outbox.steps().end(); ++at, looks++) {
    if (looks == kLooksMax) return true;
    const auto& [named, step] = at->second;
    after = step->order;
    const bool is_of_earlier_request = step->request != 0 && step->request <= last_number;
    if (step->order > last_number && !is_of_earlier_request) continue;
    const MapWriter* const map = writer_.maps[named->second.map];
    if (map == nullptr) continue;
    items.push_back(ChangeQueue::item_of(at->second, shard.lock.id(), map->store.source.is_sql()));
  }
  return false;
}

void OutboxScanner::enqueue(std::vector<Item> items) {
  std::bitset<kMapNumbers> deleting;
  for (Item& item : items) {
    if (item.kind == OutboxStep::Kind::kDelete) deleting.set(item.map);
    // A step keeps its doubt when a change moves it to a later place.
    if (item.is_in_doubt) writer_.maps[item.map]->session.attempts.note_doubt(item.order);
    newest_number_ = std::max(newest_number_, item.order);
    writer_.queue.add(std::move(item));
  }
  // A change of the schema may just have added a cascade, which a new delete has to respect.
  for (MapWriter* map : writer_.maps) {
    if (deleting[map->number] && server_.stores.outbox_keys() > 1) map->session.look_at_catalog();
  }
}

void OutboxScanner::forget_dropped_steps(uint64_t role_epoch) {
  bool has_new_heads = true;
  while (has_new_heads) has_new_heads = forget_dropped_heads(role_epoch);
}

// Returns true if it has removed a step.
bool OutboxScanner::forget_dropped_heads(uint64_t role_epoch) {
  std::vector<SentStep> heads;
  for (Item& item : writer_.queue.first_steps()) heads.push_back({std::move(item)});
  bool has_removed = false;
  const auto remove_if_dropped = [&](SentStep& head, Shard& shard, Effects*) {
    if (head.find_in(shard) != nullptr) return;
    writer_.queue.remove(head.item.id);
    has_removed = true;
  };
  for_each_step(server_, heads, role_epoch, writer_.stops, remove_if_dropped);
  return has_removed;
}

}  // namespace cobnut::store
