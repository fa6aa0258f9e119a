// Call::run() admits a request, and the functions perform*() run it. Each of them adds one feature,
// so a request pays only for those that are on. An arrow is a call, and its label says when.
//
//   perform_importing        the client imports keys
//     -> perform
//   perform                  where every admitted request begins
//     -> perform_plain           nothing records changes, and there is no tier or store
//     -> perform_recorded_read   a usual read beside a log or replicas
//     -> perform_watched         all other requests
//   perform_watched          chooses the gates
//     -> perform_with_tier       a key may be cold
//     -> perform_with_stores     a key may need its store
//     -> perform_command         no gate is needed, or perform_plain if nothing records changes
//   perform_with_tier        loads cold values
//     -> perform_with_stores     a key may need its store too
//     -> perform_whole           otherwise
//   perform_with_stores      loads absent keys
//     -> perform_whole
//   perform_whole            puts the loaded cold values in place
//     -> perform_command
//   perform_command          runs the command's function
//     -> perform_recorded
//   perform_recorded         records the changes, also those for a blocked client
//     -> perform_with_old_values   a store or a keyspace event needs the values from before
#include "executor/call.h"

#include <optional>

#include "base/assert.h"
#include "base/ticks.h"
#include "command_api/changes/effects.h"
#include "command_api/command.h"
#include "command_api/key_access.h"
#include "executor/admission/admitted_keys.h"
#include "executor/admission/request_keys.h"
#include "executor/event_details.h"
#include "executor/import_scope.h"
#include "executor/stats/command_clock.h"
#include "executor/stores/store_changes.h"
#include "executor/stores/store_gate.h"
#include "executor/tier/tier_gate.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/plain_pops.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/read_context.h"
#include "keyspace/scopes.h"

