// Makes this node the one writer of a map's store, and keeps it so: it takes the map over (O6, O9)
// and fences (O7). Times are monotonic. Owner: the writer's thread.
//
// Only a promotion or an operator takes the name by force. After a start or a lost session the node
// claims it, which fails while another server holds it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "store/store_context.h"
#include "store/takeover.h"

namespace cobnut::store {

// The maps of a writer share these. While a slow write occupies the first, the second one shares
// its names and does all else. If a session ends meanwhile, both close, and no new one opens before
// that write has its outcome.
struct WriterConnections {
  explicit WriterConnections(const std::atomic<bool>& stops) : first(stops), second(stops) {}
  StoreConnection& current() { return has_second ? second : first; }
  void close() {
    first.close();
    second.close();
  }

  StoreConnection first, second;
  bool has_second = false;
  int64_t second_due_ms = 0;  // after a failure to open it
  size_t maps = 1;
};

class WriterSession {
 public:
  // `map_id`: as for StoreLink. `wake_loader`: called when it has fenced, or has failed.
  WriterSession(StoreContext& context, WriterConnections& connections, uint64_t map_id,
                std::function<void()> wake_loader)
      : context_(context),
        server_(context.server),
        connections_(connections),
        wake_loader_(std::move(wake_loader)),
        link_(context.program, context.store, connections.first, map_id),
        second_(context.program, context.store, connections.second, map_id) {}

  // Each takes the next step, and returns how long to sleep before another one. After nothing from
  // the first, which needs no store, call the second. After nothing from that, batches may go.
  std::optional<int64_t> prepare(uint64_t role_epoch);
  std::optional<int64_t> advance(uint64_t role_epoch);
  // Rises with each session, so that the writer can forget what it had planned.
  uint64_t number() const { return number_; }
  bool is_open() const {
    return is_open_ && !link_.has_lost_name() &&
           !(connections_.has_second && second_.has_lost_name());
  }
  bool leads(uint64_t role_epoch) const;

  StoreLink& link() { return connections_.has_second ? second_ : link_; }
  bool join_second();  // false: there is no second connection now
  void release() { link_.release(); }

  void end(const StoreFailure& failure);  // after a batch that ends_session()
  bool survives();                        // after such a batch of other maps too
  void note_success() { failures_ = 0; }
  void recover_outbox();   // It takes the map over again, and keeps its keys.
  void take_by_force();    // MAP.STORE RETRY
  bool look_at_columns();  // true: they have changed
  void look_at_catalog();  // unless it has done so just now

 private:
  bool finish_takeover(uint64_t role_epoch, int64_t now_ms);
  std::optional<Takeover> judge_role(uint64_t role_epoch, int64_t now_ms);
  std::optional<int64_t> open(uint64_t role_epoch, int64_t now_ms);
  MaybeStoreFailure fence(StoreLink::Claim* claim);
  std::optional<bool> are_replicas_back(int64_t heard_since_ms, int64_t until_ms, int64_t now_ms);
  bool check_gap(int64_t now_ms);
  void keep_alive(int64_t now_ms);
  void answer_columns(uint64_t query);
  void fail(const StoreFailure& failure);
  void close();
  void step_down();
  void suspect_other_writer();
  bool has_unsent_entries() const;  // those that are set aside do not count

  StoreContext& context_;
  Server& server_;
  WriterConnections& connections_;
  const std::function<void()> wake_loader_;
  StoreLink link_, second_;
  std::string fence_name_;

  uint64_t role_epoch_ = UINT64_MAX;
  int64_t role_began_ms_ = 0;
  bool is_role_judged_ = false;
  std::optional<Takeover> pending_takeover_;

  bool is_open_ = false;
  bool forces_next_fence_ = false;
  uint64_t number_ = 0;
  int64_t gap_ended_ms_ = 0;  // when a session began whose predecessor is unknown; 0: it is known
  size_t written_off_ = 0;    // replicas whose loss has set the outbox aside already
  int64_t refused_until_ms_ = 0;  // in a cluster: the lease at the first refusal of a claim
  int64_t checked_ms_ = 0;        // when the session and the columns were last checked
  int64_t catalog_due_us_ = 0;
  uint32_t failures_ = 0;  // in a row
  int64_t failed_ms_ = 0;
};

}  // namespace cobnut::store
