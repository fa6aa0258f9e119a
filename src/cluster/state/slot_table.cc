#include "cluster/state/slot_table.h"

#include "base/assert.h"

namespace cobnut::cluster {

void SlotTable::assign(uint16_t slot, Node* node) {
  ASSERT(node == nullptr || node->is_master());
  if (Node* before = owners_[slot]) {
    assigned_--;
    if (--before->slot_count == 0) owning_nodes_--;
    claims_.erase(before);
  }
  if (node != nullptr) {
    assigned_++;
    if (node->slot_count++ == 0) owning_nodes_++;
    claims_.erase(node);
  }
  owners_[slot] = node;
  released_[slot] = false;
  version_++;
}

std::vector<uint16_t> SlotTable::slots_of(const Node& node) const {
  std::vector<uint16_t> slots;
  for (uint32_t slot = 0; slots.size() < node.slot_count; slot++)
    if (owners_[slot] == &node) slots.push_back(slot);
  return slots;
}

void SlotTable::hand_over(const Node& from, Node* to) {
  for (const uint16_t slot : slots_of(from)) assign(slot, to);
  redirect_open_slots(from, to);
  claims_.erase(&from);
}

void SlotTable::release(uint16_t slot) {
  if (released_[slot]) return;
  released_[slot] = true;
  claims_.erase(owners_[slot]);
}

Bytes SlotTable::claim_of(const Node& node) {
  std::string& map = claims_[&node];
  if (!map.empty()) return map;
  map.resize(kSlotMapBytes);
  for (const uint16_t slot : slots_of(node))
    if (!released_[slot]) add_slot(map, slot);
  return map;
}

bool SlotTable::agrees(const Node& node, Bytes map) {
  // Large owners are few, so their maps can be kept. The slots of the others are quickly counted.
  constexpr size_t kLargeOwnerSlots = kSlots / 64;
  if (node.slot_count >= kLargeOwnerSlots) return claim_of(node) == map;
  size_t claimed = 0, owned = 0;
  for_each_slot(map, [&](uint16_t slot) {
    claimed++;
    if (owners_[slot] == &node && !released_[slot]) owned++;
  });
  return claimed == owned && owned == node.slot_count;
}

void SlotTable::set_open(uint16_t slot, Open open) {
  open_slots_[slot] = open;
  version_++;
}

void SlotTable::set_all_stable() {
  open_slots_.clear();
  version_++;
}

void SlotTable::redirect_open_slots(const Node& from, Node* to) {
  for (auto& [slot, open] : open_slots_) {
    if (open.other != &from) continue;
    open.other = to;
    version_++;
  }
  std::erase_if(open_slots_, [](const auto& open) { return open.second.other == nullptr; });
}

}  // namespace cobnut::cluster
