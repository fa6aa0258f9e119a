// What a group's data say about slots. It is the group record "slots"
// (server_state/group_records.h), so a new or restarted master has it. README.md has the rules that
// rest on it. Plain data.
//
// Its text is "group term gained-ms", then a word for each set that is not empty:
//
//   held=0-99,200-200  gone=100-199  given=300-300
//   arrived=<group>:200-200  migrating=<group>:5-5  importing=<group>:400-401
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/node_id.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {

using SlotsByPeer = std::map<NodeId, SlotSet>;  // no set is empty

struct SlotRecord {
  static constexpr Bytes kRecordName = "slots";
  static constexpr size_t kPeersMax = 1024;  // the parser's limit for each SlotsByPeer

  NodeId replica_set;
  uint64_t term = 0;      // the roster epoch of the master that wrote it; 0: it had no roster
  int64_t gained_ms = 0;  // Unix time at which the group last got a slot

  // The last change of each slot. A slot is in at most one of these three.
  SlotSet held;   // it has come here, and this group has its keys
  SlotSet given;  // a target may take it, and has not confirmed that yet
  SlotSet gone;   // another group has taken it

  SlotsByPeer arrived;  // held slots that their source still counts as given, by its group
  SlotsByPeer migrating, importing;  // CLUSTER SETSLOT has opened them, by the other group

  bool is_empty() const;
  bool disowns(uint16_t slot) const { return given[slot] || gone[slot]; }
  void forget(const SlotSet& slots);  // their last change
  bool operator==(const SlotRecord&) const = default;
};

SlotSet slots_in(const SlotsByPeer& by_peer);
void remove_slots(SlotsByPeer& by_peer, const SlotSet& slots);

std::string write_slot_record(const SlotRecord& record);
std::optional<SlotRecord> read_slot_record(Bytes text);

}  // namespace cobnut::cluster
