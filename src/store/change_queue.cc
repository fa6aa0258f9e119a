#include "store/change_queue.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace cobnut::store {
namespace {

constexpr size_t kBatchBytes = 1 << 20;
constexpr int64_t kOthersPollMs = 20;  // the poll interval while a write waits for other writes

}  // namespace

// ---- the pending writes

ChangeQueue::Item ChangeQueue::item_of(const Outbox::Placed& placed, uint32_t shard, bool is_sql) {
  const auto& [key, entry] = *placed.named;
  const OutboxStep& step = *placed.step;
  return {.id = step.id,
          .order = step.order,
          .kind = step.kind,
          .is_held = step.is_held,
          .is_in_doubt = step.is_in_doubt,
          .since_ms = step.since_ms,
          .deleted_ms = step.deleted_ms,
          .after = step.after,
          .transaction = step.transaction,
          .refusal = step.refusal,
          .unit = entry.is_through && is_sql ? unit_of_request(step.request) : step.id,
          .previous = placed.step == entry.steps.begin() ? 0 : std::prev(placed.step)->id,
          .shard = shard,
          .map = entry.map,
          .bytes = key.size() + step.change->row.bytes(),
          .is_through = entry.is_through,
          .is_aside = !entry.set_aside.empty()};
}

int64_t ChangeQueue::place_of(const Item& item) {
  const auto order = static_cast<int64_t>(item.order);
  return item.kind == OutboxStep::Kind::kUnordered ? INT64_MIN + order : order;
}

void ChangeQueue::add(Item item) {
  if (const Item* const known = find(item.id)) {
    if (known->order == item.order) return;
    remove(item.id);
  }
  Item& added = items_.emplace(item.id, std::move(item)).first->second;
  if (added.is_held || added.is_aside) held_.insert(added.id);
  if (added.is_aside) return;
  if (!added.is_through) {
    lanes_[added.lane()].emplace(place_of(added), &added);
    return;
  }
  std::vector<Item*>& request = requests_[added.unit];
  request.insert(std::ranges::upper_bound(request, added.order, {}, &Item::order), &added);
  if (added.refusal != nullptr) doom(added.unit, {StoreFailure::Kind::kRefused, *added.refusal});
}

void ChangeQueue::unlink(const Item& item) {
  if (!item.is_through) {
    lanes_[item.lane()].erase(place_of(item));
    return;
  }
  const auto request = requests_.find(item.unit);
  if (request == requests_.end()) return;
  const bool was_linked = std::erase(request->second, &item) > 0;
  if (was_linked && request->second.empty()) requests_.erase(request);
}

void ChangeQueue::remove(uint64_t id) {
  const Item* const item = find(id);
  if (item == nullptr) return;
  unlink(*item);
  if (!requests_.contains(item->unit)) troubles_.erase(item->unit);
  held_.erase(id);
  items_.erase(id);
}

void ChangeQueue::remove_map(MapNumber map) {
  std::vector<uint64_t> ids;
  for (const auto& [id, item] : items_) {
    if (item.map == map) ids.push_back(id);
  }
  for (const uint64_t id : ids) remove(id);
}

void ChangeQueue::set_aside(uint64_t id) {
  Item* const item = find(id);
  if (item == nullptr) return;
  unlink(*item);
  troubles_.erase(item->unit);
  item->is_aside = true;
  held_.insert(id);
}

void ChangeQueue::park(const Item& item) {
  troubles_[item.unit].is_parked = true;
  if (item.is_through) return;
  unlink(item);
  find(item.id)->is_held = true;
  held_.insert(item.id);
}

void ChangeQueue::doom(uint64_t unit, const StoreFailure& refusal) {
  troubles_[unit] = {.is_parked = true, .refusal = refusal, .is_doomed = true};
}

std::optional<ChangeQueue::Trouble> ChangeQueue::retries_of(uint64_t unit) const {
  const Trouble* const trouble = find_trouble(unit);
  return trouble != nullptr && !trouble->is_parked ? std::optional(*trouble) : std::nullopt;
}

