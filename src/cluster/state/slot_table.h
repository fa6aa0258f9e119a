// Records who owns each slot, and which slots move to or from this node. slot_owners.h has the
// rules by which slots change hands. Owner: the bus thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/state/node.h"

namespace cobnut::cluster {

class SlotTable {
 public:
  // Describes an open slot, which CLUSTER SETSLOT has marked as importing or migrating.
  struct Open {
    Node* other;
    bool is_importing;  // If it is false, the slot is migrating to `other`.
  };

  Node* owner(uint16_t slot) const { return owners_[slot]; }
  // Gives the slot to `node`. With nullptr, the slot has no owner afterwards.
  void assign(uint16_t slot, Node* node);
  std::vector<uint16_t> slots_of(const Node& node) const;
  // Gives all slots of `from`, and its part in open slots, to `to`. With nullptr, the slots have no
  // owner afterwards.
  void hand_over(const Node& from, Node* to);

  // An owner that has stopped claiming a slot keeps it here until any other node claims it. So the
  // cluster does not go down while the news of a migration spreads.
  void release(uint16_t slot);
  bool is_released(uint16_t slot) const { return released_[slot]; }
  const SlotSet& released() const { return released_; }
  // Returns the bitmap of the slots that a node owns and has not released. It is valid until the
  // next change.
  Bytes claim_of(const Node& node);
  // Returns true if `map` equals claim_of(node). It is fast enough for each heartbeat, and may
  // wrongly return false.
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
  // Makes `to` the other side of the slots that are open towards `from`. With nullptr, those slots
  // become stable.
  void redirect_open_slots(const Node& from, Node* to);

  size_t assigned() const { return assigned_; }
  // Returns the number of nodes that have slots.
  size_t owners() const { return owning_nodes_; }
  // Returns a number that rises with each change.
  uint64_t version() const { return version_; }

 private:
  std::vector<Node*> owners_ = std::vector<Node*>(kSlots);
  SlotSet released_;
  std::map<uint16_t, Open> open_slots_;
  // Caches the results of claim_of(). A change of a slot drops the entries of its owners.
  std::map<const Node*, std::string> claims_;
  size_t assigned_ = 0, owning_nodes_ = 0;
  uint64_t version_ = 0;
};

}  // namespace cobnut::cluster
