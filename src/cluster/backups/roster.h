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

struct CopyList {
  NodeIds copies;  // the master is one of them; never empty
  size_t backup_count = 0;
  NodeIds witnesses;  // empty: only the copies can agree to a change

  // A short list has fewer backups than it should.
  size_t backups() const { return std::min(backup_count, copies.size() - 1); }
  bool has_witnesses() const { return backup_count > 0 && !witnesses.empty(); }
  bool are_most_witnesses(const NodeIds& some) const;
  bool operator==(const CopyList&) const = default;
};

struct RosterVersion {
  uint64_t epoch = 0;   // in which its master was elected
  uint64_t serial = 0;  // rises with each roster of that master; 0: there is no roster
  // NOLINTNEXTLINE(modernize-use-nullptr): a false alarm
  auto operator<=>(const RosterVersion&) const = default;
};

struct Roster {
  static constexpr Bytes kRecordName = "roster";  // among the group records
  static constexpr size_t kListsMax = 64;

  RosterVersion version;
  NodeId replica_set, master;
  std::vector<CopyList> lists;  // the newest is the last. The others stay until all agree to it

  bool has_backups() const;  // a list has a backup-count
  NodeIds copies() const;    // every node that is in one of the lists
  NodeIds witnesses() const;

  // The rosters that may follow this one.
  Roster with_list(CopyList list) const;  // a change begins
  Roster with_last_list() const;          // it ends
  Roster of_winner(const NodeId& winner, uint64_t epoch) const;
  // The same roster without nodes that will never return. Lists without a copy are left out.
  Roster without(const NodeIds& gone) const;
};

// "epoch serial replica-set master list...". A list is "backup-count:copy,copy:witness,witness".
std::string write_roster(const Roster& roster);
std::optional<Roster> read_roster(Bytes text);
std::string joined(const NodeIds& ids);   // between commas
bool read_ids(Bytes text, NodeIds* ids);  // Reads such a text. Returns false if it is malformed.

}  // namespace cobnut::cluster
