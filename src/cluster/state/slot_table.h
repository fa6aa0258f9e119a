// Who owns each slot, and which slots move to or from this node. slot_owners.h has the rules by
// which they change hands. The bus thread owns it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/state/node.h"

namespace cobnut::cluster {

class SlotTable {
 public:
  struct Open {
    Node* other;
    bool is_importing;  // false: it is migrating
  };

  Node* owner(uint16_t slot) const { return owners_[slot]; }
  void assign(uint16_t slot, Node* node);  // nullptr: to nobody
  std::vector<uint16_t> slots_of(const Node& node) const;
  // Gives away all slots of a node, and its part in open slots. nullptr: to nobody.
  void hand_over(const Node& from, Node* to);

  // An owner that has stopped claiming a slot keeps it here until any other node claims it. So the
  // cluster does not go down while the news of a migration spreads.
  void release(uint16_t slot);
  bool is_released(uint16_t slot) const { return released_[slot]; }
  const SlotSet& released() const { return released_; }
  // The slot map of what a node owns and has not released. It is valid until the next change.
  Bytes claim_of(const Node& node);
  // Whether `map` is that map, quickly enough for each heartbeat. It may err towards no.
  bool agrees(const Node& node, Bytes map);

  const std::map<uint16_t, Open>& open_slots() const { return open_slots_; }
  bool is_importing(uint16_t slot) const {
    return open_slots_.contains(slot) && open_slots_.at(slot).is_importing;
  }
  bool is_migrating(uint16_t slot) const {
    return open_slots_.contains(slot) && !is_importing(slot);
  }
  void set_open(uint16_t slot, Open open);
  void set_stable(uint16_t slot) { version_ += open_slots_.erase(slot); }
  void set_all_stable();
  void redirect_open_slots(const Node& from, Node* to);  // nullptr: they end

  size_t assigned() const { return assigned_; }
  size_t owners() const { return owning_nodes_; }  // the number of nodes that have slots
  uint64_t version() const { return version_; }    // rises with each change

 private:
  std::vector<Node*> owners_ = std::vector<Node*>(kSlots);
  SlotSet released_;
  std::map<uint16_t, Open> open_slots_;
  std::map<const Node*, std::string> claims_;  // a cache; a change drops its owners' entries
  size_t assigned_ = 0, owning_nodes_ = 0;
  uint64_t version_ = 0;
};

}  // namespace cobnut::cluster