ChangeQueue::Item* ChangeQueue::find(uint64_t id) {
  const auto found = items_.find(id);
  return found == items_.end() ? nullptr : &found->second;
}

const ChangeQueue::Trouble* ChangeQueue::find_trouble(uint64_t unit) const {
  const auto found = troubles_.find(unit);
  return found == troubles_.end() ? nullptr : &found->second;
}

std::vector<ChangeQueue::Item*> ChangeQueue::items_of(uint64_t unit) {
  if (const auto request = requests_.find(unit); request != requests_.end()) return request->second;
  Item* const item = find(unit);
  return item != nullptr && !item->is_aside ? std::vector{item} : std::vector<Item*>();
}

// ---- write-delay

// Makes writes up to sequence number `order` due now, despite write-delay, in each map that the
// queue lanes_[lane] must wait for. Returns true if that has shortened any delay.
bool ChangeQueue::hurry_for(size_t lane, uint64_t order) {
  bool has_hurried = false;
  for (size_t other = 0; other < kLanes; other++) {
    uint64_t& due = maps[other / kLanesOfMap].due;
    if (!relations.awaited[lane][other] || lanes_[other].empty() || due >= order) continue;
    due = order;
    has_hurried = true;
  }
  return has_hurried;
}

// Ends the write-delay of each write that a due write must wait for. For example, when the insert
// of an order is due, the earlier insert of its customer becomes due too.
void ChangeQueue::hurry() {
  for (const auto& [unit, items] : requests_) {
    for (const Item* item : items) hurry_for(item->lane(), item->order);
  }
  bool has_hurried = true;
  while (has_hurried) {
    has_hurried = false;
    for (size_t lane = 0; lane < kLanes; lane++) {
      const auto after =
          lanes_[lane].upper_bound(static_cast<int64_t>(maps[lane / kLanesOfMap].due));
      if (after == lanes_[lane].begin()) continue;
      const Item& last_due = *std::prev(after)->second;
      if (hurry_for(lane, last_due.order)) has_hurried = true;
    }
  }
}

// Returns true if `item` is a delete whose write-delay has not ended. If a client sets the key
// again within that delay, the row is replaced instead of deleted.
bool ChangeQueue::is_young_delete(const Item& item, int64_t now_ms) {
  const int64_t due_ms = item.deleted_ms + maps[item.map].delete_delay_ms;
  const bool deletes = item.kind == OutboxStep::Kind::kDelete || item.has_become_delete;
  if (!deletes || now_ms >= due_ms) return false;
  next_ms_ = std::min(next_ms_, due_ms);
  return true;
}

// ---- writes that have not failed

bool ChangeQueue::waits_for(const Item& later, const Item& earlier) const {
  return later.previous == earlier.id ||
         (!earlier.is_through && relations.awaited[later.lane()][earlier.lane()]);
}

// Returns true if neither this write nor a later one of the same map and kind can be sent now.
bool ChangeQueue::holds_up_lane(const Item& item, const Walk& walk, int64_t now_ms) {
  const MapState& map = maps[item.map];
  return !map.is_open || (relations.awaited[item.lane()] & walk.passed).any() ||
         (!item.is_through && place_of(item) > static_cast<int64_t>(map.due)) ||
         (!item.has_become_delete && is_young_delete(item, now_ms)) ||
         waits_for_other_writer(item, now_ms);
}

bool ChangeQueue::waits_for_other_writer(const Item& item, int64_t now_ms) {
  constexpr int64_t kOtherWriterPollMs = 5;
  OtherWritersLimits& limits = maps[item.map].others;
  const bool deletes = item.kind == OutboxStep::Kind::kDelete || item.has_become_delete;
  if (item.order < limits.steps && (!deletes || item.order < limits.deletes)) return false;
  limits.has_waited = true;
  next_ms_ = std::min(next_ms_, now_ms + kOtherWriterPollMs);
  return true;
}

