// Simulated machines that run BusState, with links, disks and clocks. One seed decides all, and one
// thread runs it.
//
// Links behave like TCP: they keep their order, and a cut holds their bytes back until it ends. The
// data of a node are only an offset, which rises while a master serves, and which replicas copy.
// Tests of backups ask for more: then each machine has a SimulatedCopy. Those of the whole cluster
// also give it a SimulatedMigrator and, with a database, a SimulatedWriter.
//
// These rules are checked all the time: a node votes once in an epoch, also across restarts; no
// epoch has two winners; and every message and nodes.conf that a node writes can be read.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <unordered_map>
#include <vector>

#include "cluster/bus_state.h"
#include "tests/simulator/copy.h"
#include "tests/simulator/migrator.h"
#include "tests/simulator/writer.h"

namespace cobnut::cluster {

constexpr uint16_t kFirstPort = 7000;  // a machine has one number for both of its ports

// Replication and slot migration use the port for clients.
enum class Port : uint8_t { kBus = 1, kClients = 2, kBoth = 3 };

struct Machine {
  struct LinkEnd {
    size_t peer;
    LinkId peer_link;
    uint64_t peer_life;
    int64_t last_arrival_ms = 0;
  };
  // What is lost when the machine dies.
  struct Process {
    std::unique_ptr<BusState> state;
    std::unordered_map<LinkId, LinkEnd> links;
    std::vector<SlotState> slots = std::vector<SlotState>(kSlots);
    std::optional<uint16_t> first_slot;  // the first of the slots that the process owns
    BackupStats backups;
    action::SetRole role = {.is_master = true};
    action::Serve serve;
    int64_t tick_ms = kForever, disk_busy_until_ms = 0, writes_paused_until_ms = 0;
    int64_t synced_ms = 0;  // 0 if it has never synced with this master
    int64_t paused_until_ms = 0;
    std::vector<std::function<void()>> held;   // the events that came during the pause
    std::optional<ExportRequest> slot_export;  // without a slot migrator, the test carries it out
    size_t migrations_active = 0;
    uint64_t slot_writes = 0;  // without a copy, each is acknowledged at once
    bool may_stop = false;
    NodeReadiness readiness = NodeReadiness::kJoining;
    bool is_loading = false;          // Only a member of a failover group runs its bus meanwhile.
    Fitness fitness = Fitness::kFit;  // what such a member reports of itself
    bool takes_requests = true;
    int64_t disk_hangs_until_ms = 0;
    std::shared_ptr<const GroupView> group;
    std::string refusal;
    std::unique_ptr<SimulatedWriter> writer;
    std::unique_ptr<SimulatedMigrator> slot_migrator;
    std::shared_ptr<const ClusterView> view;  // nullptr: it is out of date

    bool is_writable(int64_t now_ms) const {
      return !serve.is_down && now_ms < serve.until_ms && now_ms >= writes_paused_until_ms;
    }
  };

  std::string id, ip;
  BusSettings settings;
  std::string disk;  // nodes.conf
  bool has_broken_disk = false;
  bool cannot_dial = false, cannot_be_dialed = false;  // They concern new links of the bus.
  bool is_deaf = false;      // Its links of the bus open, but no message reaches it.
  SilentPorts silent_ports;  // The probes of the other members of a failover group find these.
  int64_t blocked_until_ms = kForever;  // A group's world then ends the three faults above.
  int64_t clock_error_ms = 0;
  int64_t load_ms = 0;  // how long a member of a failover group loads its data
  bool takes_writes = false;
  uint64_t offset = 0;
  std::unique_ptr<SimulatedCopy> copy;  // nullptr: `offset` is all of its data
  size_t deliveries = 0;
  uint64_t life = 0;  // events for an earlier process are dropped
  uint64_t voted_epoch = 0;
  Process process;

  bool is_alive() const { return process.state != nullptr; }
};

class Network {
 public:
  // The machines take the durabilities in turn. Without any, they have no SimulatedCopy.
  Network(size_t machines, uint64_t seed, const BusSettings& settings,
          const std::vector<Durability>& durabilities = {});
  Network(const Network&) = delete;
  ~Network();

