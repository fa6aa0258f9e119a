// A roster is the membership record of a master and its in-sync replicas ("copies"). The master
// writes it into the replication stream, so it reaches each replica in order with the writes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/node_id.h"

namespace cobnut::cluster {

using NodeIds = std::vector<NodeId>;
inline bool contains(const NodeIds& ids, const NodeId& id) {
  return std::ranges::contains(ids, id);
}
inline void add_once(NodeIds& ids, const NodeId& id) {
  if (!contains(ids, id)) ids.push_back(id);
}

// Returns the smallest number of nodes that is more than half of `nodes`. Any two subsets of that
// size share a node.
constexpr size_t majority_of(size_t nodes) { return nodes / 2 + 1; }

// Describes one in-sync replica set.
struct CopyList {
  NodeIds copies;  // The master and its in-sync replicas. The list is never empty.
  size_t backup_count = 0;
  NodeIds witnesses;  // These tie-breakers can approve dropping a replica that is down.

  // Returns how many replicas must have a write before the master acknowledges it. That is
  // `backup_count`, or the number of replicas in `copies` if there are fewer.
  size_t backups() const { return std::min(backup_count, copies.size() - 1); }
  bool has_witnesses() const { return backup_count > 0 && !witnesses.empty(); }
  bool are_most_witnesses(const NodeIds& some) const;
  bool operator==(const CopyList&) const = default;
};

struct RosterVersion {
  uint64_t epoch = 0;   // The master that wrote the roster was elected in this epoch.
  uint64_t serial = 0;  // That master's first roster has serial 1, and 0 means "no roster".
  // NOLINTNEXTLINE(modernize-use-nullptr): a false alarm
  auto operator<=>(const RosterVersion&) const = default;
};

struct Roster {
  // A roster is stored with the data under this name (server_state/replica_set_records.h).
  static constexpr Bytes kRecordName = "roster";
  static constexpr size_t kListsMax = 64;

  RosterVersion version;
  NodeId replica_set, master;
  // Holds one in-sync set, or several during a membership change, as in Raft's joint consensus. The
  // newest set is the last.
  std::vector<CopyList> lists;

  bool has_backups() const;
  NodeIds copies() const;
  NodeIds witnesses() const;

  // Returns a copy with the next version and the in-sync set `list` added. This begins a change.
  Roster with_list(CopyList list) const;
  // Returns a copy with the next version and only the newest in-sync set. This ends a change.
  Roster with_last_list() const;
  // Returns the first roster that the winner of `epoch` writes. It keeps the same in-sync sets.
  Roster of_winner(const NodeId& winner, uint64_t epoch) const;
  // Returns this roster without the nodes `gone`. In-sync sets that become empty are left out.
  Roster without(const NodeIds& gone) const;
};

// These convert a roster to and from the text "epoch serial replica-set master list...". Each list
// is one in-sync set, written as "backup-count:node,node:witness,witness".
std::string write_roster(const Roster& roster);
std::optional<Roster> read_roster(Bytes text);
// Returns the ids with commas between them.
std::string joined(const NodeIds& ids);
// Reads a text that joined() has made. Returns false if it is malformed.
bool read_ids(Bytes text, NodeIds* ids);

}  // namespace cobnut::cluster
