// Implements the quorum rules that keep a failover from losing an acknowledged write. README.md
// lists them. The classes use no clock, network or disk, so the randomized tests run the same code
// as the bus. A copy is a master or one of its replicas. A roster is a record in the replication
// stream that lists the copies which count for quorums.
//
// With b backups (synchronous replicas), b + 1 copies have each acknowledged write. A candidate
// needs answers from all copies except b, so at least one answer comes from a copy that has the
// write. The candidate may not win if such a copy has newer data.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/backups/roster.h"

namespace cobnut::cluster {

// Names a position in the replication stream of one master. The position of a change is the one
// right after it.
using StreamPosition = uint64_t;

// ---- a copy

// Says how much of what a copy has acknowledged is still in its data.
enum class Trust : uint8_t {
  // The data may be older than a roster that the copy has acknowledged, so they count as empty.
  kNone,
  kBeginning,  // The data have everything up to their newest roster, but perhaps not the end.
  kAll,        // The data have everything that the copy has acknowledged.
};

// Returns true if a copy has enough of the stream on disk to acknowledge `position`. That depends
// on how far its data will be trusted after a crash: kAll needs everything up to `position`,
// kBeginning everything up to `roster`, and kNone nothing. `roster` is the position of the newest
// roster at or before `position`.
bool may_acknowledge(Trust after_crash, StreamPosition position, StreamPosition roster,
                     StreamPosition on_disk);

// Describes a copy's data, so that a candidate can compare them with its own.
struct DataVersion {
  RosterVersion roster;  // This is the version of the newest roster in the data.
  uint64_t offset = 0;
  bool is_whole = false;  // The copy still has everything that it has acknowledged.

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

  // Promises the epoch. Returns false if this epoch or a later one was promised before.
  bool give(uint64_t epoch);
  // Promises the epoch of a master in order to follow it. Returns false if a later epoch was
  // promised.
  bool follow(uint64_t epoch);

 private:
  uint64_t epoch_;
};

// ---- a master

// Records how far each copy has the stream of one master, in one epoch. The master is one of the
// copies.
class Acknowledgements {
 public:
  void take(const NodeId& copy, StreamPosition position);
  StreamPosition of(const NodeId& copy) const;
  // Returns the position up to which enough copies of the list have the stream. If the list's
  // backup-count is 0, that takes all of its copies.
  StreamPosition reach(const CopyList& list) const;
  // Returns the position up to which the master may acknowledge writes. That is 0 until enough
  // copies have the first roster of its epoch.
  StreamPosition answerable(const Roster& newest, StreamPosition first_roster) const;

 private:
  std::vector<std::pair<NodeId, StreamPosition>> positions_;
};

// Tracks the newest roster of a master, and the witnesses that have stored it.
class RosterRound {
 public:
  RosterRound(Roster roster, StreamPosition position)
      : roster_(std::move(roster)), place_(position) {}
  const Roster& roster() const { return roster_; }
  const NodeIds& stored_by() const { return stored_by_; }

  // Returns true if a write quorum of each list has the roster.
  bool is_answered(const Acknowledgements& acks) const;
  // Returns true if a write quorum of the newest list has the roster. The witnesses must not hear
  // of it earlier, because they refuse candidates with older rosters.
  bool may_tell_witnesses(const Acknowledgements& acks) const;
  void take_stored(const NodeId& witness, RosterVersion version);
  // Returns true if all lists have agreed to a change, so that Roster::with_last_list() may follow.
  bool may_end_change(const Acknowledgements& acks) const;
  // Returns true if `helpers`, the witnesses that can still help this master, are no majority for
  // some list.
  bool is_refused(const NodeIds& helpers) const;

 private:
  Roster roster_;
  StreamPosition place_;
  NodeIds stored_by_;
};

// ---- a witness

// Holds what a witness keeps on disk for one replica set, whose data it need not have.
struct Witness {
  Promise promise;
  RosterVersion known;

  // Stores the version of a master's roster. Returns false if the witness has promised a later
  // epoch.
  bool store(RosterVersion roster);
  // Promises `epoch` to a candidate that has `roster`. Returns false if the witness knows a newer
  // roster, or has promised that epoch or a later one.
  bool allow(uint64_t epoch, RosterVersion roster);
};

// ---- a candidate

// Collects the promises for one epoch. The candidate's data do not change meanwhile.
class Candidacy {
 public:
  Candidacy(const NodeId& candidate, uint64_t epoch, const DataVersion& own)
      : epoch_(epoch), answers_{{candidate, own}} {}
  uint64_t epoch() const { return epoch_; }

  // These two take the promise of a copy and of a witness. They ignore one for another epoch.
  void take_answer(const NodeId& copy, uint64_t epoch, const DataVersion& data_version);
  void take_allowance(const NodeId& witness, uint64_t epoch);

  // Returns the data version in the copy's answer, or nullptr if it has not answered.
  const DataVersion* answer_of(const NodeId& copy) const;
  const NodeIds& allowed_by() const { return allowed_by_; }
  NodeIds newer_copies() const;
  bool has_copies(const CopyList& list) const;
  bool has_witnesses(const CopyList& list) const;
  // Returns true if the candidate may ask for votes. `roster` is the newest one in its data.
  bool may_win(const Roster& roster) const;

 private:
  uint64_t epoch_;
  std::vector<std::pair<NodeId, DataVersion>> answers_;  // The first entry is the candidate's own.
  NodeIds allowed_by_;
};

}  // namespace cobnut::cluster
