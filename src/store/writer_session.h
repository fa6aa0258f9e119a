// Makes this node the only writer of a map's store, and keeps it so. In each new role it takes the
// map over (takeover.h). Then it fences: it takes the map's name, which is a named lock in the
// store, so that no late batch of an earlier writer can land (O7).
//
// Only a promotion, a start in a cluster or an operator takes the name by force. After any other
// start, or a lost session, the node claims the name. A claim fails while another server holds it.
// A restored or a staging server has fewer rights than that (server_state/archive.h).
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

// The connections that all maps of a writer share. While a slow write occupies the first one, the
// second one holds the same names and carries all other requests. If a session ends meanwhile, both
// close, and no new one opens before the slow write has its outcome.
struct WriterConnections {
  explicit WriterConnections(const std::atomic<bool>& stops) : first(stops), second(stops) {}
  StoreConnection& current() { return has_second ? second : first; }
  void close() {
    first.close();
    second.close();
  }

  StoreConnection first, second;
  bool has_second = false;
  int64_t second_due_ms = 0;  // After a failure to open the second, the next try waits until then.
  size_t maps = 1;            // how many maps share the connections
};

class WriterSession {
 public:
  // `map_id` names the map on a shared connection, and is 0 if the connection serves no other map.
  // The session calls `wake_loader` when it has fenced, or has failed.
  WriterSession(StoreContext& context, WriterConnections& connections, uint64_t map_id,
                std::function<void()> wake_loader)
      : attempt_log(context, attempts),
        context_(context),
        server_(context.server),
        connections_(connections),
        wake_loader_(std::move(wake_loader)),
        link_(context.program, context.store, connections.first, map_id),
        second_(context.program, context.store, connections.second, map_id) {}

  // Each takeover of a role begins these anew.
  MapAttempts attempts;
  AttemptLog attempt_log;

  // Takes the map over if the role is new, which needs no store. Returns how long to sleep before
  // the next call, or nothing if the caller may go on to advance().
  std::optional<int64_t> prepare(uint64_t role_epoch);
  // Opens the session, or checks that it is alive. Returns how long to sleep before the next call,
  // or nothing if batches may be sent.
  std::optional<int64_t> advance(uint64_t role_epoch);
  // Returns how many sessions were opened so far. The writer notices a new session by it.
  uint64_t number() const { return number_; }
  bool is_open() const {
    return is_open_ && !link_.has_lost_name() &&
           !(connections_.has_second && second_.has_lost_name());
  }
  // Returns true if this node is still a serving master in this role, and the map is not stopping.
  bool leads(uint64_t role_epoch) const;

  bool is_in_role(uint64_t role_epoch) const { return role_epoch_ == role_epoch; }
  const std::string& fence_name() const { return fence_name_; }

  // Returns the last sequence number that this role has inherited. Later calls return nothing.
  std::optional<uint64_t> take_inherited_number() { return std::exchange(inherited_number_, {}); }
  uint64_t number_at_open() const { return number_at_open_; }  // the last one before this session
  // Sets aside the entries that have a step up to this order, and drops the keys without an entry.
  void suspect_other_writer(uint64_t last_order = UINT64_MAX);

  StoreLink& link() { return connections_.has_second ? second_ : link_; }
  // Lets the second connection share the lock that the first one took when it fenced, so that it
  // may write this map too. Returns false if it cannot.
  bool join_second();
  void release() { link_.release(); }

  // Closes the session after a batch of this map has failed in a way that ends sessions.
  void end(const StoreFailure& failure);
  void fail(const StoreFailure& failure);  // The same after any other request.
  // Pings the store after such a failure, and returns true if this map's session is still open.
  bool survives();
  void note_success() { failures_ = 0; }  // Ends the back-off between attempts to open.
  // Makes the next prepare() take the map over again, without dropping its keys.
  void recover_outbox();
  // For MAP.STORE RETRY: ends the back-off, and takes the name back if another server has it.
  void take_by_force();
  // Reads the table's columns, and returns true if they have changed.
  bool look_at_columns();
  void look_at_catalog();  // Reads the catalog, unless it has just done so.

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
  bool has_unsent_entries() const;  // Entries that are set aside do not count.

  StoreContext& context_;
  Server& server_;
  WriterConnections& connections_;
  const std::function<void()> wake_loader_;
  StoreLink link_, second_;
  std::string fence_name_;

  uint64_t role_epoch_ = UINT64_MAX;
  int64_t role_began_ms_ = 0;
  bool is_role_judged_ = false;  // whether it is decided what takeover this role needs
  std::optional<Takeover> pending_takeover_;
  std::optional<uint64_t> inherited_number_;
  uint64_t number_at_open_ = 0;

  bool is_open_ = false;
  bool forces_next_fence_ = false;
  bool is_name_taken_ = false;  // A claim with StoreRights::kFreeNames was refused.
  bool was_held_back_ = false;  // since the last session
  bool is_ordered_ = false;     // MAP.STORE RETRY gives the next attempt all rights.
  uint64_t number_ = 0;
  // When the current session began, if another server may have written just before it. It is 0 once
  // that is ruled out or dealt with.
  int64_t gap_ended_ms_ = 0;
  // How many replicas were missing at the last check. Their loss does not set the outbox aside
  // again.
  size_t written_off_ = 0;
  // In a cluster, when the lease would have ended at the time that a claim was first refused. If
  // the node still leads after that, it takes the name by force.
  int64_t refused_until_ms_ = 0;
  int64_t checked_ms_ = 0;      // when the session and the columns were last checked
  int64_t catalog_due_us_ = 0;  // The catalog is not read again before this time.
  uint32_t failures_ = 0;       // how often in a row the session has failed
  int64_t failed_ms_ = 0;
};

}  // namespace cobnut::store