  Machine& operator[](size_t machine) { return machines_[machine]; }
  size_t size() const { return machines_.size(); }
  int64_t now_ms() const { return now_ms_; }
  int64_t random_below(uint64_t limit) { return static_cast<int64_t>(random_() % limit); }
  ClusterView view(size_t machine) const { return machines_[machine].process.state->view(); }
  const std::shared_ptr<const ClusterView>& cached_view(size_t machine);
  bool serves(size_t machine, uint16_t slot) const;
  // All living nodes agree on each node's address, role, health, epoch, replica set and slots.
  bool has_equal_tables() const;

  void run_for(int64_t ms);
  // False: the condition was not met within the limit.
  bool run_until(const std::function<bool()>& is_met, int64_t limit_ms, int64_t step_ms = 10);
  std::string administer(size_t machine, const AdminRequest& request);  // returns the answer
  Actions step(size_t machine, const Input& input);

  void say(size_t machine, const std::string& text) const;  // with SIMULATION_LOG

  // Starts the first machines with the table of one cluster. Its masters come first, with equal
  // shares of the slots. Machine i belongs to replica set i % masters, or else to the first replica
  // set.
  void start_cluster(size_t machines, size_t masters, bool spreads_replicas);
  void start(size_t machine);
  void kill(size_t machine, Death death = Death::kCrash);
  void pause(size_t machine, int64_t ms);
  void cut(size_t from, size_t to, int64_t ms, Port port = Port::kBoth);  // one way
  bool is_cut(size_t one, size_t other) const {  // at the bus, in either direction
    return now_ms_ <
           std::max(cut_until_ms(one, other, Port::kBus), cut_until_ms(other, one, Port::kBus));
  }
  void break_links(size_t machine);

  // Runs `run` in the process that this machine has now, unless that ends before.
  void at(int64_t due_ms, size_t machine, std::function<void()> run);
  int64_t arrival_ms(size_t from, size_t to, Port port);
  Machine* machine_at(const std::string& ip, uint16_t port);  // nullptr: nobody listens there
  size_t index_of(const Machine& machine) const { return &machine - machines_.data(); }

  std::optional<MigrationSettings>
      migration_settings;                       // machines that start with them get a slot migrator
  std::unique_ptr<SimulatedDatabase> database;  // machines that start with it get a writer
  std::function<void(size_t machine, Bytes step)> on_migration_step;  // it has sent that step
  bool fills_disks = true;  // false saves time, if no machine will restart
  int64_t delay_ms_max = 2, save_ms = 2;
  int64_t snapshot_ms_max = 100;       // for its transfer, and as long for its load
  std::map<uint64_t, size_t> winners;  // by epoch
  std::map<uint16_t, Ledger> ledgers;  // by the first slot of a replica set
  uint64_t messages = 0;
  std::map<std::string, std::vector<std::string>> names;  // DNS

 private:
  friend class SimulatedCopy;
  using Arrival = std::function<void(size_t peer, LinkId peer_link)>;
  struct Event {
    size_t machine;
    uint64_t life;
    std::function<void()> run;
  };

  int64_t cut_until_ms(size_t from, size_t to, Port port) const;
  void end_load(size_t machine, bool is_ruled);
  void note_outcome(size_t machine, const Input& input, const Actions& actions);
  void tick(size_t machine);
  void tell_shards(size_t machine, Actions& actions);
  void take_new_id(size_t machine);
  void change_role_of_store(size_t machine, const action::SetRole& role);
  void take_answer(size_t machine, uint16_t slot, StreamPosition place);
  void finish(size_t machine, const Actions& actions, const std::string& conf);
  void connect(size_t machine, const action::Connect& wanted);
  void carry(size_t machine, LinkId link, const Arrival& arrive);
  void close(size_t machine, LinkId link);
  void transmit(size_t machine, const action::Send& send);

  std::vector<Machine> machines_;
  std::mt19937_64 random_;
  int64_t now_ms_ = 1000;
  uint64_t changes_ = 0;
  std::multimap<int64_t, Event> events_;  // events with equal times keep their order
  std::map<std::tuple<size_t, size_t, Port>, int64_t> cuts_;  // the time at which each cut ends
};

}  // namespace cobnut::cluster
