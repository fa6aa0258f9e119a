// Keeps a delete from overtaking an earlier write that it could destroy (rule O15). It takes the
// deletes that have to wait out of each sweep. It reads the entries of other maps itself, so it
// does not depend on what their writers are doing.
//
// A delete waits for the writes up to its horizon, which at first is its own number. A write-behind
// of its own map that the same sweep sends first holds it up only by failing.
// Owner: the writer's thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "store/pending_writes.h"
#include "store/store_context.h"
#include "store/sweep.h"

namespace cobnut::store {

class DeleteOrder {
 public:
  DeleteOrder(StoreContext& context, Sweep& sweep) : context_(context), sweep_(sweep) {}

  // -- planning
  // `last_number`: Stores::last_number() before any entry is looked at.
  // `hurries`: the awaited maps are to ignore their write-delay.
  void begin(uint64_t last_number, bool hurries, int64_t now_ms);
  void look_at(const OutboxEntry& own, bool is_in_sweep);
  // Before the sweep is sorted. Returns the deletes that follow a write which is set aside.
  std::vector<Sweep::Step> plan(std::span<const StorePointer> reached);
  std::string refusal() const;  // the error for the deletes that plan() returns

  // -- sending, in the order of the sweep
  // `delete_number`: that of the step's entry now.
  bool may_send(const Sweep::Step& step, uint64_t delete_number);
  void note_missed(const Sweep::Step& step);  // this sweep does not store it
  // The first delete that waits, and the first that waits or is in this sweep; UINT64_MAX: none.
  uint64_t first_delayed() const { return first_delayed_; }
  uint64_t first_planned() const { return first_planned_; }

 private:
  struct Horizon {
    uint64_t number = 0;
    uint32_t extensions = 0;
  };

  void read_entries(const Store& other);
  void hurry(std::span<const StorePointer> reached);
  bool is_clear(uint64_t number) const { return number <= last_number_ && number < pending_.first; }
  void extend(Horizon& horizon) const;
  void delay(uint64_t delete_number);

  StoreContext& context_;
  Sweep& sweep_;
  std::unordered_map<uint64_t, Horizon> horizons_;  // by the numbers of the last sweep's deletes
  uint64_t newest_delayed_ = 0;
  int64_t newest_delayed_ms_ = 0;
  int64_t next_hurry_ms_ = 0;
  int64_t next_read_us_ = 0;  // when the entries of other maps may be read again

  // -- the current sweep
  uint64_t last_number_ = 0;
  bool hurries_ = false, reaches_any_ = false, reaches_own_ = false;
  int64_t began_ms_ = 0, took_ms_ = 0;  // its planning
  PendingWrites pending_;
  NumberRanges late_steps_;  // from a write of the sweep to its position there
  uint64_t first_missed_ = UINT64_MAX, first_delayed_ = UINT64_MAX, first_planned_ = UINT64_MAX;
};

}  // namespace cobnut::store
