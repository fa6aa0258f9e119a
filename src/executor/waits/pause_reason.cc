#include "executor/waits/pause_reason.h"

#include <utility>

#include "clients/transaction.h"
#include "executor/admission/admission_request.h"
#include "executor/admission/request_keys.h"
#include "executor/waits/slot_waits.h"

namespace cobnut {
namespace {

// A request, and what the rows look at.
struct PauseCandidate {
  const Request& request;
  Server& server;
  uint64_t flags;  // the command's flags; for EXEC also those of all queued commands
  int64_t now_ms;
  DispatchStage stage;
};

// ---- who waits

bool may_write(const PauseCandidate& w) { return (w.flags & (kWrite | kMayReplicate)) != 0; }

bool is_paused(const PauseCandidate& w) {
  const ClientPause::Kind kind = w.server.client_pause.kind_at(w.now_ms);
  return kind == ClientPause::Kind::kAll || (kind == ClientPause::Kind::kWrites && may_write(w));
}

// During FAILOVER both servers are replicas for a moment, and would send a reader to and fro. A
// read that has waited for a busy shard runs, because only its own loop may look at its session.
bool needs_master(const PauseCandidate& w) {
  if (may_write(w)) return true;
  if (w.stage == DispatchStage::kGranted) return false;
  const Client& client = w.request.session->client;
  return client.routed && !client.reads_replica && (w.flags & kReadonly) &&
         w.server.replication.is_replica.load();
}

bool may_need_memory(const PauseCandidate& w) {
  constexpr uint64_t kWritingScript = kMayYield | kMayReplicate;
  const bool may_promote = (w.flags & kWrite) && w.server.maps.tiered() != 0 &&
                           !w.request.spec->key_flags.has(KeyFlags::kRm | KeyFlags::kIgnoresValue);
  if (may_promote) return true;
  return (w.flags & kDenyOom) != 0 || (w.flags & kWritingScript) == kWritingScript ||
         (w.request.spec->prefix != nullptr && (w.flags & kMayReplicate));
}

// A script and a walk over a prefix may write to any key. EXEC, MOVE and COPY may use any database.
bool may_grow_tiered_map(const PauseCandidate& w) {
  const CommandSpec& spec = *w.request.spec;
  if (!may_need_memory(w) || !routable(&spec, w.request.args.argv())) return false;
  if ((w.flags & (kMayYield | kMovesKey | kCopiesKey)) || spec.route == Route::kQueued ||
      spec.prefix != nullptr)
    return true;
  const MapTablePointer maps = w.server.maps.table();
  bool may = false;
  for_each_key(spec, w.request.args, [&](const Key& key) {
    const MapPolicy& policy = maps->policy_of(w.request.session->client.db, key.bytes);
    may |= policy.is_tiered && policy.max_bytes > 0;
  });
  return may;
}

// A script and a walk over a prefix may write to any key.
bool may_feed_slow_index(const PauseCandidate& w) {
  if (!may_write(w) || !routable(w.request.spec, w.request.args.argv())) return false;
  bool may = (w.flags & kMayYield) || w.request.spec->prefix != nullptr;
  for_each_command(w.request, [&](const CommandSpec& spec, const Args& args) {
    for_each_key(spec, args,
                 [&](const Key& key) { may = may || !w.server.search->keeps_up_with(key.bytes); });
  });
  return may;
}

bool may_feed_slow_target(const PauseCandidate& w) {
  return may_write(w) && uses_throttled_slot(w.request, w.server);
}

bool meets_closed_slot(const PauseCandidate& w) { return uses_closed_slot(w.request, w.server); }

bool lacks_lease(const PauseCandidate& w) {
  const bool is_gathered = w.stage == DispatchStage::kBatch || w.stage == DispatchStage::kSolo;
  return needs_lapsed_lease(w.request, w.server, w.now_ms, is_gathered);
}

bool may_meet_former_keys(const PauseCandidate& w) {
  return !w.server.replication.is_replica.load() &&
         routable(w.request.spec, w.request.args.argv()) && uses_data(w.request);
}

// The flags of a script do not tell whether it publishes, so it does not wait.
bool may_publish(const PauseCandidate& w) {
  constexpr uint64_t kPublishes = kPubsub | kMayReplicate;
  return (w.flags & kPublishes) == kPublishes ||
         ((w.flags & kWrite) && (w.server.notifications.on() || w.server.tracking.on()));
}

// ---- the table

constexpr uint8_t wait_stages(auto... stages) { return (std::to_underlying(stages) | ...); }

constexpr uint8_t kEveryStage = UINT8_MAX;
// A command that has waited for a busy shard was allowed before the pause began, and may still run.
// Each client has at most one such command. A pause that makes the offset final must stop it too.
// So must the AOF's pause, because those commands together could fill the disk (W14).
constexpr uint8_t kFromInput = wait_stages(DispatchStage::kQueue, DispatchStage::kBatch,
                                           DispatchStage::kSolo, DispatchStage::kSlice);

struct PauseRule {
  PauseReason reason;
  WaitKind kind;
  bool (*stops)(const PauseCandidate&);  // called only while this pause reason is set
  uint8_t stages = kEveryStage;
};
constexpr PauseRule kWaitRules[] = {
    {PauseReason::kClientPause, WaitKind::kPause, is_paused},
    {PauseReason::kLogBehind, WaitKind::kDisk, may_write},
    {PauseReason::kReplicasBehind, WaitKind::kReplicas, may_write, kFromInput},
    {PauseReason::kSaverBehind, WaitKind::kDisk, may_write, kFromInput},
    {PauseReason::kFailover, WaitKind::kFailover, needs_master},
    {PauseReason::kClusterFailover, WaitKind::kFailover, may_write},
    {PauseReason::kEvictionBehind, WaitKind::kMemory, may_need_memory, kFromInput},
    {PauseReason::kMapBehind, WaitKind::kMemory, may_grow_tiered_map, kFromInput},
    {PauseReason::kIndexBehind, WaitKind::kIndex, may_feed_slow_index, kFromInput},
    {PauseReason::kTargetBehind, WaitKind::kMigration, may_feed_slow_target, kFromInput},
    {PauseReason::kClosedSlots, WaitKind::kMigration, meets_closed_slot},
    {PauseReason::kLeaseLapsed, WaitKind::kLease, lacks_lease},
    {PauseReason::kFormerStores, WaitKind::kStore, may_meet_former_keys},
    {PauseReason::kSubscribersBehind, WaitKind::kSubscribers, may_publish,
     wait_stages(DispatchStage::kSolo, DispatchStage::kSlice)},
};

constexpr bool has_row_for_each_reason() {
  size_t next = 0;
  for (const PauseRule& rule : kWaitRules) {
    if (static_cast<size_t>(rule.reason) != next++) return false;
  }
  return next == kPostponingReasons;
}
static_assert(has_row_for_each_reason(), "each reason to wait needs a row, as in PauseReason");

}  // namespace

WaitKind wait_kind_of(PauseReason reason) { return kWaitRules[static_cast<size_t>(reason)].kind; }

std::optional<PauseReason> first_pause_reason(DispatchStage stage, PauseSet pauses,
                                              const Request& request, Server& server,
                                              int64_t now_ms) {
  const uint64_t flags = flags_of(*request.spec, request.args.argv()) | queued_flags(request);
  // A client that will get NOAUTH need not wait for it. Only its own loop may read its session.
  if (stage != DispatchStage::kGranted &&
      !AdmissionRequest{request, request.session->client, server, nullptr, flags}
           .is_authenticated())
    return std::nullopt;
  const PauseCandidate asked{request, server, flags, now_ms, stage};
  for (const PauseRule& rule : kWaitRules) {
    const bool is_asked =
        (rule.stages & static_cast<uint8_t>(stage)) != 0 && pauses.has(rule.reason);
    if (is_asked && rule.stops(asked)) return rule.reason;
  }
  return std::nullopt;
}

}  // namespace cobnut
