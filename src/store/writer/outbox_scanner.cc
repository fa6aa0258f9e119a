#include "store/writer/outbox_scanner.h"

#include <algorithm>
#include <bitset>
#include <utility>

#include "server_state/stores.h"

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

// Waits for running requests to finish, by briefly locking each busy shard that has pending writes.
// The scan then sees either all writes of a request, such as EXEC, or none.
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
    // This ends the loop if with_shard() gives up because the writer is stopping.
    has_more = false;
    with_shard(server_, index, read_slice, &writer_.stops);
  }
}

// Appends to `items` some of the shard's pending writes with a sequence number above `after`, and
// advances `after`. Returns true if the shard has more writes to read.
//
// `last_number` was the highest sequence number when the scan began. A later write is left for the
// next scan, or it could overtake an earlier write in a shard that this scan has already read. But
// a request is queued as a whole. So if its first write belongs to this scan, all its writes do.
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
    // An in-doubt write may already be in the database. note_doubt() remembers that by sequence
    // number. A merge with a later change can raise a write's number, so the number is noted again.
    if (item.is_in_doubt) writer_.maps[item.map]->session.attempts.note_doubt(item.order);
    newest_number_ = std::max(newest_number_, item.order);
    writer_.queue.add(std::move(item));
  }
  // Re-read the database's schema before a delete is sent, in case an ON DELETE CASCADE was added.
  for (MapWriter* map : writer_.maps) {
    if (deleting[map->number] && server_.stores.outbox_keys() > 1) map->session.look_at_catalog();
  }
}

void OutboxScanner::forget_dropped_steps(uint64_t role_epoch) {
  for (bool has_removed = true; std::exchange(has_removed, false);) {
    std::vector<SentStep> heads;
    for (Item& item : writer_.queue.first_steps()) heads.push_back({std::move(item)});
    const auto remove_if_dropped = [&](SentStep& head, Shard& shard, Effects*) {
      if (head.find_in(shard) != nullptr) return;
      writer_.queue.remove(head.item.id);
      has_removed = true;
    };
    for_each_step(server_, heads, role_epoch, writer_.stops, remove_if_dropped);
  }
}

}  // namespace cobnut::store
