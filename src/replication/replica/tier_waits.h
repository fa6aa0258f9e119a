// Waits for the tier's disk between two slices of the Applier. It loads the cold values that the
// next commands need, and waits for write buffers for the values that the replica demotes to disk.
// It waits on its own thread, so that the event loops and the replication thread stay responsive.
//
// The values of a transaction are loaded before it begins. So a disk error stops the replica
// between two transactions. A command outside of MULTI counts as one transaction.
//
// Owner: the thread that is applying the Applier's current part.
#pragma once

#include <atomic>
#include <functional>
#include <span>
#include <vector>

#include "base/worker.h"
#include "executor/replay.h"
#include "executor/tier/read_ahead.h"
#include "replication/replica/incoming_stream.h"
#include "tier/value_load.h"

namespace cobnut::replication {

class TierWaits {
 public:
  // The waiting thread calls `goes_on` after each wait. REQUIRES: the server has a tier.
  TierWaits(Server& server, Replay& replay, const StreamPart& part, std::function<void()> goes_on)
      : server_(server), replay_(replay), part_(part), goes_on_(std::move(goes_on)) {}
  Status start();

  struct Cursor {
    size_t request;  // index into StreamPart::requests
    int db;          // the database that is selected at that request
  };
  // -- The next two require that the slice's shards are held, and that the thread may read options.
  // Loads the cold values of the transaction that begins at `at`, or schedules their load. The
  // transaction may run unless this returns a fault or is_due() is true. `slice_end` is the
  // index of the first request after the slice.
  tier::Fault prepare(Cursor at, size_t slice_end);
  // Moves values of the `held` shards to disk, to stay within maxmemory. Call it after each slice.
  void demote(std::span<Shard* const> held);

  // Returns whether the replica must wait for the disk before it applies anything more.
  bool is_due() const { return needs_loads_ || is_behind_; }
  void begin_wait();  // Starts the wait on the waiting thread. REQUIRES: no shard is held.
  void end_part();

 private:
  // Maximum number of requests that one read-ahead scans while the shards are held.
  static constexpr size_t kRequestsAheadMax = 1024;

  using Visit = std::function<void(const Keyspace& home, const Entry& stub)>;
  void read_ahead(Cursor from, size_t slice_end);
  Cursor visit_transaction(Cursor at, const Visit& visit);
  void visit_request(std::span<const Bytes> argv, int db, const Visit& visit);
  size_t loaded_bytes_max() const;
  void run();

  Server& server_;
  Replay& replay_;
  const StreamPart& part_;
  const std::function<void()> goes_on_;

  ReadAhead ahead_;
  size_t ahead_until_ = 0;  // index of the first request that `ahead_` does not cover
  std::vector<tier::LoadPointer> current_;  // the loaded values of the running transaction
  bool needs_loads_ = false;
  bool is_behind_ = false;  // whether values must move to disk, but no write buffer is free

  std::atomic<bool> is_wait_requested_{false};
  Worker worker_;
};

}  // namespace cobnut::replication
