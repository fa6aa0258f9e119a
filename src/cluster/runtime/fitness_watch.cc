#include "cluster/runtime/fitness_watch.h"

#include <sys/eventfd.h>

#include <utility>

#include "base/descriptor.h"
#include "config/durations.h"
#include "executor/locks/shard_guard.h"
#include "server_state/disk_use.h"
#include "server_state/server.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kProbeEveryMs = 200;
constexpr int64_t kLongHoldMs = 500;
constexpr int64_t kLackLastsMs = 900;
// After a longer gap between two looks, the whole process was suspended.
constexpr int64_t kSuspendedMs = 1000;

}  // namespace

Fitness FitnessWatch::look(const CopyInfo& copy, int64_t now_ms) {
  if (now_ms - std::exchange(looked_ms_, now_ms) > kSuspendedMs) progress_ms_ = probed_ms_ = now_ms;
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kBus);
  const int64_t busy_ms = parse_duration_ms(server_.options.current().failover_on_busy).value_or(0);
  if (disk_hangs(copy, now_ms)) return Fitness::kDiskHangs;
  if (busy_ms > 0 && is_busy(busy_ms, now_ms)) return Fitness::kBusy;
  if (lacks_descriptors(now_ms)) return Fitness::kLacksDescriptors;
  if (refuses_writes() || holds_writers_for_long(now_ms)) return Fitness::kRefusesWrites;
  return copy.stalls ? Fitness::kStalls : Fitness::kFit;
}

// Connections leave some descriptors to files. So this needs a lowered limit, or a machine whose
// table of open files is full. One descriptor that is free for a moment does not end the lack.
bool FitnessWatch::lacks_descriptors(int64_t now_ms) {
  if (!Descriptor(eventfd(0, EFD_CLOEXEC)).is_open()) lacks_until_ms_ = now_ms + kLackLastsMs;
  return now_ms < lacks_until_ms_;
}

bool FitnessWatch::refuses_writes() const {
  const WriteGuards& guards = server_.write_guards;
  return (guards.has(WriteGuard::kLog) && !server_.aof.log->refusal(DiskUse::kGrow).empty()) ||
         (guards.has(WriteGuard::kSaver) && server_.saving.saver->refuses_writes());
}

// A master's hold may end in a refusal, so it counts towards the node timeout.
bool FitnessWatch::holds_writers_for_long(int64_t now_ms) const {
  const int64_t since_ms = server_.aof.holds_since_ms.load();
  return since_ms != 0 && now_ms - since_ms >= kLongHoldMs &&
         !server_.replication.is_replica.load();
}

// Replies wait for the kernel. They wait for a sync only with appendfsync always, or for a roster.
bool FitnessWatch::disk_hangs(const CopyInfo& copy, int64_t now_ms) {
  const AppendOnlyLogState& aof = server_.aof;
  const uint64_t appended = aof.on.load() ? aof.log->appended() : 0;
  const uint64_t in_kernel = aof.in_kernel.load(), durable = aof.durable.load();
  const uint64_t needs_sync = aof.gates_replies.load() ? appended : copy.roster_position;
  const bool write_stands =
      std::exchange(in_kernel_, in_kernel) == in_kernel && in_kernel < appended;
  const bool sync_stands =
      std::exchange(durable_, durable) == durable && durable < std::min(needs_sync, appended);
  if (!aof.write_ok.load() || !(write_stands || sync_stands)) progress_ms_ = now_ms;
  return now_ms - progress_ms_ >= kDiskHangsMs;
}

// Each shard gets a probe of its own, so that a busy shard holds up no other.
bool FitnessWatch::is_busy(int64_t limit_ms, int64_t now_ms) {
  if (unprobed_->load() > 0) return now_ms - probed_ms_ >= limit_ms;
  if (now_ms - probed_ms_ < kProbeEveryMs) return false;
  probed_ms_ = now_ms;
  unprobed_->store(server_.shards.size());
  for (size_t i = 0; i < server_.shards.size(); i++)
    post_with_shard(server_, i, [unprobed = unprobed_] { unprobed->fetch_sub(1); });
  return false;
}

}  // namespace cobnut::cluster
