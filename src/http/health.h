// The answers of /health/live and /health/ready. They read only atomics and leaf mutexes, so they
// come while all loops are busy. Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "http/http_message.h"
#include "server_state/lifecycle.h"
#include "server_state/server.h"

namespace cobnut::http {

// Notices a loop that turns no more. The timer of an idle loop turns it at least every 10 s.
class LoopWatchdog {
 public:
  static constexpr int64_t kStallMs = 60'000;

  // About once a second. A loop may stand still while the server loads or stops, and in SAVE.
  void look(std::span<const LoopCounters> loops, const Lifecycle& lifecycle, int64_t now_ms);
  std::optional<size_t> stalled_loop() const { return stalled_; }

 private:
  struct Seen {
    uint64_t turns;
    int64_t since_ms;  // monotonic
  };
  std::vector<Seen> seen_;
  std::optional<size_t> stalled_;
};

enum class Readiness : uint8_t {
  kReady,
  kLoading,
  kSyncing,  // a replica that has no data yet, or a node that does not count as a copy yet
  kJoining,  // these three are those of NodeReadiness
  kStranded,
  kLeft,
  kStopping,
  kIndexing,     // only for the strict probe: searches still wait for a backfill
  kNoMajority,   // a member of a failover group that is cut off
  kBlockedPort,  // see GroupView::has_blocked_port
  kUnapplied,    // a member of a failover group that cannot apply some kept setting
  kVoteOnly,     // only for the probe for reads: a member that holds no keys
};

// A full disk, a slow script and a cluster that is down leave the server ready: it still answers
// clients, with data or with an error that says what is wrong. A member of a failover group
// stays ready during an election, because its master-port holds new connections meanwhile.
Readiness readiness_of(const Server& server);

HttpResponse answer_live(const LoopWatchdog& watch);
// A stranded node passes unless `is_strict`. Where nodes start one after the other, the nodes that
// it waits for start only when it is ready. A member that only votes passes unless `is_for_reads`.
HttpResponse answer_ready(const Server& server, bool is_strict, bool is_for_reads);

}  // namespace cobnut::http