// Returns true if the write waits for the write-delay of its DEL, for the previous write of its
// client's pipeline, or for an earlier write of its key.
//
// A write is "in doubt" if a failed attempt may have stored it. If the key's previous write is in
// doubt and `item` is not, they never share a batch. Otherwise each failed retry would put one more
// write of a hot key in doubt. Writes in doubt cannot be merged, so they would pile up.
bool ChangeQueue::waits_in_walk(const Item& item, const Walk& walk, int64_t now_ms) {
  if (is_young_delete(item, now_ms)) return true;
  if (item.after != nullptr && item.after->is_awaited(now_ms) &&
      !walk.taken.contains(item.after->number)) {
    next_ms_ = std::min(next_ms_, now_ms + kOthersPollMs);
    return true;
  }
  const Item* const previous = find(item.previous);
  if (previous == nullptr || (previous->unit == item.unit && item.is_through)) return false;
  return !walk.taken.contains(previous->id) || !maps[item.map].is_sql ||
         (previous->is_in_doubt && !item.is_in_doubt);
}

// Returns true if `item` must begin a new batch. A batch may be sent again if its reply is lost,
// and then its deletes run twice. So a batch must not have both a write and a delete that can
// remove the written row, directly or by a cascade (O20).
bool ChangeQueue::needs_new_batch(const Item& item, const Walk& walk) {
  if (item.kind == OutboxStep::Kind::kDelete)
    return (relations.reached[item.map] & walk.written).any();
  const Item* const previous = find(item.previous);
  return previous != nullptr && previous->kind == OutboxStep::Kind::kDelete;
}

// A batch may exceed `size` so that it holds all writes of a client request, because a deferred SQL
// constraint may pass only if they commit together.
std::vector<ChangeQueue::Item> ChangeQueue::take_new(const BatchSize& size, int64_t now_ms) {
  constexpr size_t kLeftBehindMax = 64;
  hurry();
  Walk walk;
  // held_ lists failed writes that others may overtake. A cascading delete must not destroy their
  // rows (O15). The store can check that only if their map is ready to send (is_open). If it is
  // not, mark the map's queue as skipped (walk.passed), which makes such deletes wait.
  for (const uint64_t id : held_) {
    const Item& held = items_.at(id);
    if (!maps[held.map].is_open) walk.passed.set(lane_of(held.map, OutboxStep::Kind::kPlain));
  }
  // Sorts the client requests by their last write-through, since a request is sent as a whole.
  Lane requests;
  for (const auto& [unit, items] : requests_)
    requests.emplace(place_of(*items.back()), items.back());
  std::vector<std::pair<Lane::iterator, Lane::iterator>> cursors;
  for (Lane& lane : lanes_) {
    if (!lane.empty()) cursors.emplace_back(lane.begin(), lane.end());
  }
  if (!requests.empty()) cursors.emplace_back(requests.begin(), requests.end());

  std::vector<Item> batch;
  size_t bytes = 0, left_behind = 0;
  while (!cursors.empty() && bytes < kBatchBytes && left_behind < kLeftBehindMax) {
    const auto next =
        std::ranges::min_element(cursors, {}, [](auto& at) { return at.first->first; });
    Item* const last = next->first->second;
    const Unit unit = last->is_through ? Unit(requests_.at(last->unit)) : Unit(&last, 1);
    const auto any_step = [&](auto waits) {
      return std::ranges::any_of(unit,
                                 [&](Item* item) { return (this->*waits)(*item, walk, now_ms); });
    };
    const bool ends_lane = any_step(&ChangeQueue::holds_up_lane);
    ++next->first;
    if (next->first == next->second || (ends_lane && !last->is_through)) cursors.erase(next);
    if (ends_lane || troubles_.contains(last->unit) || any_step(&ChangeQueue::waits_in_walk)) {
      if (!last->is_through) walk.passed.set(last->lane());
      continue;
    }
    const auto begins_batch = [&](const Item* item) { return needs_new_batch(*item, walk); };
    if (!batch.empty() && std::ranges::any_of(unit, begins_batch)) break;
    if (!batch.empty() && (left_behind > 0 || batch.size() + unit.size() > size.keys())) {
      if (walk.transactions.empty() || batch.size() >= 2 * BatchSize::kKeysMax) break;
      if (last->is_through || !walk.transactions.contains(last->transaction)) {
        if (!last->is_through) walk.passed.set(last->lane());
        left_behind++;
        continue;
      }
    }
    if (!last->is_through && maps[last->map].is_sql && size.keeps_whole(last->transaction))
      walk.transactions.insert(last->transaction);
    for (const Item* item : unit) {
      batch.push_back(*item);
      walk.taken.insert(item->id);
      if (item->kind != OutboxStep::Kind::kDelete) walk.written.set(item->map);
      bytes += item->bytes;
    }
  }
  return batch;
}

