// The disk reads of cold values that one loop has in progress (HomeLoop::cold). All reads of a turn
// are submitted at its end, when the loop holds no shard.
//
// Owner: the loop's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "executor/tier/read_ahead.h"
#include "server_state/server.h"
#include "tier/disk_reader.h"

namespace cobnut {

// Returns the memory that the loads of all loops may use together. If maxmemory is set, it is a
// tenth of that, but at least enough for two values of the largest size.
size_t load_bytes_max(const Server& server);
// Returns the bytes that one command may load inside a transaction that must run to its end (I36).
// It is at least the longest reply that a script can receive.
size_t load_bytes_max_in_transaction(const Server& server);

class LoopReads {
 public:
  LoopReads(Server& server, std::unique_ptr<tier::DiskReader> reader)
      : server_(server), reader_(std::move(reader)) {}

  // Queues the reads of `ahead`. The caller waits for ahead.signal(), which is sure to fire. It
  // must add nothing to `ahead` before clear(), and should clear it soon, because other requests
  // may wait for that memory. REQUIRES: !ahead.empty().
  void begin(const ReadAhead& ahead) { reader_->add(ahead.group(), load_bytes_max(server_)); }
  // Keeps the loads of a request that has run, because the rest of its pipeline needs them next.
  void keep_for_pipeline(ReadAhead ahead) { kept_.push_back(std::move(ahead)); }

  // -- Functions that the event loop calls
  void end_turn(bool has_ready_sessions);
  tier::DiskReader& reader() { return *reader_; }

 private:
  Server& server_;
  const std::unique_ptr<tier::DiskReader> reader_;
  std::vector<ReadAhead> kept_, kept_before_;  // loads kept in this turn and in the previous one
};

}  // namespace cobnut
