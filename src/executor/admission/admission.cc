#include "executor/admission/admission.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <iterator>
#include <string>
#include <utility>

#include "base/errors.h"
#include "base/modules.h"
#include "base/text.h"
#include "clients/transaction.h"
#include "command_api/changes/effects.h"
#include "executor/admission/access_check.h"
#include "executor/admission/disk_use.h"
#include "executor/admission/redirects.h"
#include "executor/admission/request_keys.h"
#include "executor/admission/transaction_memory.h"
#include "executor/eviction/eviction.h"
#include "executor/eviction/map_limits.h"
#include "executor/eviction/request_shards.h"
#include "executor/tier/tier_gate.h"
#include "memory/reservation.h"
#include "server_state/cluster_errors.h"

namespace cobnut {
namespace {

constexpr size_t kNameShown = 128;  // bytes of client input that an error repeats, as Redis

// Keeps the text of an error that is made for one request.
[[gnu::cold]] Bytes say(std::string text) {
  static thread_local std::string kept;
  kept = std::move(text);
  return kept;
}

// ---- the checks: each returns an error, or nothing. Those that GET and SET pass are in line.

[[gnu::cold]] Bytes unknown_command(Args args) {
  if (const std::string name = to_upper(args[0].substr(0, kNameShown));
      std::ranges::count(kUnsupportedModuleCommands, name) > 0)
    return say("ERR " + name + " is not supported");
  std::string shown;
  for (size_t i = 1; i < args.size() && shown.size() < kNameShown; i++) {
    shown += "'";
    shown += args[i].substr(0, kNameShown - shown.size() + 1);
    shown += "' ";
  }
  const std::string name(args[0].substr(0, kNameShown));
  return say("ERR unknown command '" + name + "', with args beginning with: " + shown);
}

[[gnu::cold]] Bytes unknown_subcommand_error(Args args) {
  return say("ERR unknown subcommand '" + std::string(args[1].substr(0, kNameShown)) + "'. Try " +
             to_upper(args[0].substr(0, kNameShown)) + " HELP.");
}

[[gnu::cold]] Bytes wrong_arity(const CommandSpec& spec) {
  return say("ERR wrong number of arguments for '" + std::string(spec.name) + "' command");
}

[[gnu::always_inline]] inline Bytes is_known(const AdmissionRequest& attempt) {
  const CommandSpec* const spec = attempt.request.spec;
  if (spec == nullptr) return unknown_command(attempt.request.args);
  if (unknown_subcommand(*spec, attempt.request.args.size()))
    return unknown_subcommand_error(attempt.request.args);
  return {};
}

[[gnu::always_inline]] inline Bytes has_arity(const AdmissionRequest& attempt) {
  const CommandSpec& spec = *attempt.request.spec;
  const bool fits = spec.run != nullptr && arity_matches(spec, attempt.request.args.size());
  return fits ? Bytes() : wrong_arity(spec);
}

Bytes script_may_call(const AdmissionRequest& attempt) {
  const CommandSpec* const spec = attempt.request.spec;
  if (spec == nullptr) return err::kScriptUnknownCommand;
  if (!routable(spec, attempt.request.args.argv())) return err::kScriptArity;
  if ((spec->flags & kNoscript) && !attempt.script->every_command) return err::kNotInScript;
  if (attempt.script->reads_only && (spec->flags & (kWrite | kMayReplicate)))
    return err::kScriptReadsOnly;
  return {};
}

bool uses_only_named_keys(const CommandSpec& spec) {
  return spec.route <= Route::kKeys && !(spec.flags & kSearches);
}

Bytes script_keeps_to_its_key(const AdmissionRequest& attempt) {
  const auto& [db, its_key] = *attempt.script->only_key;
  const Args& args = attempt.request.args;
  bool is_kept = uses_only_named_keys(*attempt.request.spec) &&
                 (args.key_count() == 0 || attempt.client.db == db);
  for (size_t i = 0; i < args.key_count(); i++) is_kept &= args.key(i).bytes == its_key;
  const bool leaves_database = (attempt.flags() & kMovesKey) && (attempt.flags() & kUsesOtherKeys);
  return is_kept && !leaves_database ? Bytes() : err::kOtherThanItsKey;
}

// Without the script lock, only the shards of KEYS are held (I40). The check goes by slots, so its
// answer is the same with any number of shards.
Bytes script_declared_keys(const AdmissionRequest& attempt) {
  if (attempt.script->only_key) return script_keeps_to_its_key(attempt);
  if (!attempt.script->declared_keys_only) return {};
  if (!uses_only_named_keys(*attempt.request.spec)) return err::kScriptUndeclaredKey;
  for (size_t i = 0; i < attempt.request.args.key_count(); i++) {
    if (!std::ranges::binary_search(attempt.script->declared_slots,
                                    slot_of(attempt.request.args.key(i).position)))
      return err::kScriptUndeclaredKey;
  }
  return {};
}

[[gnu::always_inline]] inline Bytes is_authenticated(const AdmissionRequest& attempt) {
  return attempt.is_authenticated() ? Bytes() : err::kNoAuth;
}

[[gnu::noinline]] Bytes user_error(CallSite site, const AdmissionRequest& attempt) {
  if (const Bytes error = is_authenticated(attempt); !error.empty()) return error;
  std::string error = access_error(site, attempt);
  return error.empty() ? Bytes() : say(std::move(error));
}

template <CallSite site>
[[gnu::always_inline]] inline Bytes user_may_run(const AdmissionRequest& attempt) {
  return attempt.client.needs_acl_check ? user_error(site, attempt) : Bytes();
}

Bytes may_be_queued(const AdmissionRequest& attempt) {
  return (attempt.flags() & kNoMulti) ? err::kNotInMulti : Bytes();
}

[[gnu::noinline]] Bytes redirect_error(const AdmissionRequest& attempt) {
  std::string error = redirect(attempt);
  return error.empty() ? Bytes() : say(std::move(error));
}

[[gnu::always_inline]] inline Bytes belongs_here(const AdmissionRequest& attempt) {
  return attempt.client.routed ? redirect_error(attempt) : Bytes();
}

[[gnu::noinline]] Bytes member_error(const AdmissionRequest& attempt) {
  std::string error = refusal_of_member(attempt);
  return error.empty() ? Bytes() : say(std::move(error));
}

// Plain clients pay nothing for this check. It judges their requests when they are read, and only
// while PauseReason::kStaleData is set.
[[gnu::always_inline]] inline Bytes member_serves_data(const AdmissionRequest& attempt) {
  return attempt.server.cluster.group != nullptr ? member_error(attempt) : Bytes();
}

// Only the script's flags tell that it writes, which a replica leaves to its master.
Bytes script_writes_here(const AdmissionRequest& attempt) {
  return (attempt.flags() & kWrite) ? belongs_here(attempt) : Bytes();
}

// The next two are the halves of belongs_here(), for the commands of a script.
Bytes cluster_is_up(const AdmissionRequest& attempt) {
  return attempt.server.cluster.shows_slots() && attempt.server.cluster.is_down.load()
             ? belongs_here(attempt)
             : Bytes();
}

Bytes slots_are_here(const AdmissionRequest& attempt) {
  if (!attempt.client.routed) return {};
  std::string error = redirect_while_up(attempt);
  return error.empty() ? Bytes() : say(std::move(error));
}

// A string keeps the block of its argument, and other types copy it. A record is built, and then
// copied for the AOF or the replicas.
[[gnu::cold]] Bytes big_args_fit(const AdmissionRequest& attempt) {
  const Effects* const effects = attempt.keys != nullptr ? attempt.keys->effects() : nullptr;
  const size_t copies = (attempt.request.spec->type == Type::kString ? 0 : 1) +
                        (effects != nullptr && effects->wants_records() ? 2 : 0);
  const bool fits = reserve_for_turn(copies * arg_bytes(attempt.request.args));
  return fits ? Bytes() : lack_of_spare_memory();
}

[[gnu::always_inline]] inline Bytes has_memory(const AdmissionRequest& attempt) {
  if (!(attempt.flags() & kDenyOom) || attempt.client.over_limit) return {};
  if (attempt.server.options.current().maxmemory == 0) return {};
  if (!memory_admits(attempt.request, attempt.keys, attempt.server)) return err::kOutOfMemory;
  const Session* const session = attempt.request.session;
  return session != nullptr && session->input.has_big_args() ? big_args_fit(attempt) : Bytes();
}

// TierGate checks this for a command and for EXEC. A script's writes are not known that early.
Bytes script_may_promote(const AdmissionRequest& attempt) {
  if (attempt.client.over_limit || attempt.server.tier == nullptr || !grows_by_promotion(attempt))
    return {};
  return memory_admits(attempt.request, attempt.keys, attempt.server) ? Bytes() : err::kOutOfMemory;
}

Bytes process_holds_queue(const AdmissionRequest& attempt) {
  return reserve_for_queue(attempt) ? Bytes() : lack_of_spare_memory();
}

Bytes process_outlasts_transaction(const AdmissionRequest& attempt) {
  return transaction_may_continue(attempt) ? Bytes() : lack_of_spare_memory();
}

// The queue itself takes memory, whatever is in it.
Bytes queue_has_memory(const AdmissionRequest& attempt) {
  return memory_admits(attempt.request, nullptr, attempt.server) ? Bytes() : err::kOutOfMemory;
}

[[gnu::noinline]] Bytes write_error(const AdmissionRequest& attempt) {
  const WriteGuards& guards = attempt.server.write_guards;
  if (guards.has(WriteGuard::kLog)) {
    std::string refused = attempt.server.aof.log->refusal(disk_use_of(attempt));
    if (!refused.empty()) return say(std::move(refused));
  }
  if (guards.has(WriteGuard::kSaver) && attempt.server.saving.saver->refuses_writes())
    return err::kMisconf;
  const bool minds_copies =
      guards.has(WriteGuard::kReplication) || guards.has(WriteGuard::kBackups);
  if (const Bytes error = minds_copies ? attempt.server.replication.write_refusal() : Bytes();
      !error.empty())
    return error;
  if (!guards.has(WriteGuard::kMaps) || attempt.keys == nullptr) return {};
  std::string full = map_refusal(attempt);
  return full.empty() ? Bytes() : say(std::move(full));
}

// The disk may be full or have failed, this server may be a replica, or a map may be full.
[[gnu::always_inline]] inline Bytes takes_writes(const AdmissionRequest& attempt) {
  if (!(attempt.flags() & kWrite)) return {};
  // With a copy, `attempt` itself can stay in registers.
  return attempt.server.write_guards.any() ? write_error(AdmissionRequest(attempt)) : Bytes();
}

// In RESP2, messages can't be told from replies.
Bytes is_free_of_messages(const AdmissionRequest& attempt) {
  const Session& session = *attempt.request.session;
  if (!session.subscribed() || session.client.resp > 2 || (attempt.flags() & kWhileSubscribed))
    return {};
  return say("ERR Can't execute '" + std::string(attempt.request.spec->name) +
             "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
             "context");
}

// A replica without its master may have old data (replica-serve-stale-data). A read-only replica
// answers a write with READONLY instead.
Bytes data_are_fresh(const AdmissionRequest& attempt) {
  const bool may_be_old = attempt.script != nullptr || attempt.request.session->may_be_refused();
  const ReplicationState& replication = attempt.server.replication;
  if (!may_be_old || (attempt.flags() & kStale) || !replication.refuses_stale.load()) return {};
  if (attempt.script != nullptr) return "ERR Can not execute the command on a stale replica";
  return (attempt.flags() & kWrite) && replication.is_read_only.load() ? Bytes() : err::kMasterDown;
}

// The link may have broken since the commands were queued.
Bytes queue_gets_fresh_data(const AdmissionRequest& attempt) {
  if (!attempt.server.replication.refuses_stale.load()) return {};
  bool accepts_stale = true;
  for_each_command(attempt.request, [&](const CommandSpec& spec, const Args&) {
    accepts_stale &= (spec.flags & kStale) != 0;
  });
  return accepts_stale ? Bytes() : err::kMasterDown;
}

// EVAL and FCALL have kStale, since the flags of their script decide.
Bytes script_gets_fresh_data(const AdmissionRequest& attempt) {
  const bool is_refused =
      !(attempt.queued & kStale) && attempt.server.replication.refuses_stale.load();
  return is_refused ? err::kMasterDown : Bytes();
}

Bytes data_are_loaded(const AdmissionRequest& attempt) {
  if (!attempt.request.session->may_be_refused()) return {};
  const bool waits =
      attempt.server.lifecycle.decide(*attempt.request.spec) == Lifecycle::Decision::kRefused;
  return waits ? err::kLoadingData : Bytes();
}

// A master cannot drop the keys of former stores while its cluster is down, so nobody waits for it.
Bytes former_keys_can_go(const AdmissionRequest& attempt) {
  const Server& server = attempt.server;
  if (!attempt.request.session->may_be_refused() ||
      !server.pauses.has(PauseReason::kFormerStores) || !server.cluster.is_down.load() ||
      !server.cluster.shows_slots() || server.replication.is_replica.load())
    return {};
  return uses_data(attempt.request) ? err::kClusterDown : Bytes();
}

Bytes no_script_is_slow(const AdmissionRequest& attempt) {
  if (!attempt.request.session->may_be_refused()) return {};
  return !(attempt.flags() & kAllowBusy) && attempt.server.slow_scripts.any()
             ? busy_error(attempt.server)
             : Bytes();
}

[[gnu::always_inline]] inline Bytes monitors_no_keys(const AdmissionRequest& attempt) {
  return attempt.client.monitor && (attempt.flags() & (kWrite | kReadonly)) ? err::kMonitorNoKeys
                                                                            : Bytes();
}

// ---- the list

constexpr uint32_t sites(std::initializer_list<CallSite> some) {
  uint32_t all = 0;
  for (const CallSite site : some) all |= static_cast<uint32_t>(site);
  return all;
}

using enum CallSite;
constexpr uint32_t kNeedingMemory = sites({kRun, kTransaction, kScript, kServe});
constexpr uint32_t kWriting = sites({kRun, kQueue, kTransaction, kScriptStart, kScript, kServe});
constexpr uint32_t kOfArgs = ~sites({kTransaction, kScriptStart, kScript});

// How often a check runs for a transaction (I36).
enum class Frequency : uint8_t {
  // The answer depends only on the command, on its client, or on state that nobody can change
  // without the shards that the transaction holds.
  kEachCommand,
  // Another thread can change the answer at any time.
  kOnce,
};
using enum Frequency;

struct Check {
  Frequency frequency;
  uint32_t sites;
  Bytes (*error)(const AdmissionRequest&);
  bool passes_plain = false;  // a plain client always passes it: see is_plain()
};
constexpr Check kChecks[] = {
    {kEachCommand, sites({kScript}), script_may_call},
    {kEachCommand, kOfArgs, is_known},
    {kEachCommand, kOfArgs, has_arity},
    // Rights come later, so that ACL LOG sees a request once.
    {kEachCommand, sites({kRead}), is_authenticated},
    {kEachCommand, sites({kRun, kQueue, kServe}), user_may_run<kRun>, true},
    {kEachCommand, sites({kInTransaction}), user_may_run<kInTransaction>},
    {kEachCommand, sites({kScript}), user_may_run<kScript>},
    {kEachCommand, sites({kQueue}), may_be_queued},
    {kOnce, sites({kRun, kScript, kServe}), member_serves_data, true},
    {kOnce, sites({kRun, kQueue, kServe}), belongs_here, true},
    {kOnce, sites({kScriptStart}), script_writes_here},
    {kOnce, sites({kScript}), cluster_is_up},
    {kEachCommand, sites({kScript}), slots_are_here},
    {kEachCommand, sites({kScript}), script_declared_keys},
    {kOnce, kNeedingMemory, has_memory},
    {kOnce, sites({kTransaction}), process_holds_queue},
    {kOnce, sites({kScript}), script_may_promote},
    {kOnce, sites({kQueue}), queue_has_memory},
    {kOnce, kWriting, takes_writes},
    {kEachCommand, sites({kRead}), is_free_of_messages},
    {kOnce, sites({kRead, kScript}), data_are_fresh},
    {kOnce, sites({kTransaction}), queue_gets_fresh_data},
    {kOnce, sites({kScriptStart}), script_gets_fresh_data},
    {kOnce, sites({kRead}), data_are_loaded},
    {kOnce, sites({kRead}), member_serves_data},
    {kOnce, sites({kRead}), former_keys_can_go},
    {kOnce, sites({kRead}), no_script_is_slow},
    {kEachCommand, sites({kRun, kInTransaction, kScript}), monitors_no_keys},
    {kEachCommand, sites({kInTransaction, kScript}), process_outlasts_transaction},
};
static_assert(std::ranges::none_of(kChecks,
                                   [](const Check& check) {
                                     return check.frequency == kOnce &&
                                            (check.sites & sites({kInTransaction})) != 0;
                                   }),
              "EXEC is judged as a whole by kTransaction (I36)");

// ---- judging a transaction once

// Whether the check would let the request run if it needed no more memory or disk space.
[[gnu::cold]] bool passes_without_growth(const Check& check, const AdmissionRequest& attempt) {
  CommandSpec spec = *attempt.request.spec;
  spec.flags &= ~uint64_t{kDenyOom};
  const Request request{attempt.request.session, &spec, attempt.request.args};
  return check
      .error(
          {request, attempt.client, attempt.server, attempt.keys, attempt.queued, attempt.script})
      .empty();
}

// A script may catch the refusal of its first write. Its later writes must not run without it.
Bytes check_once(const Check& check, const AdmissionRequest& attempt,
                 TransactionAdmission& admission) {
  if (admission.is_granted) return {};
  const uint64_t refused = admission.refuses_only_growth ? kDenyOom : kWrite;
  if (!admission.refusal.empty() && (attempt.flags() & refused)) return admission.refusal;
  const Bytes error = check.error(attempt);
  if (error.empty() || !(attempt.flags() & kWrite)) return error;
  admission.refusal = error;
  // A refused EXEC has no later writes, and a second check would count at its map again.
  admission.refuses_only_growth =
      attempt.request.spec->route != Route::kQueued && passes_without_growth(check, attempt);
  return admission.refusal;
}

// Whether a request that has passed all checks admits the rest of its transaction. A write without
// keys, such as FLUSHALL, passes while the cluster is down. It must not admit writes with keys.
bool grants_admission(const AdmissionRequest& attempt) {
  if (!(attempt.flags() & kWrite)) return false;
  if (!attempt.server.cluster.shows_slots() || !attempt.server.cluster.is_down.load()) return true;
  bool has_keys = false;
  for_each_access(attempt, [&](const KeyAccess&) { has_keys = true; });
  return has_keys;
}

// ---- asking the list

// The checks of one way, one after the other and without a loop or a call.
template <CallSite site, bool kPlain, size_t... I>
[[gnu::always_inline]] inline Bytes first_error(const AdmissionRequest& attempt,
                                                TransactionAdmission* admission,
                                                std::index_sequence<I...>) {
  Bytes error;
  const auto passes = [&]<size_t i>(std::integral_constant<size_t, i>)
      __attribute__((always_inline)) {
    if constexpr ((kChecks[i].sites & static_cast<uint32_t>(site)) != 0 &&
                  !(kPlain && kChecks[i].passes_plain)) {
      const bool is_once = kChecks[i].frequency == kOnce && admission != nullptr;
      error = is_once ? check_once(kChecks[i], attempt, *admission) : kChecks[i].error(attempt);
    }
    return error.empty();
  };
  static_cast<void>((passes(std::integral_constant<size_t, I>()) && ...));
  return error;
}

template <CallSite site, bool kPlain = false>
[[gnu::always_inline]] inline Bytes first_error(const AdmissionRequest& attempt,
                                                TransactionAdmission* admission = nullptr) {
  return first_error<site, kPlain>(attempt, admission,
                                   std::make_index_sequence<std::size(kChecks)>());
}

// For the call sites at which a transaction comes to its first write.
template <CallSite site>
Bytes admit(const AdmissionRequest& attempt, TransactionAdmission* admission) {
  const Bytes error = first_error<site>(attempt, admission);
  if (error.empty() && admission != nullptr && !admission->is_granted)
    admission->is_granted = grants_admission(attempt);
  return error;
}

// Whether the client needs neither an ACL check nor routing. One instruction compares both flags.
[[gnu::always_inline]] inline bool is_plain(const Client& client) {
  constexpr size_t kAt = offsetof(Client, needs_acl_check);
  static_assert(offsetof(Client, routed) == kAt + 1);
  constexpr bool kPlain[] = {false, false};
  return std::memcmp(reinterpret_cast<const char*>(&client) + kAt, kPlain, sizeof kPlain) == 0;
}

// A function of its own, so that plain clients pay nothing for it.
[[gnu::noinline]] Bytes refusal_of_judged(const AdmissionRequest& attempt) {
  if (!is_surely_allowed(attempt) || (attempt.client.routed && !is_surely_served(attempt)))
    return refusal(kRun, attempt);
  return first_error<kRun, true>(attempt);
}

}  // namespace

Bytes lack_of_spare_memory() { return say(no_spare_memory_error()); }

Bytes refusal(CallSite site, const AdmissionRequest& attempt, TransactionAdmission* admission) {
  switch (site) {
    case kRead:
      return first_error<kRead>(attempt);
    case kRun:
      return first_error<kRun>(attempt);
    case kQueue:
      return first_error<kQueue>(attempt);
    case kTransaction:
      return admit<kTransaction>(attempt, admission);
    case kInTransaction:
      return first_error<kInTransaction>(attempt);
    case kScriptStart:
      return first_error<kScriptStart>(attempt, admission);
    case kScript:
      return admit<kScript>(attempt, admission);
    case kServe:
      return first_error<kServe>(attempt);
    case kReplay:
      return first_error<kReplay>(attempt);
  }
  ASSERT_EQ(static_cast<int>(site), -1);
  return {};
}

// The checks of a plain client have an AdmissionRequest of their own, which stays in registers.
Bytes refusal_to_run(const Request& request, const Client& client, Server& server, Keys& keys) {
  if (!is_plain(client)) [[unlikely]] {
    const AdmissionRequest attempt{request, client, server, &keys};
    if (client.needs_acl_check) return refusal_of_judged(attempt);
    if (!is_surely_served(attempt)) return refusal(kRun, attempt);
  }
  return first_error<kRun, true>({request, client, server, &keys});
}

bool is_surely_admitted(const AdmissionRequest& attempt) {
  return (!attempt.client.needs_acl_check || is_surely_allowed(attempt)) &&
         (!attempt.client.routed || is_surely_served(attempt));
}

void reply_refusal(const Request& request, Bytes error, Reply& reply) {
  if (request.spec == nullptr || request.spec->route != Route::kQueued || is_redirect(error))
    return reply.error(error);
  constexpr Bytes kPrefix = "ERR ";
  if (error.starts_with(kPrefix)) error.remove_prefix(kPrefix.size());
  reply.error(std::string(err::kExecRefused).append(error));
}

Outcome refused_outcome(const Request& request) {
  const bool known =
      request.spec != nullptr && !unknown_subcommand(*request.spec, request.args.size());
  return known ? Outcome::kRejected : Outcome::kUnknown;
}

Bytes busy_error(const Server& server) {
  return server.slow_scripts.any_function() ? err::kBusyFunction : err::kBusyScript;
}

bool is_web_request(const Request& request) {
  return request.spec == nullptr && (equal_ignore_case(request.args[0], "post") ||
                                     equal_ignore_case(request.args[0], "host:"));
}

}  // namespace cobnut
