// Decides whether a request must wait before it runs. A table in pause_reason.cc has one row for
// each reason, and every way of running a command consults it. A request that waits has had no
// effect yet. It is checked again after Server::resume_clients(), and may then wait for another
// reason.
//
// EXEC waits if any of its queued commands would. A script waits if any command that its flags
// allow would. So a transaction never pauses halfway.
//
// To add a reason, add a value to PauseReason (clients/pauses.h) and a row to the table. A row
// applies at every stage, unless it lists specific stages. commands/client/pause_reason_test.cc
// checks that.
#pragma once

#include <cstdint>
#include <optional>

#include "clients/pauses.h"
#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

// The stage of dispatch at which a request is checked for pauses.
enum class DispatchStage : uint8_t {
  kQueue = 1 << 0,  // The request is about to be queued after MULTI.
  kBatch = 1 << 1,  // The request is about to join a batch, whose shards are held.
  kSolo = 1 << 2,   // The request is about to run alone, as scripts, EXEC and blocking commands do.
  kGranted = 1 << 3,  // The request has waited for a busy shard, and is about to run on any loop.
  // A step of a task, or a script, has got its shards and is about to run on its own loop. This
  // stage also applies when a parked request is sent back to its shards.
  kSlice = 1 << 4,
};

// Returns the first reason in `pauses` that makes the request wait. Call pause_reason() instead.
std::optional<PauseReason> first_pause_reason(DispatchStage stage, PauseSet pauses,
                                              const Request& request, Server& server,
                                              int64_t now_ms);

// Returns why the request must wait, or nullopt if it may run. That answer holds only while its
// shards are held. `now_ms` is monotonic. REQUIRES: the command is known.
[[gnu::always_inline]] inline std::optional<PauseReason> pause_reason(DispatchStage stage,
                                                                      const Request& request,
                                                                      Server& server,
                                                                      int64_t now_ms) {
  PauseSet pauses = server.pauses.now();
  if ((stage == DispatchStage::kSolo || stage == DispatchStage::kSlice) &&
      server.channels.is_full())
    pauses.add(PauseReason::kSubscribersBehind);
  // A loop notices an expired lease when its turn begins, but a queued request may get its shards
  // much later.
  if ((stage == DispatchStage::kGranted || stage == DispatchStage::kSlice) &&
      server.cluster.has_bus())
    pauses.add(PauseReason::kLeaseLapsed);
  if (pauses.empty()) [[likely]]
    return std::nullopt;
  return first_pause_reason(stage, pauses, request, server, now_ms);
}

WaitKind wait_kind_of(PauseReason reason);  // REQUIRES: `reason` is one that makes requests wait

}  // namespace cobnut
