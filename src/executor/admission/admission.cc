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
#include "executor/admission/access_check.h"
#include "executor/admission/redirects.h"
#include "executor/admission/request_keys.h"
#include "executor/eviction/eviction.h"
#include "executor/eviction/map_limits.h"
#include "executor/tier/tier_gate.h"
#include "rdb/format.h"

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

[[gnu::always_inline]] inline Bytes is_known(const AdmissionRequest& q) {
  const CommandSpec* const spec = q.request.spec;
  if (spec == nullptr) return unknown_command(q.request.args);
  if (unknown_subcommand(*spec, q.request.args.size()))
    return unknown_subcommand_error(q.request.args);
  return {};
}

[[gnu::always_inline]] inline Bytes has_arity(const AdmissionRequest& q) {
  const CommandSpec& spec = *q.request.spec;
  const bool fits = spec.run != nullptr && arity_matches(spec, q.request.args.size());
  return fits ? Bytes() : wrong_arity(spec);
}

Bytes script_may_call(const AdmissionRequest& q) {
  const CommandSpec* const spec = q.request.spec;
  if (spec == nullptr) return err::kScriptUnknownCommand;
  if (!routable(spec, q.request.args.words())) return err::kScriptArity;
  if ((spec->flags & kNoscript) && !q.script->every_command) return err::kNotInScript;
  if (q.script->reads_only && (spec->flags & (kWrite | kMayReplicate)))
    return err::kScriptReadsOnly;
  return {};
}

bool uses_only_named_keys(const CommandSpec& spec) {
  return spec.route <= Route::kKeys && !(spec.flags & kSearches);
}

Bytes script_keeps_to_its_key(const AdmissionRequest& q) {
  const auto& [db, its_key] = *q.script->only_key;
  const Args& args = q.request.args;
  bool is_kept =
      uses_only_named_keys(*q.request.spec) && (args.key_count() == 0 || q.client.db == db);
  for (size_t i = 0; i < args.key_count(); i++) is_kept &= args.key(i).bytes == its_key;
  const bool leaves_database = (q.flags() & kMovesKey) && (q.flags() & kReachesFurther);
  return is_kept && !leaves_database ? Bytes() : err::kOtherThanItsKey;
}

// With script-keys declared, only the shards of KEYS are held. The check goes by slots, so its
// answer is the same with any number of shards.
Bytes script_declared_keys(const AdmissionRequest& q) {
  if (q.script->only_key) return script_keeps_to_its_key(q);
  if (!q.script->declared_keys_only) return {};
  if (!uses_only_named_keys(*q.request.spec)) return err::kScriptUndeclaredKey;
  for (size_t i = 0; i < q.request.args.key_count(); i++) {
    if (!std::ranges::binary_search(q.script->declared_slots,
                                    slot_of(q.request.args.key(i).position)))
      return err::kScriptUndeclaredKey;
  }
  return {};
}

[[gnu::always_inline]] inline Bytes is_authenticated(const AdmissionRequest& q) {
  return q.is_authenticated() ? Bytes() : err::kNoAuth;
}

[[gnu::noinline]] Bytes user_error(Way way, const AdmissionRequest& q) {
  if (const Bytes error = is_authenticated(q); !error.empty()) return error;
  std::string error = access_error(way, q);
  return error.empty() ? Bytes() : say(std::move(error));
}

template <Way way>
[[gnu::always_inline]] inline Bytes user_may_run(const AdmissionRequest& q) {
  return q.client.judged ? user_error(way, q) : Bytes();
}

Bytes may_be_queued(const AdmissionRequest& q) {
  return (q.flags() & kNoMulti) ? err::kNotInMulti : Bytes();
}

[[gnu::noinline]] Bytes redirect_error(const AdmissionRequest& q) {
  std::string error = redirect(q);
  return error.empty() ? Bytes() : say(std::move(error));
}

[[gnu::always_inline]] inline Bytes belongs_here(const AdmissionRequest& q) {
  return q.client.routed ? redirect_error(q) : Bytes();
}

// Only the script's flags tell that it writes, which a replica leaves to its master.
Bytes script_writes_here(const AdmissionRequest& q) {
  return (q.flags() & kWrite) ? belongs_here(q) : Bytes();
}

// The next two are the halves of belongs_here(), for the commands of a script.
Bytes cluster_is_up(const AdmissionRequest& q) {
  return q.server.cluster.enabled() && q.server.cluster.is_down.load() ? belongs_here(q) : Bytes();
}

Bytes slots_are_here(const AdmissionRequest& q) {
  if (!q.client.routed) return {};
  std::string error = redirect_while_up(q);
  return error.empty() ? Bytes() : say(std::move(error));
}

