// Makes this node the only writer of a map's store. A new master first recovers the pending writes
// (takeover.h). Then it takes the map's writer lock in the store, so that no late batch of an
// earlier master can commit (O7). Identifiers call that lock the "name", and taking it "fencing".
//
// The node takes the lock by force after a promotion, after starting as a cluster node, and after
// MAP.STORE RETRY. Otherwise it only claims the lock, which fails while another server holds it. A
// restored or staging copy of a server has fewer rights (StoreRights in server_state/archive.h).
//
// Times are monotonic. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "server_state/archive.h"
#include "store/attempts/attempt_log.h"
#include "store/store_context.h"
#include "store/takeover.h"

namespace cobnut::store {

// The store connections that all maps of a writer thread share. Normally only `first` is used.
// While a slow write occupies `first`, all other requests use `second`.
struct WriterConnections {
  explicit WriterConnections(const std::atomic<bool>& stops) : first(stops), second(stops) {}
  StoreConnection& current() { return has_second ? second : first; }
  void close() {
    first.close();
    second.close();
  }

  StoreConnection first, second;
  bool has_second = false;
  int64_t second_due_ms = 0;  // If `second` has failed to open, the next try waits until then.
  size_t maps = 1;            // how many maps share the connections
};

class WriterSession {
 public:
  // `map_id` names the map on a shared connection, and is 0 if the connection serves no other map.
  // The session calls `wake_loader` when it has taken the store's writer lock, or has failed.
  WriterSession(StoreContext& context, WriterConnections& connections, uint64_t map_id,
                std::function<void()> wake_loader)
      : attempt_log(context, attempts),
        context_(context),
        server_(context.server),
        connections_(connections),
        wake_loader_(std::move(wake_loader)),
        link_(context.program, context.store, connections.first, map_id),
        second_(context.program, context.store, connections.second, map_id) {}

  // These two track which batches may have reached the store. Becoming master resets them.
  MapAttempts attempts;
  AttemptLog attempt_log;

  // On a new master, recovers the pending writes (takeover.h). That needs no store connection.
  // Returns how long to sleep before the next call, or nullopt if the caller may call advance().
  std::optional<int64_t> prepare(uint64_t role_epoch);
  // Opens the session, or checks that it is alive. Returns how long to sleep before the next call,
  // or nullopt if batches may be sent.
  std::optional<int64_t> advance(uint64_t role_epoch);
  // Returns how many sessions were opened so far. A new value tells the writer of a reconnect.
  uint64_t number() const { return number_; }
  bool is_open() const {
    return is_open_ && !link_.has_lost_name() &&
           !(connections_.has_second && second_.has_lost_name());
  }
  // Returns true if this node still serves as master in `role_epoch`, and the map is not stopping.
  bool leads(uint64_t role_epoch) const;

  bool is_in_role(uint64_t role_epoch) const { return role_epoch_ == role_epoch; }
  const std::string& fence_name() const { return fence_name_; }

  // Returns the sequence number of the last write that this node inherited when it became the
  // master. Only the first call after that returns it, and later calls return nullopt.
  std::optional<uint64_t> take_inherited_number() { return std::exchange(inherited_number_, {}); }
  // Returns the sequence number of the last change from before this session opened.
  uint64_t number_at_open() const { return number_at_open_; }
  // Call it if another server may have written newer rows. The next take_over() then drops the
  // map's cached keys, and dead-letters the pending writes up to sequence number `last_order`.
  void suspect_other_writer(uint64_t last_order = UINT64_MAX);

  StoreLink& link() { return connections_.has_second ? second_ : link_; }
  // Lets the second connection share the map's writer lock, which the first connection holds, so
  // that both may write the map. Returns false if that fails.
  bool join_second();
  void release() { link_.release(); }

  // Closes the session after a batch of this map has failed with kUnavailable or kFenced.
  void end(const StoreFailure& failure);
  // Closes the session after a request other than a batch has failed, and tells StoreHealth.
  void fail(const StoreFailure& failure);
  // Pings the store after a failure, and returns true if the session is still open.
  bool survives();
  void note_success() { failures_ = 0; }  // Ends the back-off between attempts to reconnect.
  // Makes the next prepare() recover the pending writes again (takeover.h), but keep cached keys.
  void recover_outbox();
  // For MAP.STORE RETRY: ends the back-off, and takes the writer lock back if another server has
  // it.
  void take_by_force();
  // Reads the table's columns, and returns true if they have changed.
  bool look_at_columns();
  void look_at_catalog();  // Reads the table's foreign keys and triggers, at a limited rate.

 private:
  bool finish_takeover(uint64_t role_epoch, int64_t now_ms);
  std::optional<Takeover> judge_role(uint64_t role_epoch, int64_t now_ms);
  StoreRights rights() const;
  std::optional<int64_t> hold_back();
  std::optional<int64_t> open(uint64_t role_epoch, int64_t now_ms);
  MaybeStoreFailure fence(bool only_if_free, StoreLink::Claim* claim);
  std::optional<bool> are_replicas_back(int64_t heard_since_ms, int64_t until_ms, int64_t now_ms);
  bool check_gap(int64_t now_ms);
  void keep_alive(int64_t now_ms);
  void answer_columns(uint64_t query);
  void close();
  void step_down();
  bool has_unsent_entries() const;  // Dead-lettered entries do not count.

  StoreContext& context_;
  Server& server_;
  WriterConnections& connections_;
  const std::function<void()> wake_loader_;
  StoreLink link_, second_;
  std::string fence_name_;

  uint64_t role_epoch_ = UINT64_MAX;
  int64_t role_began_ms_ = 0;
  bool is_role_judged_ = false;  // whether this master has decided how to take over the map
  std::optional<Takeover> pending_takeover_;
  std::optional<uint64_t> inherited_number_;
  uint64_t number_at_open_ = 0;

  bool is_open_ = false;
  bool forces_next_fence_ = false;
  // whether a claim has failed because another server held the writer lock; see hold_back()
  bool is_name_taken_ = false;
  bool was_held_back_ = false;  // whether hold_back() has forbidden writes since the last open()
  // whether an operator's MAP.STORE RETRY lets the next open() take the writer lock by force
  bool is_ordered_ = false;
  uint64_t number_ = 0;
  // The time of the last reconnect to the store. It is set only if another server may have written
  // during the outage. check_gap() looks for such a server, and then resets this field to 0.
  int64_t gap_ended_ms_ = 0;
  // How many replicas were missing at the last check. A missing replica may have been promoted and
  // written newer rows. So the pending writes are dead-lettered whenever this number grows.
  size_t written_off_ = 0;
  // In a cluster, the first failed claim of the writer lock saves the end of the master lease here.
  // If this node is still the master after that time, the lock's holder must be a former master.
  // This node then takes the lock by force.
  int64_t refused_until_ms_ = 0;
  int64_t checked_ms_ = 0;      // when the session and the columns were last checked
  int64_t catalog_due_us_ = 0;  // The catalog is not read again before this time.
  uint32_t failures_ = 0;       // how often in a row the session has failed
  int64_t failed_ms_ = 0;
};

}  // namespace cobnut::store
