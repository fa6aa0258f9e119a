// One pass over the outbox of a map: the keys that are to be sent, in the order of their changes.
// So a row that refers to an earlier one finds it there. Keys that have failed before come last,
// and each by itself, so they hold up no others.
//
// It only names keys. The writer looks each entry up again just before it sends it.
// Owner: the writer's thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "shard/outbox.h"

namespace cobnut::store {

class Sweep {
 public:
  struct Step {
    std::string key;
    uint32_t shard;
    uint32_t failures;
    uint64_t order;
    // See delete_order.h.
    uint64_t first_write = 0;
    uint64_t delete_number = 0;  // 0: it is a write
    uint64_t horizon = 0;
  };

  // -- planning
  // `takes_new`: write-delay has passed. Otherwise only retries are due, and the deletes up to
  // `last_number`, which have had to wait.
  // Entries made after change `last_number` wait for the next sweep. They could otherwise overtake
  // an earlier change in a shard that this sweep has already passed.
  void begin(bool takes_new, uint64_t last_number, int64_t now_ms);
  bool look_at(const std::string& key, const OutboxEntry& entry, size_t shard);  // true: it is due
  size_t deletes() const { return due_deletes_; }
  void keep_deletes_if(const std::function<bool(Step&)>& keeps);
  // `newest_first`: the oldest ones keep failing, so another one is to show whether the store
  // works.
  void sort(bool newest_first);

  uint64_t number() const { return number_; }               // the first is 1
  int64_t next_retry_ms() const { return next_retry_ms_; }  // INT64_MAX: there is none
  void note_retry(int64_t retry_ms);
  void note_age(const OutboxEntry& entry);
  int64_t oldest_ms() const { return oldest_ms_; }  // the least since_ms; INT64_MAX: there is none

  // -- sending
  bool is_over() const { return steps_.empty(); }
  bool has_only_retries() const { return steps_.empty() || steps_.front().failures > 0; }
  std::vector<Step> take(size_t keys_max);
  void put_back(std::vector<Step> steps);  // they come next
  void abandon();                          // the next sweep is due at once

 private:
  std::deque<Step> steps_;
  size_t due_deletes_ = 0;
  uint64_t number_ = 0;
  bool takes_new_ = false;
  uint64_t last_number_ = 0;
  int64_t now_ms_ = 0;
  int64_t next_retry_ms_ = INT64_MAX, oldest_ms_ = INT64_MAX;
};

}  // namespace cobnut::store
