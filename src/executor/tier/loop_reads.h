// The reads of cold values that one loop has under way: HomeLoop::cold. All reads of a turn are
// submitted at its end, when the loop holds no shard.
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

// What the loads of all loops may take together: a tenth of maxmemory, but at least what two of the
// largest values take.
size_t load_bytes_max(const Server& server);
// What one command may load whose transaction must not be cut short (I36). It is at least the
// longest reply that a script can take.
size_t load_bytes_max_in_transaction(const Server& server);

class LoopReads {
 public:
  LoopReads(Server& server, std::unique_ptr<tier::DiskReader> reader)
      : server_(server), reader_(std::move(reader)) {}

  // The caller waits for ahead.signal(), which is sure to fire. It adds nothing before clear(), and
  // clears soon, since other requests may wait for that memory. REQUIRES: !ahead.empty().
  void begin(const ReadAhead& ahead) { reader_->add(ahead.group(), load_bytes_max(server_)); }
  // A request has run. The rest of its pipeline runs next, and needs the other loads.
  void keep_for_pipeline(ReadAhead ahead) { kept_.push_back(std::move(ahead)); }

  // -- for the loop
  void end_turn(bool has_ready_sessions);
  tier::DiskReader& reader() { return *reader_; }

 private:
  Server& server_;
  const std::unique_ptr<tier::DiskReader> reader_;
  std::vector<ReadAhead> kept_, kept_before_;  // in this turn and in the last
};

}  // namespace cobnut