[[gnu::always_inline]] inline Bytes has_memory(const AdmissionRequest& q) {
  if (!(q.flags() & kDenyOom) || q.client.over_limit) return {};
  if (q.server.options.current().maxmemory == 0) return {};
  return memory_admits(q.request, q.keys, q.server) ? Bytes() : err::kOutOfMemory;
}

// TierGate judges this for a command and for EXEC. A script's writes are not known that early.
Bytes script_may_promote(const AdmissionRequest& q) {
  if (q.client.over_limit || q.server.tier == nullptr || !grows_by_promotion(q)) return {};
  return memory_admits(q.request, q.keys, q.server) ? Bytes() : err::kOutOfMemory;
}

// The queue itself takes memory, whatever is in it.
Bytes queue_has_memory(const AdmissionRequest& q) {
  return memory_admits(q.request, nullptr, q.server) ? Bytes() : err::kOutOfMemory;
}

[[gnu::noinline]] Bytes write_error(const AdmissionRequest& q) {
  const WriteGuards& guards = q.server.write_guards;
  if (guards.has(WriteGuard::kLog)) {
    std::string refused = q.server.data_log.log->refusal(q.flags());
    if (!refused.empty()) return say(std::move(refused));
  }
  if (guards.has(WriteGuard::kSaver) && q.server.saving.saver->refuses_writes())
    return err::kMisconf;
  const bool minds_copies =
      guards.has(WriteGuard::kReplication) || guards.has(WriteGuard::kBackups);
  if (const Bytes error = minds_copies ? q.server.replication.write_refusal() : Bytes();
      !error.empty())
    return error;
  if (!guards.has(WriteGuard::kMaps) || q.keys == nullptr) return {};
  std::string full = map_refusal(q);
  return full.empty() ? Bytes() : say(std::move(full));
}

// The disk may be full or have failed, this server may be a replica, or a map may be full.
[[gnu::always_inline]] inline Bytes takes_writes(const AdmissionRequest& q) {
  if (!(q.flags() & kWrite)) return {};
  return q.server.write_guards.any() ? write_error(q) : Bytes();
}

// The command itself asks too, but by then half of its transaction may have run.
Bytes replicas_know_type(const AdmissionRequest& q) {
  if (!q.server.module_keys.are_refused()) return {};
  bool makes_key = false;
  for_each_command(q.request, [&](const CommandSpec& spec, const Args& args) {
    constexpr auto kOfModule = static_cast<char>(rdb::ValueType::kModule);
    makes_key |= (spec.flags & kTakesPayload)
                     ? args[3].starts_with(kOfModule)
                     : (spec.flags & kDenyOom) && is_module_type(spec.type);
  });
  return makes_key ? ModuleKeys::kRefusal : Bytes();
}

// In RESP2, messages can't be told from replies.
Bytes is_free_of_messages(const AdmissionRequest& q) {
  const Session& session = *q.request.session;
  if (!session.subscribed() || session.client.resp > 2 || (q.flags() & kWhileSubscribed)) return {};
  return say("ERR Can't execute '" + std::string(q.request.spec->name) +
             "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
             "context");
}

// A replica without its master may have old data (replica-serve-stale-data). A read-only replica
// answers a write with READONLY instead.
Bytes data_are_fresh(const AdmissionRequest& q) {
  const bool may_be_old = q.script != nullptr || q.request.session->may_be_refused();
  const ReplicationState& replication = q.server.replication;
  if (!may_be_old || (q.flags() & kStale) || !replication.refuses_stale.load()) return {};
  if (q.script != nullptr) return "ERR Can not execute the command on a stale replica";
  return (q.flags() & kWrite) && replication.is_read_only.load() ? Bytes() : err::kMasterDown;
}

// The link may have broken since the commands were queued.
Bytes queue_gets_fresh_data(const AdmissionRequest& q) {
  if (!q.server.replication.refuses_stale.load()) return {};
  bool accepts_stale = true;
  for_each_command(q.request, [&](const CommandSpec& spec, const Args&) {
    accepts_stale &= (spec.flags & kStale) != 0;
  });
  return accepts_stale ? Bytes() : err::kMasterDown;
}

// EVAL and FCALL have kStale, since the flags of their script decide.
Bytes script_gets_fresh_data(const AdmissionRequest& q) {
  const bool is_refused = !(q.queued & kStale) && q.server.replication.refuses_stale.load();
  return is_refused ? err::kMasterDown : Bytes();
}

