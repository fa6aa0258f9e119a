// A SlotRecord remembers the last change of owner for the slots of a replica set. It is stored with
// the data under the name "slots" (server_state/replica_set_records.h), so a new or restarted
// master has it. README.md has the rules that rely on it. It is plain data.
//
// Its text is "replica-set-id term gained-ms", followed by a word for each set that is not empty:
//
//   held=0-99,200-200  gone=100-199  given=300-300
//   arrived=<set>:200-200  migrating=<set>:5-5  importing=<set>:400-401
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/node_id.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {

// Slots by the id of the other replica set. No set of slots is empty.
using SlotsByPeer = std::map<NodeId, SlotSet>;

struct SlotRecord {
  static constexpr Bytes kRecordName = "slots";
  static constexpr size_t kPeersMax = 1024;  // the parser's limit for each SlotsByPeer

  NodeId replica_set;
  uint64_t term = 0;      // the epoch of the writing master's roster, or 0 if it had no roster
  int64_t gained_ms = 0;  // Unix time at which the replica set last got a slot

  // The last change of each slot. A slot is in at most one of these three.
  SlotSet held;   // The slot has come here, and this replica set has its keys.
  SlotSet given;  // The slot is offered to a target, which has not yet confirmed that it took it.
  SlotSet gone;   // Another replica set has taken the slot.

  SlotsByPeer arrived;               // the held slots that their source still counts as given
  SlotsByPeer migrating, importing;  // the slots that CLUSTER SETSLOT has opened

  bool is_empty() const;
  bool disowns(uint16_t slot) const { return given[slot] || gone[slot]; }
  void forget(const SlotSet& slots);  // removes them from `held`, `given`, `gone` and `arrived`
  bool operator==(const SlotRecord&) const = default;
};

SlotSet slots_in(const SlotsByPeer& by_peer);
void remove_slots(SlotsByPeer& by_peer, const SlotSet& slots);

std::string write_slot_record(const SlotRecord& record);
std::optional<SlotRecord> read_slot_record(Bytes text);

}  // namespace cobnut::cluster
