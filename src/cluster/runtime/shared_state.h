// SharedState guards BusState with a mutex, and keeps the actions that nobody has performed yet.
// The bus thread steps the state for messages and ticks. The loops step it for admin requests,
// PUBLISH and CONFIG SET, so that a client's next command sees the result.
//
// This class enforces the order of the stages of Actions. Until the shards of a master have applied
// a change, nothing is saved or sent, and commands see the old view (I22).
//
// Any thread may call it. The mutex is never held during I/O, or while a shard is being locked or
// unlocked (I17).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "cluster/bus_state.h"
#include "server_state/cluster.h"

namespace cobnut::cluster {

// The actions that are applied while all shards are held, which are stage 2 of Actions.
struct LocalChange {
  std::optional<action::SetRole> role;
  std::vector<action::SetSlot> slots;
  std::optional<action::WriteSlots> slot_record;
  std::optional<action::WriteRoster> roster;
};

// The stages of Actions that the bus thread may perform now.
struct BusWork {
  Actions actions;
  std::shared_ptr<const ClusterView> to_save;  // set if actions.saves is true
  size_t published_bytes = 0;                  // the size of the pub/sub messages in actions.sends
  bool needs_shards = false;  // a job has to call begin_change(), with all shards held
};

struct OpenLink {
  LinkId id;
  BusStats::Link stats;  // its field `node` is not filled in
};

class SharedState {
 public:
  SharedState(const BusSettings& settings, const ClusterView* saved);

  // Inputs are ignored before load() or start(), and after stop(). stop() answers all waiting
  // requests with an error.
  void load();
  void start(input::Start start);
  void stop();

  // -- inputs
  void step(const Input& input);
  // Returns false if a transaction runs. The caller must then offer the message again later.
  bool receive(const input::Received& received);
  void tick(input::Tick tick);
  LinkId new_link_id();  // The state hears of that link by input::Accepted.
  void administer(AdminRequest request, Cluster::Done done);
  bool publish(const input::Publish& publish, size_t bytes);  // returns false if the bus is off
  void set_settings(const BusSettings& settings);
  bool set_followed_maps(
      const std::vector<FollowedMap>& maps);  // returns true if they have changed
  void change_faults(const std::function<void(BusFaults&)>& change);
  void close_links(const std::function<bool(const BusStats::Link&)>& is_chosen);

  // -- The thread that holds all shards calls these. It applies the change between the first two.
  LocalChange begin_change();
  void end_change();
  // Keeps messages and ticks away between the requests of one transaction. Otherwise the old owner
  // could claim a slot back between DELSLOTS and ADDSLOTS. Returns false if the transaction has
  // already begun.
  bool begin_transaction();
  void end_transaction();

  // -- for the bus thread
  BusWork take_work();
  // Returns the monotonic time at which the bus thread must take work or tick, or 0 if there is
  // work now.
  int64_t next_turn_ms();
  int64_t next_tick_ms();
  void answer(uint64_t ticket, const Cluster::Answer& answer);
  void set_links(std::vector<OpenLink> links, uint64_t overflows);

  // -- These implement the functions with the same names in server_state/cluster.h.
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
  // These three tell what the change between begin_change() and end_change() includes: slots, the
  // role, and the first roster of an epoch.
  bool changes_shards_ GUARDED_BY(mutex_) = false;
  bool changes_role_ GUARDED_BY(mutex_) = false;
  bool begins_term_ GUARDED_BY(mutex_) = false;
  bool is_master_ GUARDED_BY(mutex_) = true;  // the role that the shards were last told

  std::shared_ptr<const ClusterView> view_ GUARDED_BY(mutex_);
  bool view_is_old_ GUARDED_BY(mutex_) = false;
  // A step has run since view_ was made, so the counters in view_ may be out of date.
  bool has_stepped_ GUARDED_BY(mutex_) = false;
  std::vector<OpenLink> links_ GUARDED_BY(mutex_);
  uint64_t overflows_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::cluster
