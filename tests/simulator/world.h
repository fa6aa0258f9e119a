// A whole cluster with data, in which all mechanisms run together: elections, rosters, syncs, both
// kinds of slot migration, joining, leaving, balancing, replica migration and graceful stops. One
// seed decides its shape and all that happens to it.
//
// Faults stay inside the promise of the manual: a copy loses its data only while the roster has a
// backup to spare. Only the Judge and the replies to clients decide the outcome.
//
// With a store, no row may go back, and each row must end with all acknowledged writes.
#pragma once

#include "tests/simulator/clients.h"

namespace cobnut::cluster {

struct WorldShape {
  size_t masters, replicas, spares;  // replicas of all masters together; spares start later
  int64_t backup_count;
  bool has_seeds;
  std::vector<Durability> durabilities;

  bool has_store = false;
  bool loses_writes = false;  // its replicas are no backups, so only the rows are judged

  static WorldShape of(uint64_t seed);
  static WorldShape with_store(uint64_t seed);
};

// What has happened in some runs. A mechanism whose count stays 0 was not tested.
struct WorldCounts {
  uint64_t replies = 0, elections = 0, atomic_migrations = 0, reshards = 0, data_losses = 0;
  uint64_t strangers = 0, joins = 0, leaves = 0, stops = 0, partitions = 0;
  uint64_t rows = 0, fenced_batches = 0, resets = 0, returns = 0, old_logs = 0;  // with a store
  int64_t simulated_ms = 0;
};

class World : private Network {
 public:
  World(const WorldShape& shape, uint64_t seed, Safeguard left_out, WorldCounts& counts);

  // Runs some episodes, lets all faults end, and then writes to every key. Returns what went wrong;
  // empty: nothing.
  std::string run();

 private:
  static constexpr int64_t kTimeoutMs = 1000;

  // -- world.cc: the cluster, its clients, and what an operator sees to by routine
  void form();
  void pass(int64_t ms);
  bool pass_until(const std::function<bool()>& is_met, int64_t limit_ms);
  void tend_machines();
  void forget_lost_nodes();
  void take_back_slots();
  bool serves_all_keys();
  bool is_at_rest();
  bool comes_to_rest();
  void show_tables();

  // -- world_faults.cc
  bool is_running(size_t machine) { return (*this)[machine].is_alive() && !is_paused(machine); }
  bool is_paused(size_t machine) { return now_ms() < (*this)[machine].process.paused_until_ms; }
  bool is_master(size_t machine) { return (*this)[machine].process.role.is_master; }
  bool has_slots(size_t machine) { return !cached_view(machine)->myself().slots.empty(); }
  bool chance(uint64_t one_in) { return random_below(one_in) == 0; }
  std::optional<size_t> pick(const std::function<bool(size_t)>& fits);  // among running machines
  std::optional<size_t> pick_voter();
  std::optional<size_t> pick_mate(size_t machine);  // picks another machine of the same replica set
  std::vector<size_t> replica_set_around(size_t machine);
  bool bears_loss_of(size_t victim);
  int64_t fault_ms();
  void crash(size_t victim, bool wants_stranger = false);
  void end_process(size_t machine, Death death);
  void stop(size_t machine);
  void partition(const std::vector<size_t>& side, Port port);
  void strike(size_t victim);
  void strike_pair(size_t source, size_t target);

  // -- world_episodes.cc
  void episode();
  void move_atomically();
  void move_key_by_key();
  void join();
  void leave();
  void restart_replica_set();
  void orphan_a_master();
  std::optional<std::pair<size_t, size_t>> pick_source_and_target();

  // -- world_store.cc
  void tend_store();
  void evict(size_t machine, size_t key);
  void decide_entries(size_t machine);
  bool empties_outboxes();
  std::string judge_rows();
  void strike_session(size_t machine);
  void take_snapshot(size_t machine);
  void store_episode();
  bool heat_slot_of(size_t master);
  void move_hot_slot(size_t source, size_t target);
  bool has_taken_record(size_t machine);
  void cut_replication(size_t master, int64_t ms);
  bool reset(size_t replica);
  void come_back(size_t machine);
  void restore(size_t master);
  void leave_and_return();
  void reset_during_migration();
  void hand_on_unsent_key();
  void hand_on_after_failover();
  void cut_off_during_failover();
  void restore_after_migration();

  struct Fate {
    int64_t starts_ms = kForever;  // while it is dead
    bool stops = false, leaves = false;
    bool returns = false;        // its process goes on when it has left
    bool has_had_backup = true;  // a machine that has joined has not, at first
    bool stops_without_save = false;
  };

  const WorldShape shape_;
  WorldCounts& counts_;
  Clients clients_{*this};
  Reshard reshard_{*this, clients_};
  std::vector<Fate> fates_;
  std::vector<std::string> lost_ids_;  // ids of nodes that will never return
  size_t hot_key_ = 0;                 // clients prefer the keys from here on
  int64_t faults_end_ms_ = 0;          // when the last pause or partition ends
  size_t leaves_ = 0;
  bool had_stranger_ = false;  // there has been a stranger or a reset
  std::optional<size_t> reset_machine_;
};

}  // namespace cobnut::cluster