namespace cobnut {
namespace {

[[gnu::always_inline]] inline void run_audited(Context& cx, const Args& args) {
#if COBNUT_DEBUG_ASSERTS
  const KeyAudit audit(admitted_keys(cx.spec, args));
#endif
  cx.spec.run(cx, args);
}

// With `ttl-on write`, every write command restarts the TTL of its keys. Effects sees the keys that
// have changed. This function adds the unchanged ones, such as the key of an SADD whose member
// already exists.
// REQUIRES: the command has run, the shards of all its keys are held, and cx.keys.effects() is set.
[[gnu::noinline]] void note_map_writes(Context& cx, Args args) {
  DEBUG_ASSERT(cx.keys.effects() != nullptr);
  const CommandSpec& spec = cx.spec;
  const bool repeats = cx.client.replays || cx.keys.expiry_cutoff_ms() == kBeforeAllExpiry;
  if (!(spec.flags & kWrite) || repeats || cx.reply.failed() || !speaks_for_client(spec)) return;
  // These change nothing only if a condition fails. SET NX must not take the TTL from another
  // client's lock, so they restart only a TTL that is the map's already.
  const bool is_conditional =
      (spec.type == Type::kString && !(spec.flags & kEditsBits)) || spec.type == Type::kEnd;
  for_each_access(spec, args, cx.keys.db(), [&](const KeyAccess& access) {
    if (access.flags().has(KeyFlags::kRo)) return;
    const Key key = access.key();
    Keyspace& home = cx.keys.at(key);
    const MapTable& maps = home.map_table();
    if (!(maps.sets().ttl_on_write & map_bit(maps.match(access.db, key.bytes)))) return;
    const Found found = home.peek(access.db, key);
    const bool spares_ttl = is_conditional || access.flags().has(KeyFlags::kIfAbsent);
    if (found && (!spares_ttl || found->has_map_ttl()))
      cx.keys.effects()->note_written(access.db, key);
  });
}

template <typename Function>
[[gnu::noinline]] void perform_with_old_values(Context& cx, const Args& args, Function function) {
  const bool has_stores = cx.server.write_guards.has(WriteGuard::kStores);
  OldValues old = has_stores ? old_values_of(cx, args) : OldValues();
  std::optional<EventDetails> details;
  if (cx.server.write_guards.has(WriteGuard::kEventDetails)) details.emplace(cx, args);
  function(cx);
  if (details) details->add_to_changes();
  if (has_stores) note_store_changes(cx, args, std::move(old));
}

// A script's KEYS do not count, since each command that it calls notes its own keys.
// REQUIRES: cx.keys.effects() is set.
[[gnu::noinline]] void note_tracked_reads(Context& cx, const Args& args) {
  if ((cx.spec.flags & (kReadonly | kMayYield)) != kReadonly) return;
  for_each_key(cx.spec, args,
               [&](const Key& key) { cx.keys.effects()->note_read(cx.client.id, key); });
}

}  // namespace

[[gnu::cold]] Outcome Call::refuse(CallSite site, Bytes error) {
  site == CallSite::kScript ? reply.error(error) : reply_refusal(request_, error, reply);
  return refused_outcome(request_);
}

[[gnu::always_inline]] inline Context Call::context() {
  const CommandSpec& spec = *request_.spec;
  // The session is nullptr for other routes, even if it is available. So a command that uses its
  // session by mistake fails each time, and not only when its shard is busy.
  const bool at_home = spec.route == Route::kLoop || (spec.flags & kAtHome) != 0;
  return {spec, client_, keys, reply, server_, at_home ? request_.session : nullptr};
}

// Returns what the reply must wait for because of the command's keys. EXEC and scripts add nothing,
// because their inner commands do. A command that finds keys by itself may have touched any key.
Awaits Call::awaits_of_keys(const Effects& effects) const {
  const CommandSpec& spec = *request_.spec;
  if (spec.route == Route::kLoop || spec.route == Route::kQueued || (spec.flags & kMayYield))
    return kAwaitsNothing;
  if (spec.keys.first == 0 || (spec.flags & kUsesOtherKeys)) return kAwaitsAll;
  Awaits awaits = kAwaitsNothing;
  for_each_key(spec, request_.args, [&](const Key& key) {
    awaits |= effects.maps().policy_of(keys.db(), key.bytes).awaits;
  });
  return awaits;
}

template <typename Function>
Outcome Call::perform_recorded(Function function) {
  Context cx = context();
  Effects* const effects = keys.effects();
  if (effects != nullptr) effects->begin_command(client_.id);
  if (effects != nullptr && server_.write_guards.needs_old_values()) [[unlikely]] {
    perform_with_old_values(cx, request_.args, function);
  } else {
    function(cx);
  }
  if (effects == nullptr) return Outcome::kRan;
  if (cx.spec.flags & (kPops | kPushes)) [[unlikely]] {
    end_queue_command(cx, request_);
  } else {
    effects->end_command(cx, request_.args);
  }
  if (effects->has_weaker_maps()) effects->note_touched(request_, awaits_of_keys(*effects));
  if (client_.tracks_reads) note_tracked_reads(cx, request_.args);
  return Outcome::kRan;
}

Outcome Call::perform_command() {
  return perform_recorded([this](Context& cx) {
    run_audited(cx, request_.args);
    if (keys.effects() != nullptr && keys.effects()->restarts_ttls())
      note_map_writes(cx, request_.args);
  });
}

[[gnu::always_inline]] inline Outcome Call::perform_plain() {
  Context cx = context();
  run_audited(cx, request_.args);
  return Outcome::kRan;
}

// `tier` is nullptr if no value is cold.
Outcome Call::perform_whole(const ScriptRights* script, TierGate* tier) {
  if (tier == nullptr || tier->swap_in()) return perform_command();
  return refuse(script != nullptr ? CallSite::kScript : CallSite::kRun, tier->error());
}

[[gnu::noinline]] Outcome Call::perform_with_stores(const ScriptRights* script, RequestWait* wait,
                                                    TierGate* tier) {
  const AdmissionRequest attempt{request_, client_, server_, &keys, 0, script};
  StoreGate gate(attempt, wait);
  const StoreGate::Verdict verdict = gate.open();
  if (verdict == StoreGate::Verdict::kWaits) return Outcome::kWaits;
  if (verdict == StoreGate::Verdict::kRefused)
    return refuse(script != nullptr ? CallSite::kScript : CallSite::kRun, gate.error());
  const Outcome outcome = perform_whole(script, tier);
  gate.close();
  return outcome;
}

[[gnu::always_inline]] inline bool Call::needs_stores() {
  return server_.write_guards.has(WriteGuard::kStores) && !client_.replays &&
         !needs_no_store(request_, keys, server_);
}

// The tier comes first, since a store can load a key that was evicted for its damage.
[[gnu::noinline]] Outcome Call::perform_with_tier(const ScriptRights* script, RequestWait* wait) {
  const AdmissionRequest attempt{request_, client_, server_, &keys, 0, script};
  TierGate gate(attempt, wait);
  const TierGate::Verdict verdict = gate.open();
  if (verdict == TierGate::Verdict::kWaits) return Outcome::kWaits;
  if (verdict == TierGate::Verdict::kRefused)
    return refuse(script != nullptr ? CallSite::kScript : CallSite::kRun, gate.error());
  return needs_stores() ? perform_with_stores(script, wait, &gate) : perform_whole(script, &gate);
}

[[gnu::noinline]] Outcome Call::perform_watched(const ScriptRights* script, RequestWait* wait) {
  if (!server_.write_guards.has_gates() || keys.reading() != nullptr) return perform_command();
  if (server_.tier != nullptr && !needs_no_tier(request_, keys, server_))
    return perform_with_tier(script, wait);
  if (needs_stores()) return perform_with_stores(script, wait, nullptr);
  return keys.effects() != nullptr ? perform_command() : perform_plain();
}

// This is perform_command() for the usual read at a server with a log or replicas. It is recorded
// only for the keys that it finds expired.
[[gnu::noinline]] Outcome Call::perform_recorded_read() {
  Effects& effects = *keys.effects();
  Context cx = context();
  effects.begin_command(client_.id);
  run_audited(cx, request_.args);
  effects.end_command(cx, request_.args);
  return Outcome::kRan;
}

[[gnu::always_inline]] inline Outcome Call::perform(const ScriptRights* script, RequestWait* wait) {
  if (keys.effects() == nullptr && !server_.write_guards.has_gates()) [[likely]]
    return perform_plain();
  const bool is_usual_read = (request_.spec->flags & (kReadonly | kWrite)) == kReadonly &&
                             !server_.write_guards.has_gates() && !client_.tracks_reads &&
                             !keys.effects()->has_weaker_maps();
  return is_usual_read ? perform_recorded_read() : perform_watched(script, wait);
}

// A reader needs no scope, since it is retried with exclusive locks if it meets something that has
// expired.
[[gnu::noinline]] Outcome Call::perform_importing(const ScriptRights* script, RequestWait* wait) {
  const ImportScope importing(server_, request_, keys);
  return perform(script, wait);
}

[[gnu::noinline]] bool Call::read_needs_gate(const Key& key, bool is_there) const {
  const ReadContext& reading = *keys.reading();
  if (is_there && !request_.spec->key_flags.has(KeyFlags::kIgnoresValue) &&
      reading.has_found_stub(server_.shards.of(key.position).keyspace, keys.db(), key))
    return true;
  return server_.write_guards.has(WriteGuard::kStores) &&
         read_needs_store(server_, keys.db(), key, is_there, reading);
}

// Returns false if the request needs its shards exclusively. This is decided before the request
// runs, so nothing has to be undone.
[[gnu::noinline, gnu::flatten]] bool Call::prepare_reading() {
  DEBUG_ASSERT(request_.spec->flags & kShares);
  ReadContext& reading = *keys.reading();
  reading.begin_command(!client_.no_touch || (request_.spec->flags & kTouches));
  const bool has_gates = server_.write_guards.has_gates();
  for (size_t i = 0; i < request_.args.key_count(); i++) {
    const Key key = request_.args.key(i);
    const ReadContext::Lookup lookup =
        reading.prepare(server_.shards.of(key.position).keyspace, keys.db(), key);
    if (lookup == ReadContext::Lookup::kExpired) return false;
    const bool is_there = lookup == ReadContext::Lookup::kFound;
    if (!is_there && server_.notifications.notifies_misses()) return false;
    if (has_gates && read_needs_gate(key, is_there)) return false;
  }
  return true;
}

// A reader looks up its keys first, because admission needs them while their slot is migrating.
Outcome Call::run() {
  if (keys.reading() != nullptr && !prepare_reading()) return Outcome::kNeedsExclusive;
  const Bytes error = refusal_to_run(request_, client_, server_, keys);
  if (!error.empty()) [[unlikely]]
    return refuse(CallSite::kRun, error);
  return perform(nullptr, nullptr);
}

// Adds the command's shards to the NO-TOUCH scope. The commands inside EXEC and scripts each add
// their own, because TOUCH must still mark its keys.
void Call::add_own_shards(ModeScope& scope) {
  const CommandSpec& spec = *request_.spec;
  if (spec.route == Route::kQueued || (spec.flags & kMayYield)) return;
  // In a script, the channel of SPUBLISH and the key of MIGRATE are arguments without a lock.
  for (size_t i = 0; spec.route == Route::kKeys && i < request_.args.key_count(); i++)
    scope.add(keys.at(request_.args.key(i)));
  if (spec.route != Route::kCustom || keys.held() == nullptr) return;
  keys.held()->each([&](Shard& shard) { scope.add(shard.keyspace); });
}

Outcome Call::run(CallSite site, const ScriptRights* script, RequestWait* wait) {
  const bool is_reader = keys.reading() != nullptr;
  if (is_reader && !prepare_reading()) return outcome_ = Outcome::kNeedsExclusive;
  TransactionAdmission* const admission = script != nullptr ? script->admission : nullptr;
  const Bytes error = refusal(site, {request_, client_, server_, &keys, 0, script}, admission);
  if (!error.empty()) return outcome_ = refuse(site, error);
  ModeScope untouched(Keyspace::kNoTouch);
  if (client_.no_touch && !is_reader && !(request_.spec->flags & kTouches))
    add_own_shards(untouched);
  if (client_.imports && !is_reader) return outcome_ = perform_importing(script, wait);
  return outcome_ = perform(script, wait);
}

Outcome Call::run_timed(CallSite site, const ScriptRights* script, RequestWait* wait) {
  const uint64_t begin = ticks();
  run(site, script, wait);
  took_ns_ = ticks_to_ns(ticks() - begin, tick_scale());
  return outcome_;
}

Outcome Call::serve(const KeyTaker& taker, size_t key) {
  const uint64_t begin = ticks();
  const Bytes error = refusal(CallSite::kServe, {request_, client_, server_, &keys});
  if (!error.empty()) {
    refuse(CallSite::kServe, error);
  } else {
    OwnWrites own_writes(server_, keys);
    if (server_.maps.any_followed()) own_writes.begin_command(request_);
    perform_recorded([&](Context& cx) { taker.take(cx, request_.args, key); });
    own_writes.end_command(request_, false);
  }
  took_ns_ = ticks_to_ns(ticks() - begin, tick_scale());
  return outcome_ = Outcome::kRan;
}

void Call::account(CommandClock& clock, bool in_script) const {
  clock.account(request_, {.outcome = outcome_,
                           .ns = took_ns_,
                           .error_tag = reply.error_tag(),
                           .in_script = in_script});
}

}  // namespace cobnut
