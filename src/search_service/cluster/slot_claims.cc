#include "search_service/cluster/slot_claims.h"

#include <algorithm>

#include "executor/mirror/mirror.h"
#include "search_service/search_task.h"
#include "server_state/cluster.h"

namespace cobnut::search_service {
namespace {

// Which kinds of keys an index covers in one slot.
struct SlotContent {
  bool has_rows = false;  // Keys of a mirror are rows.
  bool has_other_keys = false;
};

SlotContent content_of(SearchTask& task, uint32_t slot, const search::Definition& definition) {
  const Server& server = task.server;
  const size_t shard = server.shards.index_of_slot(slot);
  SlotContent content;
  const auto note = [&](Bytes key, const Entry&) {
    if (!definition.covers(key)) return;
    const Store* const store = server.maps.store_of_key(0, key);
    (store != nullptr && store->mirror != nullptr ? content.has_rows : content.has_other_keys) =
        true;
  };
  task.with_lock(server.shards.all().subspan(shard, 1), [&](Effects*) {
    server.shards[shard]->keyspace.reader(0).for_each_in_slot(slot, SIZE_MAX, note);
  });
  return content;
}

void add_range(NodeAnswer& answer, uint32_t first, uint32_t end) {
  answer.slots.push_back({static_cast<uint16_t>(first), static_cast<uint16_t>(end - 1)});
}

void add_targets(const ClusterView& view, NodeAnswer& answer) {
  for (const OpenSlot& open : view.open_slots) {
    const std::string& node = view.nodes[open.node].id;
    if (!open.is_importing && std::ranges::count(answer.targets, node) == 0)
      answer.targets.push_back(node);
  }
}

}  // namespace

SlotClaims::SlotClaims(SearchTask& task, const std::vector<StorePointer>& covered)
    : task_(task), state_(task.server.cluster), key_losses_(state_.key_losses.load()) {
  for (const StorePointer& store : covered) {
    if (store->mirror == nullptr) continue;
    mirrors_.push_back(store);
    readers_.emplace_back(store->mirror->slots);
  }
}

const search::Slots& SlotClaims::claim(const NodeRequest& request,
                                       const search::Definition* definition, NodeAnswer& answer) {
  // The view changes before the slots' states do. If it no longer names the target of a migrating
  // slot, nobody might ask that target. So the slot stays unclaimed, and the coordinator retries.
  const auto view = state_.cluster->view();
  search::Slots open_in_view;
  for (const OpenSlot& open : view->open_slots) open_in_view.set(open.slot);
  const auto state_of = [&](uint32_t slot) {
    const SlotState state = state_.slots.state(slot);
    return state == SlotState::kMigrating && !open_in_view[slot] ? SlotState::kElsewhere : state;
  };
  for (uint32_t first = 0, end = 0; first < kSlots; first = end) {
    const SlotState run = state_of(end++);
    if (is_open_slot(run) && !mirrors_.empty()) {
      const bool is_wanted = is_owned(run) || std::ranges::count(request.hashes, first) == 0;
      claim_open_slot(first, is_wanted, *definition, answer);
      continue;
    }
    while (end < kSlots && state_of(end) == run) end++;
    if (is_owned(run)) add_range(answer, first, end);
    if (is_owned(run) || run == SlotState::kImporting)
      counted_ |= ~search::Slots() >> (kSlots - (end - first)) << first;
  }
  add_targets(*view, answer);
  add_targets(*state_.cluster->view(), answer);  // a slot may have opened during the loop
  return counted_;
}

// The other master cannot answer for ordinary keys that are here. They count without a claim,
// unless rows would then count twice. In that case two claims make the coordinator ask again.
void SlotClaims::claim_open_slot(uint32_t slot, bool is_wanted,
                                 const search::Definition& definition, NodeAnswer& answer) {
  const auto holds = [&](const StorePointer& store) { return store->mirror->holds(slot); };
  if (is_wanted && std::ranges::all_of(mirrors_, holds)) {
    add_range(answer, slot, slot + 1);
    counted_.set(slot);
    return;
  }
  const SlotContent content = content_of(task_, slot, definition);
  if (!content.has_other_keys) return;
  counted_.set(slot);
  if (!content.has_rows) return;
  add_range(answer, slot, slot + 1);
  add_range(answer, slot, slot + 1);
}

bool SlotClaims::has_lost_keys() const {
  return state_.key_losses.load() != key_losses_ ||
         std::ranges::any_of(readers_, [this](const MirrorSlots::Reader& reader) {
           return reader.has_lost_rows_of(counted_);
         });
}

void settle_claims(const std::vector<NodeAnswer>& answers, NodeRequest& query) {
  std::vector<uint32_t> claims(kSlots);
  for (const NodeAnswer& answer : answers) {
    for (const SlotRange& range : answer.slots) {
      for (uint32_t slot = range.first; slot <= range.last && slot < kSlots; slot++) claims[slot]++;
    }
  }
  std::erase_if(query.hashes, [&](uint64_t slot) { return slot < kSlots && claims[slot] != 1; });
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (claims[slot] > 1) query.hashes.push_back(slot);
  }
}

}  // namespace cobnut::search_service
