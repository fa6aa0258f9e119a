// The state that the parts of one writer share. A writer is the thread that sends pending writes to
// a store (store/store_writer.h). Only that thread uses this state, except for `stops`.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "store/settlement.h"
#include "store/step_batch.h"

namespace cobnut::store {

// An idle writer sleeps this long at most.
constexpr int64_t kWriterSleepMs = 100;
// A writer polls at this interval while it waits for an event that does not wake it.
constexpr int64_t kWriterSoonMs = 5;

// The maps that one writer thread currently sends writes for. Iteration is by rising map number.
class MapsInForce {
 public:
  using ByNumber = std::array<MapWriter*, kMapNumbers>;

  void clear() {
    by_number_ = {};
    sorted_.clear();
  }
  void add(MapWriter& map) {  // REQUIRES: the map has its number.
    std::erase(sorted_, by_number_[map.number]);
    by_number_[map.number] = &map;
    sorted_.insert(std::ranges::upper_bound(sorted_, map.number, {}, &MapWriter::number), &map);
  }

  // Returns nullptr if this writer has no map of that number.
  MapWriter* operator[](MapNumber number) const { return by_number_[number]; }
  const ByNumber& by_number() const { return by_number_; }
  std::vector<MapWriter*>::const_iterator begin() const { return sorted_.begin(); }
  std::vector<MapWriter*>::const_iterator end() const { return sorted_.end(); }

 private:
  ByNumber by_number_{};
  std::vector<MapWriter*> sorted_;
};

struct WriterContext {
  explicit WriterContext(Server& its_server) : server(its_server) {}

  Server& server;
  // Becomes true when all maps of this writer are stopping. The writer's waits then return early.
  std::atomic<bool> stops{false};

  WriterConnections connections{stops};
  MapsInForce maps;
  ChangeQueue queue;
  Settlement settlement{server, queue, stops};
  BatchSize batch_size;
  WaitBudget wait_budget;
  // A slow batch (one write, or one request's write-throughs) that is still running on the first
  // connection, while later batches use the second one (O4).
  std::optional<StepBatch> slow_write;
  // The AOF position after the commit record of the last batch that had cascades or triggers. The
  // next batch waits until the AOF is durable up to here. Without the wait, a restart could send
  // the old batch again, and its cascades could destroy newer rows (O20).
  uint64_t settled_position = 0;
};

}  // namespace cobnut::store