Bytes data_are_loaded(const AdmissionRequest& q) {
  if (!q.request.session->may_be_refused()) return {};
  const bool waits = q.server.lifecycle.fate_of(*q.request.spec) == Lifecycle::Fate::kRefused;
  return waits ? err::kLoadingData : Bytes();
}

Bytes no_script_is_slow(const AdmissionRequest& q) {
  if (!q.request.session->may_be_refused()) return {};
  return !(q.flags() & kAllowBusy) && q.server.slow_scripts.any() ? busy_error(q.server) : Bytes();
}

[[gnu::always_inline]] inline Bytes monitors_no_keys(const AdmissionRequest& q) {
  return q.client.monitor && (q.flags() & (kWrite | kReadonly)) ? err::kMonitorNoKeys : Bytes();
}

// ---- the list

constexpr uint32_t ways(std::initializer_list<Way> some) {
  uint32_t all = 0;
  for (const Way way : some) all |= static_cast<uint32_t>(way);
  return all;
}

using enum Way;
constexpr uint32_t kNeedingMemory = ways({kRun, kTransaction, kScript, kServe});
constexpr uint32_t kWriting = ways({kRun, kQueue, kTransaction, kScriptStart, kScript, kServe});
constexpr uint32_t kOfWords = ~ways({kTransaction, kScriptStart, kScript});

// How often a check judges a transaction (I36).
enum class Judges : uint8_t {
  // The answer depends only on the command, on its client, or on state that nobody can change
  // without the shards that the transaction holds.
  kEachCommand,
  // Another thread can change the answer at any time.
  kOnce,
};
using enum Judges;

struct Check {
  Judges judges;
  uint32_t ways;
  Bytes (*error)(const AdmissionRequest&);
  bool passes_plain = false;  // a plain client always passes it: see is_plain()
};
constexpr Check kChecks[] = {
    {kEachCommand, ways({kScript}), script_may_call},
    {kEachCommand, kOfWords, is_known},
    {kEachCommand, kOfWords, has_arity},
    // Rights come later, so that ACL LOG sees a request once.
    {kEachCommand, ways({kRead}), is_authenticated},
    {kEachCommand, ways({kRun, kQueue, kServe}), user_may_run<kRun>, true},
    {kEachCommand, ways({kInTransaction}), user_may_run<kInTransaction>},
    {kEachCommand, ways({kScript}), user_may_run<kScript>},
    {kEachCommand, ways({kQueue}), may_be_queued},
    {kOnce, ways({kRun, kQueue, kServe}), belongs_here, true},
    {kOnce, ways({kScriptStart}), script_writes_here},
    {kOnce, ways({kScript}), cluster_is_up},
    {kEachCommand, ways({kScript}), slots_are_here},
    {kEachCommand, ways({kScript}), script_declared_keys},
    {kOnce, kNeedingMemory, has_memory},
    {kOnce, ways({kScript}), script_may_promote},
    {kOnce, ways({kQueue}), queue_has_memory},
    {kOnce, kWriting, takes_writes},
    {kOnce, ways({kQueue, kTransaction}), replicas_know_type},
    {kEachCommand, ways({kRead}), is_free_of_messages},
    {kOnce, ways({kRead, kScript}), data_are_fresh},
    {kOnce, ways({kTransaction}), queue_gets_fresh_data},
    {kOnce, ways({kScriptStart}), script_gets_fresh_data},
    {kOnce, ways({kRead}), data_are_loaded},
    {kOnce, ways({kRead}), no_script_is_slow},
    {kEachCommand, ways({kRun, kInTransaction, kScript}), monitors_no_keys},
};
static_assert(std::ranges::none_of(kChecks,
                                   [](const Check& check) {
                                     return check.judges == kOnce &&
                                            (check.ways & ways({kInTransaction})) != 0;
                                   }),
              "EXEC is judged as a whole by kTransaction (I36)");

// ---- judging a transaction once

// Whether the check would let the request run if it needed no more memory or disk space.
[[gnu::cold]] bool passes_without_growth(const Check& check, const AdmissionRequest& q) {
  CommandSpec spec = *q.request.spec;
  spec.flags &= ~uint64_t{kDenyOom};
  const Request request{q.request.session, &spec, q.request.args};
  return check.error({request, q.client, q.server, q.keys, q.queued, q.script}).empty();
}

// A script may catch the refusal of its first write. Its later writes must not run without it.
Bytes judge_once(const Check& check, const AdmissionRequest& q, Admission& admission) {
  if (admission.is_granted) return {};
  const uint64_t refused = admission.refuses_only_growth ? kDenyOom : kWrite;
  if (!admission.refusal.empty() && (q.flags() & refused)) return admission.refusal;
  const Bytes error = check.error(q);
  if (error.empty() || !(q.flags() & kWrite)) return error;
  admission.refusal = error;
  admission.refuses_only_growth = passes_without_growth(check, q);
  return admission.refusal;
}

