// What a replica waits for between two slices of its Applier: the cold values that the next
// commands need, and write buffers for those that it demotes. A thread of its own does the waiting,
// so that the loops serve their clients and the replication thread answers its peers.
//
// A transaction has its values before it begins. So a fault of the disk stops the replica between
// two transactions. A command outside of MULTI counts as one.
//
// Owner: the thread that has the Applier's part.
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
  // The thread calls `goes_on` after each wait. REQUIRES: the server has a tier.
  TierWaits(Server& server, Replay& replay, const StreamPart& part, std::function<void()> goes_on)
      : server_(server), replay_(replay), part_(part), goes_on_(std::move(goes_on)) {}
  Status start();

  struct Cursor {
    size_t request;  // an index into the part
    int db;          // the database that is selected there
  };
  // -- REQUIRES: the shards of a slice are held, and the thread reads options
  // Gets the values of the transaction that begins here. It may run unless there is a fault, or a
  // wait is_due(). `slice_end`: the request after the slice.
  tier::Fault prepare(Cursor at, size_t slice_end);
  void demote(std::span<Shard* const> held);  // after each slice

  bool is_due() const { return needs_loads_ || is_behind_; }  // nothing may be applied now
  void begin_wait();                                          // REQUIRES: no shard is held
  void end_part();

 private:
  // One read-ahead scans so many, with the shards held.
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
  size_t ahead_until_ = 0;                  // the first request that ahead_ does not cover
  std::vector<tier::LoadPointer> current_;  // the values of the running transaction
  bool needs_loads_ = false;
  bool is_behind_ = false;  // values have to go down, and no write buffer is free

  std::atomic<bool> is_wait_requested_{false};
  Worker worker_;
};

}  // namespace cobnut::replication
