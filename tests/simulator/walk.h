// One random walk of a replica set under the rule of backups. The classes of backups/rule.h decide;
// this class is the world around them, and the judge.
//
// Anything may happen at any time: writes, acknowledgements that come late or never, elections,
// changes of the list, crashes that lose the end of a log or the disk. Witnesses crash too, and
// other nodes become masters of the cluster in their place. After each step no answered write may
// be missing at a later master. In the end some copies die, and the replica set must go on.
//
// There are no clocks and no slots. The votes are an oracle: an epoch is won once at most. Where
// all lists have witnesses the oracle is not needed, and the walk checks that.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "cluster/backups/rule.h"
#include "tests/simulator/weaker_rules.h"

namespace cobnut::cluster::walks {

using Set = uint32_t;  // a bit set of copies or of witnesses
inline bool has(Set set, size_t member) { return (set >> member & 1) != 0; }

const NodeId& copy_id(size_t copy);
const NodeId& witness_id(size_t witness);
NodeIds copy_ids(Set copies);
NodeIds witness_ids(Set witnesses);
Set set_of(const NodeIds& ids);

using Log = std::vector<uint32_t>;  // a list of entry numbers

struct Copy {
  Log log;
  Log old_log;             // it is on disk until a full sync is complete
  bool log_counts = true;  // false during a full sync
  StreamPosition on_disk = 0;
  bool fsyncs_always = false;
  bool is_whole = true;
  Promise promise;
  uint64_t epoch = 0;  // epoch of the master that this copy is or follows
  // After a lost end: the epoch of the master that it has met, and how much that one had then.
  std::optional<uint64_t> met_epoch;
  StreamPosition needed = 0;

  bool is_master = false;
  Acknowledgements acks;
  RosterRound round{{}, 0};
};

struct Counts {
  uint64_t answers = 0, elections = 0, changes_by_witnesses = 0, went_on = 0;
};

class Walk {
 public:
  Walk(uint64_t seed, Flaw flaw, Counts* counts, std::ostringstream* trace = nullptr)
      : random_(seed * 0x9E3779B97F4A7C15ULL), flaw_(flaw), counts_(*counts), trace_(trace) {}

  const char* run();  // returns what went wrong, or nullptr

 private:
  struct WitnessNode {
    Witness state;
    const Roster* roster = nullptr;  // the one that it knows; only the judge looks at it
    bool is_gone = false;
  };
  struct Attempt {
    size_t who;
    RosterVersion roster;
    Candidacy candidacy;
  };
  struct LateAck {
    uint64_t epoch;
    size_t from;
    StreamPosition position;
  };
  struct Answer {
    uint64_t epoch;
    StreamPosition position;
    uint32_t entry;
    bool is_in(const Log& log) const {
      return log.size() >= position && log[position - 1] == entry;
    }
  };
  struct Win {
    size_t who;
    Log log;  // before its first roster
  };

  // ---- the world: walk_world.cc
  void begin();
  void step();
  void write(size_t i);
  void write_roster(size_t i, Roster roster);
  void replicate(size_t to);
  void deliver_late();
  void answer(size_t i);
  void change_list(size_t i);
  std::optional<CopyList> choose_list(size_t i);
  void tell_witnesses(size_t i);
  void change_witness();
  void crash(size_t i);

  // ---- elections: walk_election.cc
  void ask(size_t i);
  void promise(size_t i);
  void ask_witnesses();
  void count_votes();
  void take_over(size_t i, uint64_t epoch);
  Set with_later_promise(const Copy& master) const;
  bool is_refused(size_t i);
  Attempt& recent_attempt();

  // ---- what the product's classes get, true or distorted: walk_inputs.cc
  Trust trust_after_crash(const Copy& copy, Flaw ignores_fsync) const;
  void sync_rosters(Copy& copy) const;
  StreamPosition acknowledged_by(const Copy& copy, Flaw ignores_fsync) const;
  DataVersion data_version_of(const Copy& copy) const;
  const Acknowledgements& acks_of(size_t i);
  const RosterRound& round_of(size_t i);
  void begin_round(Copy& master);
  void distort_witnesses(Roster& roster) const;
  NodeIds with_phantoms(NodeIds witnesses) const;
  bool may_win(const Attempt& attempt);

  // ---- the judge: walk_judge.cc
  void judge_answer(const Copy& master, StreamPosition position);
  void judge_winner(const Log& log, uint64_t epoch);
  bool has_all_answered(const Log& log, uint64_t before_epoch) const;
  size_t with_lost_end() const;
  bool has_too_many_lost(std::optional<size_t> next) const;
  bool must_go_on(size_t master);
  void judge_going_on();

  uint32_t below(size_t limit) {
    random_ = random_ * 6364136223846793005ULL + 1442695040888963407ULL;
    return static_cast<uint32_t>(random_ >> 33) % static_cast<uint32_t>(limit);
  }
  bool one_in(size_t times) { return below(times) == 0; }
  bool is(Flaw flaw) const { return flaw_ == flaw; }
  // The position of the newest roster up to `end`; 0: there is none.
  StreamPosition roster_position(const Log& log, StreamPosition end) const {
    while (end > 0 && entries_[log[end - 1]] == nullptr) end--;
    return end;
  }
  StreamPosition roster_position(const Log& log) const { return roster_position(log, log.size()); }
  const Roster& newest_roster(const Log& log) const {
    return *entries_[log[roster_position(log) - 1]];
  }
  static char name(size_t copy) { return static_cast<char>('A' + copy); }
  template <typename... Parts>
  void say(Parts... parts) {
    if (trace_ != nullptr) (*trace_ << ... << parts) << '\n';
  }

  uint64_t random_;
  Flaw flaw_;
  Counts& counts_;
  std::ostringstream* trace_;
  const char* failure_ = nullptr;

  // The entries of all streams. nullptr stands for a write.
  std::vector<std::unique_ptr<const Roster>> entries_;
  std::vector<Copy> copies_;
  std::vector<WitnessNode> witnesses_;
  std::vector<Attempt> attempts_;
  std::vector<LateAck> late_;
  RosterRound distorted_round_{{}, 0};
  uint64_t current_epoch_ = 0;
  Set silent_ = 0;   // no stream reaches these copies for a while
  Set masters_ = 0;  // the cluster's masters, which become the witnesses of the next list

  size_t backup_count_min_ = 0;  // lower bound on the backup count of all lists that have one
  bool is_mixed_ = false;        // some lists have no witnesses
  bool is_stormy_ = false;       // any number of copies may lose the end of their logs
  bool is_broken_ = false;       // more copies have lost that end than a list has backups
  bool is_calm_ = false;         // the faults are over, and the replica set must go on
  Set dead_ = 0;                 // the copies that are dead once the faults are over
  std::vector<Answer> answers_;
  std::map<uint64_t, Win> wins_;  // by epoch
};

}  // namespace cobnut::cluster::walks