// ---- retries

bool ChangeQueue::has_pending(const Lanes& lanes, int64_t before) const {
  for (size_t lane = 0; lane < kLanes; lane++) {
    if (lanes[lane] && !lanes_[lane].empty() && lanes_[lane].begin()->first < before) return true;
  }
  return false;
}

// Returns true if the retry of the failed writes in `unit` need not wait for any other write.
bool ChangeQueue::is_first(Unit unit, int64_t now_ms) {
  const Trouble& trouble = troubles_.at(unit[0]->unit);
  return std::ranges::none_of(unit, [&](const Item* item) {
    if (trouble.is_doomed) {
      const Item* const previous = find(item->previous);
      return previous != nullptr && previous->unit != item->unit;
    }
    return !maps[item->map].is_open || waits_in_walk(*item, {}, now_ms) ||
           waits_for_other_writer(*item, now_ms) ||
           (!trouble.is_parked && has_pending(relations.awaited[item->lane()], place_of(*item)));
  });
}

// Returns true if it is time to retry or abandon a failed write. Usually that is at retry_ms. But
// the store may have refused the write because a row that it references is not inserted yet. The
// retry then waits until all writes up to the sequence number trouble.horizon have been tried.
bool ChangeQueue::is_due(const Trouble& trouble, const Item& item, const Progress& progress,
                         int64_t now_ms) {
  const RetryState& state = trouble.retry_state;
  if (trouble.is_doomed || trouble.is_under_way) return !trouble.is_under_way;
  if (!trouble.horizon) {
    if (now_ms < state.retry_ms) next_ms_ = std::min(next_ms_, state.retry_ms);
    return now_ms >= state.retry_ms;
  }
  next_ms_ = std::min(next_ms_, now_ms + kOthersPollMs);
  const size_t lane = lane_of(item.map, std::max(item.kind, OutboxStep::Kind::kStructural));
  hurry_for(lane, *trouble.horizon);
  return progress.scanned >= *trouble.horizon &&
         !has_pending(relations.awaited[lane], static_cast<int64_t>(*trouble.horizon) + 1) &&
         (progress.others_tried >= *trouble.horizon || now_ms >= state.retry_ms);
}

// A write that the store has refused is retried once, and again whenever another failed write
// succeeds. That success may have inserted a missing parent row. Rounds of retries alternate
// between oldest first and newest first. So rows that refer to each other in a chain are stored
// within two rounds, whether clients wrote the parents or the children first.
std::vector<ChangeQueue::Item> ChangeQueue::take_retry(const Progress& progress, int64_t now_ms) {
  std::vector<Item*> best, hopeless;
  std::tuple<bool, uint32_t, uint64_t> best_rank;
  // the sequence number of the first refused write that gets another try
  uint64_t first_hopeful = UINT64_MAX;
  auto at = troubles_.begin();
  while (at != troubles_.end()) {
    const auto& [unit, trouble] = *at;
    std::vector<Item*> items = items_of(unit);
    if (items.empty()) {
      at = troubles_.erase(at);
      continue;
    }
    ++at;
    const RetryState& state = trouble.retry_state;
    const bool is_refused = trouble.horizon && !trouble.is_doomed;
    const bool has_hope = state.failures < 2 || state.recovered_writes != progress.recovered_writes;
    if (is_refused && has_hope) first_hopeful = std::min(first_hopeful, items[0]->order);
    if (!is_due(trouble, *items[0], progress, now_ms) || !is_first(items, now_ms)) continue;
    if (is_refused && !has_hope) {
      hopeless.push_back(items[0]);
      continue;
    }
    const uint64_t order = items[0]->order;
    const std::tuple rank(!trouble.is_doomed, state.failures, state.failures % 2 ? ~order : order);
    if (!best.empty() && rank >= best_rank) continue;
    best = std::move(items);
    best_rank = rank;
  }
  for (Item* item : hopeless) {
    Trouble& trouble = troubles_.at(item->unit);
    trouble.is_doomed = *trouble.horizon < first_hopeful;
    if (trouble.is_doomed && best.empty()) best = items_of(item->unit);
  }
  std::vector<Item> batch;
  batch.reserve(best.size());
  for (const Item* item : best) batch.push_back(*item);
  return batch;
}

