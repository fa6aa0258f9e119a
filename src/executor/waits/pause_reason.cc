#include "executor/waits/pause_reason.h"

#include <initializer_list>

#include "clients/transaction.h"
#include "executor/admission/admission_request.h"
#include "executor/admission/request_keys.h"
#include "executor/waits/slot_waits.h"

namespace cobnut {
namespace {

// A request, and what the rows look at.
struct WaitRequest {
  const Request& request;
  Server& server;
  uint64_t flags;  // of the command; for EXEC also of all that is queued
  int64_t now_ms;
};

// ---- who waits

bool may_write(const WaitRequest& w) { return (w.flags & (kWrite | kMayReplicate)) != 0; }

bool is_paused(const WaitRequest& w) {
  const ClientPause::Kind kind = w.server.pause.kind_at(w.now_ms);
  return kind == ClientPause::Kind::kAll || (kind == ClientPause::Kind::kWrites && may_write(w));
}

// During FAILOVER both servers are replicas for a moment, and would send a reader to and fro.
bool needs_master(const WaitRequest& w) {
  const Client& client = w.request.session->client;
  return may_write(w) || (client.routed && !client.reads_replica && (w.flags & kReadonly) &&
                          w.server.replication.is_replica.load());
}

bool may_need_memory(const WaitRequest& w) {
  constexpr uint64_t kWritingScript = kRests | kMayReplicate;
  const bool may_promote = (w.flags & kWrite) && w.server.maps.tiered() != 0 &&
                           !w.request.spec->key_flags.has(KeyFlags::kRm | KeyFlags::kIgnoresValue);
  if (may_promote) return true;
  return (w.flags & kDenyOom) != 0 || (w.flags & kWritingScript) == kWritingScript ||
         (w.request.spec->prefix != nullptr && (w.flags & kMayReplicate));
}

// A script and a walk over a prefix may write to any key. EXEC, MOVE and COPY may use any database.
bool may_grow_tiered_map(const WaitRequest& w) {
  const CommandSpec& spec = *w.request.spec;
  if (!may_need_memory(w) || !routable(&spec, w.request.args.words())) return false;
  if ((w.flags & (kRests | kMovesKey | kCopiesKey)) || spec.route == Route::kQueued ||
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
bool may_feed_slow_index(const WaitRequest& w) {
  if (!may_write(w) || !routable(w.request.spec, w.request.args.words())) return false;
  bool may = (w.flags & kRests) || w.request.spec->prefix != nullptr;
  for_each_command(w.request, [&](const CommandSpec& spec, const Args& args) {
    for_each_key(spec, args,
                 [&](const Key& key) { may = may || !w.server.search->keeps_up_with(key.bytes); });
  });
  return may;
}

bool may_feed_slow_target(const WaitRequest& w) {
  return may_write(w) && uses_throttled_slot(w.request, w.server);
}

bool meets_closed_slot(const WaitRequest& w) { return uses_closed_slot(w.request, w.server); }

bool lacks_lease(const WaitRequest& w) { return needs_lapsed_lease(w.request, w.server, w.now_ms); }

// The flags of a script do not tell whether it publishes, so it does not wait.
bool may_publish(const WaitRequest& w) {
  constexpr uint64_t kPublishes = kPubsub | kMayReplicate;
  return (w.flags & kPublishes) == kPublishes ||
         ((w.flags & kWrite) && (w.server.notifications.on() || w.server.tracking.on()));
}

// ---- the table

constexpr uint8_t wait_ways(std::initializer_list<WaitWay> some) {
  uint8_t all = 0;
  for (const WaitWay way : some) all |= static_cast<uint8_t>(way);
  return all;
}

constexpr uint8_t kEveryWay = UINT8_MAX;
// A command that has waited for a busy shard was allowed before the hold began, and may still run.
// Each client has at most one such command.
constexpr uint8_t kFromInput =
    wait_ways({WaitWay::kQueue, WaitWay::kBatch, WaitWay::kAlone, WaitWay::kSlice});

struct WaitRule {
  Hold hold;
  bool (*stops)(const WaitRequest&);  // asked only while the hold is set
  uint8_t ways = kEveryWay;
};
constexpr WaitRule kWaitRules[] = {
    {Hold::kClientPause, is_paused, kFromInput},
    {Hold::kLogBehind, may_write, kFromInput},
    {Hold::kReplicasBehind, may_write, kFromInput},
    {Hold::kSaverBehind, may_write, kFromInput},
    {Hold::kFailover, needs_master, kFromInput},
    {Hold::kClusterFailover, may_write, kFromInput},
    {Hold::kEvictionBehind, may_need_memory, kFromInput},
    {Hold::kMapBehind, may_grow_tiered_map, kFromInput},
    {Hold::kIndexBehind, may_feed_slow_index, kFromInput},
    {Hold::kTargetBehind, may_feed_slow_target, kFromInput},
    {Hold::kClosedSlots, meets_closed_slot},
    {Hold::kLeaseLapsed, lacks_lease},
    {Hold::kSubscribersBehind, may_publish, wait_ways({WaitWay::kAlone, WaitWay::kSlice})},
};

constexpr bool has_row_for_each_reason() {
  size_t next = 0;
  for (const WaitRule& rule : kWaitRules) {
    if (static_cast<size_t>(rule.hold) != next++) return false;
  }
  return next == kWaitReasons;
}
static_assert(has_row_for_each_reason(), "each reason to wait needs a row, in the order of Hold");

}  // namespace

std::optional<Hold> first_wait_reason(WaitWay way, HoldSet holds, const Request& request,
                                      Server& server, int64_t now_ms) {
  const uint64_t flags = flags_of(*request.spec, request.args.words()) | queued_flags(request);
  // A client that will get NOAUTH need not wait for it. Only its own loop may read its session.
  if (way != WaitWay::kGranted &&
      !AdmissionRequest{request, request.session->client, server, nullptr, flags}
           .is_authenticated())
    return std::nullopt;
  const WaitRequest asked{request, server, flags, now_ms};
  for (const WaitRule& rule : kWaitRules) {
    const bool is_asked = (rule.ways & static_cast<uint8_t>(way)) != 0 && holds.has(rule.hold);
    if (is_asked && rule.stops(asked)) return rule.hold;
  }
  return std::nullopt;
}

}  // namespace cobnut
