// What the writer must know so that the reply to each write-through is true (rules O13 and O14 of
// README.md). Owner: the writer's thread. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "config/map_definition.h"
#include "shard/outbox.h"
#include "store/store_failure.h"

namespace cobnut::store {

// Whether a write may have been stored although it has failed, in a batch of so many writes.
bool leaves_doubt(const StoreSource& source, const StoreFailure& failure, size_t writes);

// Keeps the writes of a client's pipeline in order, also when one of them is tried again. A write
// is sent after the one before it has ended or timed out, or after it in the same transaction.
class PipelineOrder {
 public:
  // Whether a write that had to wait may now be sent, by a new sweep.
  bool has_released(int64_t now_ms) const;
  void begin_sweep() { obstacles_.clear(); }

  // Removes the writes that have to wait. Each has `step.key`, `number` and `after`.
  template <typename Write>
  void remove_waiting(std::vector<Write>& batch, int64_t now_ms) {
    if (std::ranges::all_of(batch, [](const Write& each) { return each.after == nullptr; })) return;
    std::unordered_map<std::string, uint64_t> sent;
    std::vector<Write> kept;
    for (Write& each : batch) {
      if (each.after != nullptr && each.after->is_awaited(now_ms) &&
          sent[each.after->key] < each.after->number) {
        obstacles_.push_back(each.after);
        continue;
      }
      sent[each.step.key] = each.number;
      kept.push_back(std::move(each));
    }
    batch = std::move(kept);
  }

 private:
  std::vector<TicketPointer> obstacles_;  // at most one for each entry
};

}  // namespace cobnut::store
