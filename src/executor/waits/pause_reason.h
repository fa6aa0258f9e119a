// Whether a request must wait before it runs: one table in pause_reason.cc, with one row for each
// reason. Every way to run a command asks it. A request that waits has had no effect yet. It is
// checked again after Server::resume_clients(), and may then wait for another reason.
//
// EXEC waits for whatever one of its queued commands would wait for, and a script for whatever its
// flags allow. So a transaction never waits half way.
//
// To add a reason, add a value to the list PauseReason (clients/pauses.h) and a row to the table.
// The row applies at every stage unless it names some. commands/client/pause_reason_test.cc checks
// that.
#pragma once

#include <cstdint>
#include <optional>

#include "clients/pauses.h"
#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

// Where a request is about to go.
enum class DispatchStage : uint8_t {
  kQueue = 1 << 0,    // into the queue of MULTI
  kBatch = 1 << 1,    // into a batch, whose shards are held
  kSolo = 1 << 2,     // to run by itself: a script, EXEC, a command that may block, and the like
  kGranted = 1 << 3,  // to run on any loop, after it has waited for a busy shard
  // To run on its own loop, which has its shards now: a step of a task, or a script.
  // Also back to its shards, after it was parked.
  kSlice = 1 << 4,
};

// The first of `pauses` for which the request waits. Callers use pause_reason().
std::optional<PauseReason> first_pause_reason(DispatchStage stage, PauseSet pauses,
                                              const Request& request, Server& server,
                                              int64_t now_ms);

// Nothing: the request may go on. That lasts only while its shards are held. `now_ms` is monotonic.
// REQUIRES: the command is known.
[[gnu::always_inline]] inline std::optional<PauseReason> pause_reason(DispatchStage stage,
                                                                      const Request& request,
                                                                      Server& server,
                                                                      int64_t now_ms) {
  PauseSet pauses = server.pauses.now();
  if ((stage == DispatchStage::kSolo || stage == DispatchStage::kSlice) &&
      server.channels.is_full())
    pauses.add(PauseReason::kSubscribersBehind);
  // A loop notices a lapsed lease when its turn begins, and a grant may come much later.
  if ((stage == DispatchStage::kGranted || stage == DispatchStage::kSlice) &&
      server.cluster.enabled())
    pauses.add(PauseReason::kLeaseLapsed);
  if (pauses.empty()) [[likely]]
    return std::nullopt;
  return first_pause_reason(stage, pauses, request, server, now_ms);
}

WaitKind wait_kind_of(PauseReason reason);  // REQUIRES: it is a reason for which requests wait

}  // namespace cobnut
