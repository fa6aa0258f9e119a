// A failover group with data, from its forming on. One seed decides its shape and all that happens
// to it: kills, lost disks, partitions, pauses, handovers, changes of members and takeovers.
//
// Faults stay inside the promise of the manual. A copy loses its data only while the roster has a
// backup to spare, and a member loses its id only while a majority keep theirs. A run fails if a
// reply lacks an acknowledged write, or if the group stands still while its rules allow progress.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulator/clients.h"

namespace cobnut::cluster {

struct GroupShape {
  static constexpr size_t kSpares = 2;  // machines that can become members later

  size_t members;
  bool has_voter = false;    // The last member holds no keys.
  bool is_restored = false;  // One server has keys before the group forms.
  std::vector<Durability> durabilities;

  static GroupShape of(uint64_t seed);
};

// What has happened in some runs. A mechanism whose count stays 0 was not tested.
struct GroupCounts {
  uint64_t replies = 0, elections = 0, lost_disks = 0, partitions = 0, pauses = 0, handovers = 0;
  uint64_t additions = 0, removals = 0, rolling_updates = 0, takeovers = 0, new_starts = 0;
  uint64_t refusals = 0;
  int64_t simulated_ms = 0;
};

class GroupWorld : private Network {
 public:
  GroupWorld(const GroupShape& shape, uint64_t seed, Safeguard left_out, GroupCounts& counts);

  // Returns what went wrong, or an empty text.
  std::string run();
  // The master stops while each save of nodes.conf takes this long. Returns the same.
  std::string hand_over_slowly(int64_t slow_save_ms);
  // These two need five members with data. Random faults meet them in one of 50,000 runs.
  std::string remove_cut_off_master();
  std::string let_member_miss_term();
  // group_world_judge.cc has these, which also judge how soon the group serves again.
  std::string survive_one_failure();
  std::string return_with_old_directory();
  std::string let_link_flap();
  std::string let_fault_follow_role();
  std::string elect_by_priority();

 private:
  static constexpr int64_t kTimeoutMs = 1000;

  // -- group_world.cc: the group, its clients, and its supervisor
  void form();
  void pass(int64_t ms);
  bool pass_until(const std::function<bool()>& is_met, int64_t limit_ms);
  bool reaches_most(size_t machine);
  void tend_machines();
  void set_peers(size_t machine);
  bool is_ready(size_t machine);
  bool is_at_rest();
  bool takes_writes(int64_t limit_ms);
  bool comes_to_rest();
  void fail(const std::string& why);
  std::string verdict();
  bool has_failed() { return !verdict_.empty() || !clients_.judge().verdict().empty(); }
  void forget_writes_after(size_t survivor);

  // -- group_world_faults.cc
  bool chance(uint64_t one_in) { return random_below(one_in) == 0; }
  bool is_running(size_t machine);
  size_t any_member() { return listed_[random_below(listed_.size())]; }
  std::optional<size_t> master();
  std::optional<size_t> machine_with(const NodeId& id);
  bool bears_loss_of_data(size_t victim);
  bool bears_loss_of_id(size_t victim);
  int64_t fault_ms();
  void crash(size_t victim, int64_t away_ms);
  void end_process(size_t machine, Death death, int64_t away_ms);
  void lose_disk(size_t machine, int64_t away_ms);
  void stop(size_t machine);
  void cut_between(size_t one, size_t other, int64_t ms, Port port);
  void partition(const std::vector<size_t>& side, int64_t ms);
  void impair(size_t victim);
  void block(size_t victim);
  void strike(size_t victim);

  // -- group_world_episodes.cc
  void episode();
  void strike_some();
  void crash_master_and_backup();
  void outlive_minority();
  void cut_off_one_replica();
  void change_members();
  void update_without_volumes();
  void lose_most_members();
  void lose_everything();
  void restore_one_member();

  // -- group_world_judge.cc
  bool form_with_defaults();
  std::vector<size_t> replicas_with_data();
  void let_replicas_lag(size_t leader, size_t victim);
  int64_t fail_for_good(size_t victim, int64_t kind);
  void judge_recovery(size_t victim, int64_t noticed_after_ms);

  struct Fate {
    int64_t starts_ms = kForever;  // while it is dead
    bool stops = false;
    bool has_no_volume = false;  // Its next graceful stop empties its directory.
    bool is_new = true;          // It has not been ready under its present id.
    bool is_restored = false;    // It has keys of its own, so it may refuse to go on.
  };

  const GroupShape shape_;
  GroupCounts& counts_;
  Clients clients_{*this};
  std::vector<Fate> fates_;
  std::vector<size_t> listed_;  // the machines that the operator wants as members
  int64_t faults_end_ms_ = 0;   // when the last pause or partition ends
  bool has_writers_ = false;
  std::string verdict_;
};

}  // namespace cobnut::cluster
