// BusState behind a mutex, with the actions that nobody has performed yet. The bus thread steps it
// for messages and ticks. Loops step it for admin requests, PUBLISH and CONFIG SET, so that the
// next command of a client sees the result.
//
// This class keeps the order of the stages of Actions. While the shards of a master have not
// followed a change, nothing is saved or sent, and the view stays the old one (I22).
//
// Any thread. The mutex is never held during I/O, nor while a shard is locked or left (I17).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "cluster/bus_state.h"
#include "server_state/cluster.h"

namespace cobnut::cluster {

// Stage 2 of Actions.
struct LocalChange {
  std::optional<action::SetRole> role;
  std::vector<action::SetSlot> slots;
  std::optional<action::WriteSlots> slot_record;
  std::optional<action::WriteRoster> roster;
};

// The stages of Actions that the bus thread may perform now.
struct BusWork {
  Actions actions;
  std::shared_ptr<const ClusterView> to_save;  // if actions.saves
  size_t published_bytes = 0;                  // counts the publications in actions.sends
  bool needs_shards = false;  // a job has to call begin_change(), with all shards held
};

struct OpenLink {
  LinkId id;
  BusStats::Link stats;  // without the node
};

class SharedState {
 public:
  SharedState(const BusSettings& settings, const ClusterView* saved);

  // Inputs count only from load() or start() until stop(), which answers all requests that wait.
  void load();
  void start(input::Start start);
  void stop();

  // -- inputs
  void step(const Input& input);
  bool receive(const input::Received& received);  // false: not now, a transaction runs
  void tick(input::Tick tick);
  LinkId new_link_id();  // The state hears of that link by input::Accepted.
  void administer(AdminRequest request, Cluster::Done done);
  bool publish(const input::Publish& publish, size_t bytes);  // false: the bus does not run
  void set_settings(const BusSettings& settings);
  void change_faults(const std::function<void(BusFaults&)>& change);
  void close_links(const std::function<bool(const BusStats::Link&)>& is_chosen);

  // -- for the thread that holds all shards, which applies the change between the two calls
  LocalChange begin_change();
  void end_change();
  // Neither a message nor a tick comes between the requests of one transaction. Else the old owner
  // could claim a slot back between DELSLOTS and ADDSLOTS. False: it has begun already.
  bool begin_transaction();
  void end_transaction();

  // -- for the bus thread
  BusWork take_work();
  // When it has to take work or to tick, by the monotonic clock. 0: there is work now.
  int64_t next_turn_ms();
  int64_t next_tick_ms();
  void answer(uint64_t ticket, const Cluster::Answer& answer);
  void set_links(std::vector<OpenLink> links, uint64_t overflows);

  // -- as in Cluster
  std::shared_ptr<const ClusterView> view();
  std::shared_ptr<const ClusterView> newest_view();
  BusStats bus_stats();

 private:
  void step_locked(const Input& input) NEEDS(mutex_);
  void step_settings() NEEDS(mutex_);
  bool awaits_shards() const NEEDS(mutex_);
  void limit_waiting_sends() NEEDS(mutex_);
  void renew_view() NEEDS(mutex_);
  BusStats::Link stats_of(const OpenLink& link) const NEEDS(mutex_);

  Mutex mutex_;
  BusState state_ GUARDED_BY(mutex_);
  BusSettings settings_ GUARDED_BY(mutex_);
  BusFaults faults_ GUARDED_BY(mutex_);
  bool runs_ GUARDED_BY(mutex_) = false;
  bool in_transaction_ GUARDED_BY(mutex_) = false;

  Actions actions_ GUARDED_BY(mutex_);
  bool has_work_ GUARDED_BY(mutex_) = false;
  size_t published_bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t last_ticket_ GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Cluster::Done> requests_ GUARDED_BY(mutex_);  // at most one for each client

  bool asked_for_shards_ GUARDED_BY(mutex_) = false;
  bool changes_shards_ GUARDED_BY(mutex_) = false;  // between begin_change() and end_change()
  bool changes_role_ GUARDED_BY(mutex_) = false;    // the same
  bool begins_term_ GUARDED_BY(mutex_) = false;     // the same
  bool is_master_ GUARDED_BY(mutex_) = true;        // as the shards know it

  std::shared_ptr<const ClusterView> view_ GUARDED_BY(mutex_);
  bool view_is_old_ GUARDED_BY(mutex_) = false;
  bool has_stepped_ GUARDED_BY(mutex_) = false;  // since view_ was made: its counters may be old
  std::vector<OpenLink> links_ GUARDED_BY(mutex_);
  uint64_t overflows_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::cluster
