// Defines what a server remembers of its failover group. nodes.conf keeps this record, and every
// report to a peer shows it. Plain data.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/backups/roster.h"

namespace cobnut::cluster {

// Lists the members of a group, which are the witnesses of its newest known roster. There are
// several lists while the members change. Votes and leases need a majority of each list.
struct MemberLists {
  RosterVersion version;       // The lists come from the roster with this version.
  std::vector<NodeIds> lists;  // The newest is the last. No list is empty.

  static MemberLists of(const Roster& roster);
  bool any_names(const NodeId& id) const;
  bool all_name(const NodeId& id) const;

  bool operator==(const MemberLists&) const = default;
};

struct MembershipRecord {
  static constexpr size_t kReplacedMax = 8;

  enum class Stage : uint8_t {
    kSeeks,     // It has agreed to nothing.
    kProposes,  // It founds `group` when all peers have accepted that.
    kAccepts,   // It joins `group` when that exists, and gives up its own keys then.
    kFounded,   // It has founded `group`, but serves nothing until its first roster is settled.
    kFormed,    // It belongs to `group`, and takes a new node id if it ever leaves.
  };

  Stage stage = Stage::kSeeks;
  NodeId group;         // It is empty in the stage kSeeks.
  MemberLists members;  // It has lists exactly from the stage kFounded on.

  // Lists the earlier groups that FAILOVER TAKEOVER has ended, oldest first. A server that is in no
  // group keeps here the group that it has left.
  NodeIds replaced;

  bool is_formed() const { return stage >= Stage::kFounded; }
  bool is_in(const NodeId& id) const { return is_formed() && group == id; }

  bool operator==(const MembershipRecord&) const = default;
};

// The text is one word, "stage:group:replaced:epoch:serial:list:list...". Commas separate the ids
// of a field.
std::string write_membership(const MembershipRecord& record);
std::optional<MembershipRecord> read_membership(Bytes text);

}  // namespace cobnut::cluster
