// Implements the quorum rules that keep a failover from losing an acknowledged write. README.md
// lists them. The classes use no clock, network or disk, so the randomized tests run the same code
// as the bus. A copy is a master or one of its replicas. A roster is a record in the replication
// stream that lists the copies which count for quorums.
//
// With b backups (synchronous replicas), every acknowledged write is on b + 1 copies. A candidate
// among k copies needs k - b answers, so at least one answer comes from a copy that has the write.
// The candidate may not win if such a copy has newer data.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/backups/roster.h"

namespace cobnut::cluster {

// A position in one master's replication stream. A write's position is where the write ends.
using StreamPosition = uint64_t;

// ---- a copy

// Says whether a node still has the writes that it has acknowledged. A crash may have lost some.
enum class Trust : uint8_t {
  // The data may lack even an acknowledged membership change, so elections count them as empty.
  kNone,
  kBeginning,  // The data include the last membership change, but may lack later writes.
  kAll,        // The data have every write that the node has acknowledged.
};

// Returns true if a node may acknowledge the replication stream up to `position`. Its disk has the
// stream up to `on_disk`. With kAll, the disk must have reached `position`. With kBeginning, it
// must have reached `roster`, the position of the last membership record. kNone requires nothing.
bool may_acknowledge(Trust after_crash, StreamPosition position, StreamPosition roster,
                     StreamPosition on_disk);

// Describes how recent a node's data are, like the last term and index in Raft.
struct DataVersion {
  RosterVersion roster;  // This identifies the newest membership record in the data.
  uint64_t offset = 0;
  bool is_whole = false;  // The node has lost none of the writes that it has acknowledged.

  static DataVersion of(Trust trust, RosterVersion roster, uint64_t offset);
  bool is_empty() const { return roster.serial == 0; }
  bool is_newer_than(const DataVersion& other) const {
    return roster != other.roster ? roster > other.roster : offset > other.offset;
  }
  bool operator==(const DataVersion&) const = default;
};

// A node that promises an epoch acknowledges nothing more to a master that was elected before that
// epoch. The promise is on disk before any other node hears of it.
class Promise {
 public:
  explicit Promise(uint64_t epoch = 0) : epoch_(epoch) {}
  uint64_t epoch() const { return epoch_; }

  // Raises the promise to a candidate's `epoch`. Returns false unless `epoch` is above epoch().
  bool give(uint64_t epoch);
  // Raises the promise to an elected master's `epoch`. Returns false if `epoch` is below epoch().
  bool follow(uint64_t epoch);

 private:
  uint64_t epoch_;
};

// ---- a master

// Records how far each node, including the master itself, has acknowledged the master's replication
// stream in one epoch.
class Acknowledgements {
 public:
  void take(const NodeId& copy, StreamPosition position);
  StreamPosition of(const NodeId& copy) const;
  // Returns the position up to which a write quorum of `list` has the stream. If the list's
  // backup-count is 0, the quorum is all of its nodes.
  StreamPosition reach(const CopyList& list) const;
  // Returns the stream position up to which the master may reply to clients. It is 0 until a write
  // quorum has reached `first_roster`, the master's first record after its election.
  StreamPosition answerable(const Roster& newest, StreamPosition first_roster) const;

 private:
  std::vector<std::pair<NodeId, StreamPosition>> positions_;
};

// Tracks which replicas and tie-breakers have stored a master's newest roster (membership record).
class RosterRound {
 public:
  RosterRound(Roster roster, StreamPosition position)
      : roster_(std::move(roster)), place_(position) {}
  const Roster& roster() const { return roster_; }
  const NodeIds& stored_by() const { return stored_by_; }

  // Returns true if a write quorum of each in-sync set has the roster. During a membership change,
  // the roster lists the old sets as well as the new one.
  bool is_answered(const Acknowledgements& acks) const;
  // Returns true if the master may announce this membership record to the tie-breakers (witnesses).
  // A witness that knows the record refuses every candidate that lacks it. So a write quorum of the
  // new in-sync set must have the record first, or all candidates might be refused.
  bool may_tell_witnesses(const Acknowledgements& acks) const;
  void take_stored(const NodeId& witness, RosterVersion version);
  // Returns true if the old and new in-sync sets have all agreed, so the old ones may be dropped.
  bool may_end_change(const Acknowledgements& acks) const;
  // Returns true if the master has lost the majority of the witnesses of any in-sync set. `helpers`
  // lists the witnesses that still support the master.
  bool is_refused(const NodeIds& helpers) const;

 private:
  Roster roster_;
  StreamPosition place_;
  NodeIds stored_by_;
};

// ---- a witness

// Holds what a witness (a tie-breaking node, which needs no data) saves for each replica set.
struct Witness {
  Promise promise;
  RosterVersion known;

  // Stores the version of a master's membership record. Returns false if the witness has promised
  // an epoch later than that master's.
  bool store(RosterVersion roster);
  // Accepts a candidate that runs in `epoch` and has the membership version `roster`. Returns false
  // if the witness knows a newer version, or has already promised that epoch or a later one.
  bool allow(uint64_t epoch, RosterVersion roster);
};

// ---- a candidate

// Collects the answers that a candidate gets in one election, as in phase 1 of Paxos. The candidate
// must apply no writes meanwhile, because each answer is compared with `own`, its data version.
class Candidacy {
 public:
  Candidacy(const NodeId& candidate, uint64_t epoch, const DataVersion& own)
      : epoch_(epoch), answers_{{candidate, own}} {}
  uint64_t epoch() const { return epoch_; }

  // These record that a data node (`copy`) or a tie-breaker (`witness`) supports the candidate. An
  // answer for an epoch other than this election's is ignored.
  void take_answer(const NodeId& copy, uint64_t epoch, const DataVersion& data_version);
  void take_allowance(const NodeId& witness, uint64_t epoch);

  // Returns how recent the node `copy` has said its data are, or nullptr if it has not answered.
  const DataVersion* answer_of(const NodeId& copy) const;
  const NodeIds& allowed_by() const { return allowed_by_; }
  NodeIds newer_copies() const;
  bool has_copies(const CopyList& list) const;
  bool has_witnesses(const CopyList& list) const;
  // Returns true if each in-sync set in `roster` has answered with a quorum, and no answer shows
  // newer data than the candidate has.
  bool may_win(const Roster& roster) const;

 private:
  uint64_t epoch_;
  std::vector<std::pair<NodeId, DataVersion>> answers_;  // The candidate's own version is first.
  NodeIds allowed_by_;
};

}  // namespace cobnut::cluster