// ---- queries about the pending writes

ChangeQueue::Firsts ChangeQueue::firsts_of(MapNumber map) const {
  using enum OutboxStep::Kind;
  const auto first = [&](OutboxStep::Kind kind) -> uint64_t {
    const Lane& lane = lanes_[lane_of(map, kind)];
    return lane.empty() ? UINT64_MAX : std::max<int64_t>(lane.begin()->first, 0);
  };
  return {std::min({first(kPlain), first(kStructural), first(kDelete)}), first(kDelete)};
}

std::array<std::string, kMapNumbers> ChangeQueue::hold_ups(int64_t since_ms) const {
  std::array<std::string, kMapNumbers> keys;
  if (troubles_.empty()) return keys;
  std::array<uint64_t, kLanes> last_orders{};
  for (const auto& [id, item] : items_) {
    if (!item.is_aside) last_orders[item.lane()] = std::max(last_orders[item.lane()], item.order);
  }
  for (const auto& [unit, trouble] : troubles_) {
    // Only single writes are found here, because the `unit` of SQL write-throughs is a request's
    // id. Those can be skipped, since they never block the writes of other keys.
    const auto found = items_.find(unit);
    if (found == items_.end() || trouble.is_parked || trouble.since_ms > since_ms) continue;
    const Item& stuck = found->second;
    for (size_t lane = 0; lane < kLanes; lane++) {
      if (!relations.awaited[lane][stuck.lane()] || last_orders[lane] <= stuck.order) continue;
      for (const size_t map : {lane / kLanesOfMap, size_t{stuck.map}}) {
        if (keys[map].empty()) keys[map] = trouble.key;
      }
    }
  }
  return keys;
}

std::vector<ChangeQueue::Item> ChangeQueue::first_steps() const {
  std::vector<Item> items;
  for (const Lane& lane : lanes_) {
    if (!lane.empty()) items.push_back(*lane.begin()->second);
  }
  if (requests_.empty()) return items;
  for (const Item* item : requests_.begin()->second) items.push_back(*item);
  return items;
}

std::array<ChangeQueue::Front, kMapNumbers> ChangeQueue::fronts() const {
  std::array<Front, kMapNumbers> fronts;
  // Returns true if the write has not failed yet.
  const auto note = [&](const Item& item) {
    Front& front = fronts[item.map];
    front.since_ms = std::min(front.since_ms, item.since_ms);
    if (troubles_.contains(item.unit)) return false;
    front.untried = std::min(front.untried, item.order);
    return true;
  };
  for (const Lane& lane : lanes_) {
    for (const auto& [place, item] : lane) {
      const bool is_untried = note(*item);
      if (is_untried) break;
    }
  }
  for (const auto& [unit, items] : requests_) {
    for (const Item* item : items) note(*item);
  }
  for (const auto& [unit, trouble] : troubles_) {
    if (const auto parked = items_.find(unit); trouble.horizon && parked != items_.end())
      note(parked->second);
  }
  return fronts;
}

}  // namespace cobnut::store
