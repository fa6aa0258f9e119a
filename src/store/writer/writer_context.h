// The state that the parts of one writer share (store/store_writer.h). Only the writer's thread
// uses it, except for `stops`.
#pragma once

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
// A writer looks again this soon if it waits for something that does not wake it.
constexpr int64_t kWriterSoonMs = 5;

// The maps of a writer that the server's current table of maps contains. A loop over this object
// visits them in the order of their numbers.
class MapsInForce {
 public:
  using ByNumber = std::array<MapWriter*, kMapNumbers>;

  void clear();
  void add(MapWriter& map);  // REQUIRES: the map has its number.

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
  // It is true when all maps of the writer are stopping, and then ends each wait of the writer.
  std::atomic<bool> stops{false};

  WriterConnections connections{stops};
  MapsInForce maps;
  ChangeQueue queue;
  Settlement settlement{server, queue, stops};
  BatchSize batch_size;
  WaitBudget wait_budget;
  // A batch of one unit that is still running on the first connection, while later batches use the
  // second one (O4).
  std::optional<StepBatch> slow_write;
  // The position of the AOF after the last stored batch whose order matters. The next batch waits
  // until the AOF and the backups have that position, so that no restart repeats both (O20).
  uint64_t settled_position = 0;
};

}  // namespace cobnut::store
