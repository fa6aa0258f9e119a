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

class WriterSession {
 public:
  // `wake_loader`: called when it has fenced, or has failed.
  WriterSession(StoreContext& context, std::function<void()> wake_loader)
      : context_(context), server_(context.server), wake_loader_(std::move(wake_loader)) {}

  // Takes the next step. Returns how long to sleep before the next one; nothing: batches may go.
  std::optional<int64_t> advance(uint64_t role_epoch);
  // Rises with each session, so that the writer can forget what it had planned.
  uint64_t number() const { return number_; }
  bool is_open() const { return is_open_; }
  bool leads(uint64_t role_epoch) const;

  // While a slow write occupies the first link, a second one shares its name and does all else. If
  // the session ends, both close, and no new one opens before close_second().
  StoreLink& link() { return has_second_ ? second_ : link_; }
  StoreLink& first_link() { return link_; }
  bool open_second();  // false: there is none now
  void close_second();

  // After a batch that ends_session(). `is_key_specific`: the store works for other keys.
  void end(const StoreFailure& failure, bool is_key_specific);
  void note_success() { failures_ = 0; }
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
  const std::function<void()> wake_loader_;
  StoreLink link_ = context_.make_link(), second_ = context_.make_link();
  bool has_second_ = false;
  int64_t second_due_ms_ = 0;  // after a failure to open it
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
