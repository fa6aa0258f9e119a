// A roster says which nodes are the copies of a replica set's data. The master writes it into the
// stream of changes, so each copy knows the roster that belongs to its data. Plain data.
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
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}
inline void add_once(NodeIds& ids, const NodeId& id) {
  if (!contains(ids, id)) ids.push_back(id);
}

// Describes one in-sync replica set.
struct CopyList {
  NodeIds copies;  // The master is one of the copies, so the list is never empty.
  size_t backup_count = 0;
  NodeIds witnesses;  // If there are none, only the copies can agree to a change.

  // Returns how many replicas must have a write. That is less than `backup_count` if the list is
  // too short.
  size_t backups() const { return std::min(backup_count, copies.size() - 1); }
  bool has_witnesses() const { return backup_count > 0 && !witnesses.empty(); }
  bool are_most_witnesses(const NodeIds& some) const;
  bool operator==(const CopyList&) const = default;
};

struct RosterVersion {
  uint64_t epoch = 0;  // The master that wrote the roster was elected in this epoch.
  uint64_t serial =
      0;  // It rises with each roster of that master. 0 means that there is no roster.
  // NOLINTNEXTLINE(modernize-use-nullptr): a false alarm
  auto operator<=>(const RosterVersion&) const = default;
};

struct Roster {
  // The roster is the replica set record with this name (server_state/replica_set_records.h).
  static constexpr Bytes kRecordName = "roster";
  static constexpr size_t kListsMax = 64;

  RosterVersion version;
  NodeId replica_set, master;
  // The newest list is the last. The older ones stay until all lists have agreed to the change.
  std::vector<CopyList> lists;

  // Returns true if any list has a backup-count above 0.
  bool has_backups() const;
  // Returns every node that is a copy in one of the lists.
  NodeIds copies() const;
  NodeIds witnesses() const;

  // Returns the next roster, which begins a change to `list`.
  Roster with_list(CopyList list) const;
  // Returns the next roster, which ends the change.
  Roster with_last_list() const;
  // Returns the first roster of the winner of `epoch`. It has the same lists.
  Roster of_winner(const NodeId& winner, uint64_t epoch) const;
  // Returns this roster without nodes that will never return. Lists without a copy are left out.
  Roster without(const NodeIds& gone) const;
};

// The text is "epoch serial replica-set master list...". A list is
// "backup-count:copy,copy:witness,witness".
std::string write_roster(const Roster& roster);
std::optional<Roster> read_roster(Bytes text);
// Returns the ids with commas between them.
std::string joined(const NodeIds& ids);
// Reads a text that joined() has made. Returns false if it is malformed.
bool read_ids(Bytes text, NodeIds* ids);

}  // namespace cobnut::cluster