// Whether a request that has passed all checks admits the rest of its transaction. A write without
// keys, such as FLUSHALL, passes while the cluster is down. It must not admit writes with keys.
bool grants_admission(const AdmissionRequest& q) {
  if (!(q.flags() & kWrite)) return false;
  if (!q.server.cluster.enabled() || !q.server.cluster.is_down.load()) return true;
  bool has_keys = false;
  for_each_access(q, [&](const KeyAccess&) { has_keys = true; });
  return has_keys;
}

// ---- asking the list

// The checks of one way, one after the other and without a loop or a call.
template <Way way, bool kPlain, size_t... I>
[[gnu::always_inline]] inline Bytes first_error(const AdmissionRequest& question,
                                                Admission* admission, std::index_sequence<I...>) {
  Bytes error;
  const auto passes = [&]<size_t i>(std::integral_constant<size_t, i>)
      __attribute__((always_inline)) {
    if constexpr ((kChecks[i].ways & static_cast<uint32_t>(way)) != 0 &&
                  !(kPlain && kChecks[i].passes_plain)) {
      const bool is_once = kChecks[i].judges == kOnce && admission != nullptr;
      error = is_once ? judge_once(kChecks[i], question, *admission) : kChecks[i].error(question);
    }
    return error.empty();
  };
  static_cast<void>((passes(std::integral_constant<size_t, I>()) && ...));
  return error;
}

template <Way way, bool kPlain = false>
[[gnu::always_inline]] inline Bytes first_error(const AdmissionRequest& question,
                                                Admission* admission = nullptr) {
  return first_error<way, kPlain>(question, admission,
                                  std::make_index_sequence<std::size(kChecks)>());
}

// For the ways by which a transaction comes to its first write.
template <Way way>
Bytes admit(const AdmissionRequest& question, Admission* admission) {
  const Bytes error = first_error<way>(question, admission);
  if (error.empty() && admission != nullptr && !admission->is_granted)
    admission->is_granted = grants_admission(question);
  return error;
}

// Whether the client is neither judged nor routed. One instruction compares both flags.
[[gnu::always_inline]] inline bool is_plain(const Client& client) {
  constexpr size_t kAt = offsetof(Client, judged);
  static_assert(offsetof(Client, routed) == kAt + 1);
  constexpr bool kPlain[] = {false, false};
  return std::memcmp(reinterpret_cast<const char*>(&client) + kAt, kPlain, sizeof kPlain) == 0;
}

// A function of its own, so that plain clients pay nothing for it.
[[gnu::noinline]] Bytes refusal_of_judged(const AdmissionRequest& question) {
  if (!is_surely_allowed(question) || (question.client.routed && !is_surely_served(question)))
    return refusal(kRun, question);
  return first_error<kRun, true>(question);
}

}  // namespace

Bytes refusal(Way way, const AdmissionRequest& question, Admission* admission) {
  switch (way) {
    case kRead:
      return first_error<kRead>(question);
    case kRun:
      return first_error<kRun>(question);
    case kQueue:
      return first_error<kQueue>(question);
    case kTransaction:
      return admit<kTransaction>(question, admission);
    case kInTransaction:
      return first_error<kInTransaction>(question);
    case kScriptStart:
      return first_error<kScriptStart>(question, admission);
    case kScript:
      return admit<kScript>(question, admission);
    case kServe:
      return first_error<kServe>(question);
    case kReplay:
      return first_error<kReplay>(question);
  }
  ASSERT_EQ(static_cast<int>(way), -1);
  return {};
}

Bytes refusal_to_run(const AdmissionRequest& question) {
  if (!is_plain(question.client)) [[unlikely]] {
    if (question.client.judged) return refusal_of_judged(question);
    if (!is_surely_served(question)) return refusal(kRun, question);
  }
  return first_error<kRun, true>(question);
}

bool is_surely_admitted(const AdmissionRequest& question) {
  return (!question.client.judged || is_surely_allowed(question)) &&
         (!question.client.routed || is_surely_served(question));
}

void reply_refusal(const Request& request, Bytes error, Reply& reply) {
  if (request.spec == nullptr || request.spec->route != Route::kQueued || is_redirect(error))
    return reply.error(error);
  constexpr Bytes kPrefix = "ERR ";
  if (error.starts_with(kPrefix)) error.remove_prefix(kPrefix.size());
  reply.error("EXECABORT Transaction discarded because of: " + std::string(error));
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
