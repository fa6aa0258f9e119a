// The rule by which no answered write is lost, as small classes without clocks, messages or disks.
// README.md numbers its parts. The bus runs these classes, and so do the random walks of the tests.
//
// The idea: b + 1 copies have each answered write, and a candidate asks all but b. So it meets one
// that has the write, and it may not win against newer data.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/backups/roster.h"

namespace cobnut::cluster {

// A position in the stream of one master. The position of a change is the one right after it.
using StreamPosition = uint64_t;

// ---- a copy

// How much of what a copy has acknowledged is in its data.
enum class Trust : uint8_t {
  kNone,       // they may be older than a roster that it has acknowledged, so they count as empty
  kBeginning,  // all up to its newest roster, but perhaps not the end
  kAll,
};

// Whether a copy may acknowledge a position, if its data are to have this trust after a crash.
// `roster`: the position of the newest roster up to there.
bool may_acknowledge(Trust after_crash, StreamPosition position, StreamPosition roster,
                     StreamPosition on_disk);

// What a copy shows of its data.
struct DataVersion {
  RosterVersion roster;  // the newest in them
  uint64_t offset = 0;
  bool is_whole = false;

  static DataVersion of(Trust trust, RosterVersion roster, uint64_t offset);
  bool is_empty() const { return roster.serial == 0; }
  bool is_newer_than(const DataVersion& other) const {
    return roster != other.roster ? roster > other.roster : offset > other.offset;
  }
  bool operator==(const DataVersion&) const = default;
};

// To promise an epoch means to acknowledge nothing more to a master that was elected before it. It
// is on disk before anybody hears of it.
class Promise {
 public:
  explicit Promise(uint64_t epoch = 0) : epoch_(epoch) {}
  uint64_t epoch() const { return epoch_; }

  bool give(uint64_t epoch);  // false: it has promised this epoch before, or a later one
  // False: it may not follow a master of this epoch. To follow one is to promise its epoch.
  bool follow(uint64_t epoch);

 private:
  uint64_t epoch_;
};

// ---- a master

// How far each copy has the stream of one master, in one epoch. The master is one of them.
class Acknowledgements {
 public:
  void take(const NodeId& copy, StreamPosition position);
  StreamPosition of(const NodeId& copy) const;
  // Up to there enough copies of the list have the stream. While its backup-count is 0, that takes
  // all of them.
  StreamPosition reach(const CopyList& list) const;
  // Up to there the master may answer. It answers nothing before the first roster of its epoch.
  StreamPosition answerable(const Roster& newest, StreamPosition first_roster) const;

 private:
  std::vector<std::pair<NodeId, StreamPosition>> positions_;
};

// The newest roster of a master, and the witnesses that have it.
class RosterRound {
 public:
  RosterRound(Roster roster, StreamPosition position)
      : roster_(std::move(roster)), place_(position) {}
  const Roster& roster() const { return roster_; }
  const NodeIds& stored_by() const { return stored_by_; }

  bool is_answered(const Acknowledgements& acks) const;
  // Witnesses refuse candidates with older rosters. So the copies that stay get it first.
  bool may_tell_witnesses(const Acknowledgements& acks) const;
  void take_stored(const NodeId& witness, RosterVersion version);
  // Whether all lists agree, so that Roster::with_last_list() may follow.
  bool may_end_change(const Acknowledgements& acks) const;
  // Whether a list needs more witnesses than those that can still help this master.
  bool is_refused(const NodeIds& helpers) const;

 private:
  Roster roster_;
  StreamPosition place_;
  NodeIds stored_by_;
};

// ---- a witness

// What a node keeps on disk for one replica set, whose data it does not have.
struct Witness {
  Promise promise;
  RosterVersion known;

  bool store(RosterVersion roster);                  // a master's roster; false: it refuses
  bool allow(uint64_t epoch, RosterVersion roster);  // a candidate; false: it refuses
};

// ---- a candidate

// The promises for one epoch. The data of the candidate stand still meanwhile.
class Candidacy {
 public:
  Candidacy(const NodeId& candidate, uint64_t epoch, const DataVersion& own)
      : epoch_(epoch), answers_{{candidate, own}} {}
  uint64_t epoch() const { return epoch_; }

  // Both ignore what was promised for another epoch.
  void take_answer(const NodeId& copy, uint64_t epoch, const DataVersion& data_version);
  void take_allowance(const NodeId& witness, uint64_t epoch);

  const DataVersion* answer_of(const NodeId& copy) const;  // nullptr: it has not answered
  const NodeIds& allowed_by() const { return allowed_by_; }
  NodeIds newer_copies() const;
  bool has_copies(const CopyList& list) const;
  bool has_witnesses(const CopyList& list) const;
  // Whether it may ask for votes. `roster`: the newest in its data.
  bool may_win(const Roster& roster) const;

 private:
  uint64_t epoch_;
  std::vector<std::pair<NodeId, DataVersion>> answers_;  // the first is the candidate's own
  NodeIds allowed_by_;
};

}  // namespace cobnut::cluster
