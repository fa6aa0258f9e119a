// What INFO, /metrics, LATENCY DOCTOR and the console say about each kind of wait.
#pragma once

#include <array>
#include <string>

#include "metrics/wait_kind.h"

namespace cobnut {

struct WaitText {
  const char* label;  // in INFO and /metrics
  const char* what;   // It follows "waiting for".
  const char* advice;
};

// In the order of WaitKind.
inline constexpr auto kWaitTexts = std::to_array<WaitText>({
    {"lock", "locked keys",
     "A slow command holds their lock stripes, or many scripts take turns. SLOWLOG shows a slow "
     "command when it has ended."},
    {"execution", "their own commands", "SLOWLOG GET names the commands that took long."},
    {"busy_thread", "a busy thread",
     "Their thread ran other commands. SLOWLOG GET names slow ones. If it has none, the server "
     "lacks threads or CPU."},
    {"pause", "CLIENT PAUSE to end", "A client has paused the server."},
    {"failover", "a failover or shutdown",
     "A replica has to catch up first, or master-port reaches no master. Check that all servers "
     "run."},
    {"lease", "the other nodes to confirm this master",
     "Check whether this node reaches the others."},
    {"disk", "the disk", "It does not keep up with the writes. Check the drive."},
    {"replicas", "replicas", "A replica is slow or unreachable. Check it and its network."},
    {"eviction", "free memory",
     "Clients write faster than eviction or the tier makes room, or searches wait for the memory "
     "of other searches."},
    {"index", "a search index",
     "The index is still being built, clients write faster than their keys are indexed, or another "
     "master is slow to search its part."},
    {"migration", "a slot migration", "Check the node that receives the keys."},
    {"subscribers", "subscribers", "Clients publish faster than messages are delivered."},
    {"store", "a store", "Its database is slow or unreachable. See MAP.STORE."},
    {"tier", "cold values", "The disk of the tier is slow. Check the drive."},
});
static_assert(kWaitTexts.size() == kWaitKinds);

constexpr const WaitText& wait_text(WaitKind kind) { return kWaitTexts[static_cast<size_t>(kind)]; }

// How requests have spent their time, such as "waiting for a store".
inline std::string activity_in_words(WaitKind kind) {
  if (kind == WaitKind::kExecution) return "executing";
  return std::string("waiting for ") + wait_text(kind).what;
}

}  // namespace cobnut
