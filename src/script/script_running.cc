#include "script/script_running.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "base/clock.h"
#include "base/errors.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"
#include "clients/held_memory.h"
#include "command_api/arguments.h"
#include "command_api/table.h"
#include "executor/admission/request_keys.h"
#include "executor/eviction/eviction.h"
#include "executor/eviction/map_limits.h"
#include "executor/home_loop.h"
#include "executor/locks/command_locks.h"
#include "memory/reservation.h"
#include "script/command_host.h"
#include "script/thread_cache.h"
#include "server_state/cluster_errors.h"

namespace cobnut {
namespace {

std::atomic<size_t> threads_with_scripts{0};

}  // namespace

RunningScripts::List& RunningScripts::own_list() {
  static thread_local const size_t own = threads_with_scripts.fetch_add(1) % kLists;
  return lists_[own];
}

void RunningScripts::begin(RunningScript& script) {
  List& list = own_list();
  const MutexLock guard(list.mutex);
  list.scripts.push_back(&script);
}

void RunningScripts::end(RunningScript& script) {
  List& list = own_list();
  const MutexLock guard(list.mutex);
  ASSERT(std::erase(list.scripts, &script) == 1);
}

void RunningScripts::for_each(const std::function<void(RunningScript&)>& visit) {
  for (List& list : std::span(lists_).first(std::min(threads_with_scripts.load(), kLists))) {
    const MutexLock guard(list.mutex);
    for (RunningScript* script : list.scripts) visit(*script);
  }
}

// The oldest one may end between the two looks. Then both are taken again.
bool RunningScripts::with_function(const std::function<void(const RunningScript&)>& show) {
  for (bool is_shown = false; !is_shown;) {
    int64_t oldest_ms = INT64_MAX;
    for_each([&](const RunningScript& script) {
      if (script.kind == RunningScript::Kind::kFunction)
        oldest_ms = std::min(oldest_ms, script.began_ms);
    });
    if (oldest_ms == INT64_MAX) return false;
    for_each([&](const RunningScript& script) {
      if (script.kind == RunningScript::Kind::kFunction && script.began_ms == oldest_ms &&
          !std::exchange(is_shown, true))
        show(script);
    });
  }
  return true;
}

void RunningScripts::begin_walk(std::atomic<bool>& is_killed) {
  const MutexLock guard(mutex_);
  walks_.push_back(&is_killed);
}

void RunningScripts::end_walk(std::atomic<bool>& is_killed) {
  const MutexLock guard(mutex_);
  std::erase(walks_, &is_killed);
}

Bytes RunningScripts::kill(RunningScript::Kind kind, int64_t threshold_ms) {
  constexpr int64_t kShortMs = 100;
  const int64_t now_ms = monotonic_clock_ms();
  int64_t longest_ms = 0;
  for_each([&](const RunningScript& script) {
    longest_ms = std::max(longest_ms, now_ms - script.began_ms);
  });
  const int64_t slow_ms = threshold_ms > 0 ? threshold_ms : std::min(longest_ms / 2, kShortMs);
  bool killed = false, found = false, other = false;
  for_each([&](RunningScript& script) {
    if (now_ms - script.began_ms < slow_ms && !script.is_busy) return;
    (script.kind == kind ? found : other) = true;
    if (script.kind != kind || script.wrote.load(std::memory_order_relaxed)) return;
    script.killed.store(true, std::memory_order_relaxed);
    killed = true;
  });
  const MutexLock guard(mutex_);
  for (std::atomic<bool>* is_killed : walks_) is_killed->store(true);
  if (!walks_.empty()) return {};
  if (!found && other)
    return kind == RunningScript::Kind::kScript ? err::kBusyFunction : err::kBusyScript;
  if (!found) return err::kNoScriptRuns;
  return killed ? Bytes() : err::kUnkillable;
}

bool RunningScripts::has_begun_by(RunningScript::Kind kind, int64_t clock_ms) {
  bool found = false;
  for_each([&](const RunningScript& script) {
    found |= script.kind == kind && script.began_ms <= clock_ms;
  });
  return found;
}

RunningScripts& running_scripts() {
  static RunningScripts running;
  return running;
}

ScriptStore& script_store() {
  static ScriptStore store;
  return store;
}

FunctionStore& function_store() {
  static FunctionStore store;
  return store;
}

namespace {

thread_local ThreadCache<Script> called_scripts;     // by SHA-1, as clients spell it
thread_local ThreadCache<Script> evaluated_scripts;  // by text, which spares EVAL the SHA-1
thread_local ThreadCache<LuaFunction> called_functions;

// The interpreters of all threads.
Mutex pooled_mutex;
std::set<const Interpreter*> pooled_interpreters GUARDED_BY(pooled_mutex);

void log_proof(const KeyProof& proof, const std::string& sha) {
  if (!proof.is_proven()) {
    log::debug("script", "not proven to use only its KEYS: {} sha={} line={}", proof.obstacle, sha,
               proof.line);
  }
  std::set<std::string> texts;  // conditions that differ only in the number of values read alike
  for (const ProofCondition& condition : proof.conditions) texts.insert(condition.text());
  for (const std::string& text : texts)
    log::debug("script", "proven to use only its KEYS if {} sha={}", text, sha);
}

}  // namespace

std::shared_ptr<const Script> script_to_call(Bytes sha) {
  return called_scripts.find(script_store(), sha, to_lower);
}

std::shared_ptr<const Script> script_with_text(Bytes text) {
  return evaluated_scripts.find(script_store(), text, script_sha);
}

std::shared_ptr<const LuaFunction> function_to_call(Bytes name) {
  return called_functions.find(function_store(), name);
}

thread_local std::vector<std::unique_ptr<InterpreterLease::Pooled>> InterpreterLease::idle_;

InterpreterLease::Pooled::Pooled() {
  exchange_libraries(function_store().all());
  const MutexLock guard(pooled_mutex);
  pooled_interpreters.insert(&interpreter);
}

InterpreterLease::Pooled::~Pooled() {
  const MutexLock guard(pooled_mutex);
  pooled_interpreters.erase(&interpreter);
}

// All old libraries go first, since a function may have moved from one to another. The new ones
// have loaded before, so they load again. A library without functions never did.
void InterpreterLease::Pooled::exchange_libraries(const FunctionStore::Libraries& changed) {
  for (const auto& [name, library] : changed) {
    if (const auto old = libraries.extract(name)) {
      interpreter.unload_library(*old.mapped());
      has_unloaded = true;
    }
  }
  for (const auto& [name, library] : changed) {
    if (library == nullptr || library->functions.empty()) continue;
    Library copy = *library;
    static_cast<void>(interpreter.load_library(copy, Interpreter::kKnownLibraryMs));
    libraries[name] = library;
  }
}

bool InterpreterLease::Pooled::follow_libraries() {
  if (functions == function_store().generation()) return true;
  const std::optional<FunctionStore::Libraries> changed =
      function_store().changed_since(&functions);
  if (changed) exchange_libraries(*changed);
  return changed.has_value();
}

// SCRIPT FLUSH leaves the variables of functions as they are.
bool InterpreterLease::Pooled::forget_removed_scripts() {
  const uint64_t now = script_store().removals();
  if (now == removals) return true;
  const std::optional<std::vector<uint64_t>> removed = script_store().removed_since(removals);
  removals = now;
  if (removed) {
    for (const uint64_t id : *removed) interpreter.forget_script(id);
    return true;
  }
  if (libraries.empty()) return false;
  interpreter.forget_scripts();
  return true;
}

InterpreterLease::InterpreterLease() {
  while (!idle_.empty() && !idle_.back()->follow_libraries()) idle_.pop_back();
  if (idle_.empty()) {
    pooled_ = std::make_unique<Pooled>();
  } else {
    pooled_ = std::move(idle_.back());
    idle_.pop_back();
  }
}

InterpreterLease::~InterpreterLease() {
  if (pooled_->interpreter.is_full()) {
    log::warning("script", "the variables of functions take {} MB, so they are reset",
                 pooled_->interpreter.memory_bytes() >> 20);
    return;
  }
  // Not before a script runs, which may have been removed since it was found.
  if (pooled_->forget_removed_scripts()) idle_.push_back(std::move(pooled_));
}

// Each thread may come to have a compiled copy, about as large as the text.
size_t code_bytes_max(const Context& cx) {
  constexpr size_t kBytesLeast = 4 << 20;
  if (cx.client.replays) return SIZE_MAX;
  const size_t maxmemory = cx.server.options.current().maxmemory;
  const size_t room = std::min(room_beside_data(maxmemory), maxmemory > 0 ? maxmemory : SIZE_MAX);
  return std::max(room / (cx.server.loops.size() + 1), kBytesLeast);
}

Status check_code_size(Bytes text, size_t bytes_max) {
  if (bytes_max == SIZE_MAX) return Ok{};
  const size_t bytes = stored_code_bytes(text);
  if (bytes > bytes_max) return too_much_code("a script or a library", bytes_max);
  if (!can_hold_memory(2 * bytes)) return Error{no_spare_memory_error()};
  return Ok{};
}

namespace {

Result<std::shared_ptr<const Script>> store_script(Script script, bool stays, size_t bytes_max) {
  std::shared_ptr<const Script> added = script_store().add(std::move(script), stays, bytes_max);
  if (added == nullptr) return too_much_code("loaded scripts", bytes_max);
  return added;
}

}  // namespace

Result<std::shared_ptr<const Script>> load_script(Bytes text, bool stays, size_t bytes_max) {
  // A known script is added again, since one from EVAL may be evicted.
  if (const std::shared_ptr<const Script> known = stays ? script_with_text(text) : nullptr)
    return store_script(*known, stays, bytes_max);
  RETURN_IF_ERROR(check_code_size(text, bytes_max));
  Result<Script> script = make_script(text);
  RETURN_IF_ERROR(script);
  const uint64_t id = script->id;
  InterpreterLease interpreter;
  Result<KeyProof> proof = interpreter->compile(*script, command_table());
  if (!proof.ok()) return Error{"ERR Error compiling script (new function): " + proof.error()};
  log_proof(*proof, script->sha);
  script->is_always_proven = proof->is_proven() && proof->conditions.empty();
  script->calls_time = proof->calls_time;
  script->conditions = std::move(proof->conditions);
  Result<std::shared_ptr<const Script>> added = store_script(std::move(*script), stays, bytes_max);
  if (!added.ok() || (*added)->id != id) interpreter->forget_script(id);  // refused, or known
  return added;
}

Result<Library> open_library(Bytes code, bool is_stored) {
  Result<Library> library = make_library(code);
  if (!library.ok()) return library;
  const Status loaded = Interpreter().load_library(
      *library, is_stored ? Interpreter::kKnownLibraryMs : Interpreter::kNewLibraryMs);
  if (loaded.ok()) return library;
  if (!is_stored) return Error{loaded.error()};
  constexpr size_t kReasonShown = 512;
  log::warning("script",
               "the stored library {} has no functions now, because it does not load: {}. The "
               "server keeps its code",
               library->name, printable(loaded.error(), kReasonShown));
  library->functions.clear();
  return library;
}

void trim_interpreters() {
  auto& idle = InterpreterLease::idle_;
  // Scripts that were suspended at the same time had them.
  if (idle.size() > 1) idle.erase(idle.begin());
  for (auto& kept : idle) {
    if (!kept->follow_libraries() || !kept->forget_removed_scripts()) {
      kept.reset();
    } else if (std::exchange(kept->has_unloaded, false)) {
      kept->interpreter.collect_all_garbage();
    }
  }
  std::erase(idle, nullptr);
  called_scripts.follow(script_store().generation());
  evaluated_scripts.follow(script_store().generation());
  called_functions.follow(function_store().generation());
}

void trim_all_interpreters(const Server& server) {
  for (Mailbox* loop : server.loops) loop->post_call([] { trim_interpreters(); });
}

size_t interpreter_bytes() {
  size_t bytes = 0;
  const MutexLock guard(pooled_mutex);
  for (const Interpreter* interpreter : pooled_interpreters) bytes += interpreter->memory_bytes();
  return bytes;
}

void script_shards(const Server&, Args args, ShardSet& wanted) {
  const std::optional<int64_t> keys = parse_int(args[2]);
  if (!keys || *keys < 0) {
    wanted.add_shard(0);
    return;
  }
  const std::span<const Bytes> argv = args.argv().subspan(3);
  if (*keys == 0 || argv.empty()) wanted.add_shard(0);  // it needs none, and yet a turn
  for (const Bytes key : argv.first(std::min(argv.size(), static_cast<size_t>(*keys))))
    wanted.add(key);
}

void script_change_shards(const Server&, Args, ShardSet& wanted) { wanted.add_all(); }

bool meets_conditions(const Script& script, std::span<const Bytes> argv) {
  const std::optional<int64_t> keys = parse_int(argv[2]);
  const std::span<const Bytes> rest = argv.subspan(3);
  if (!keys || *keys < 0 || std::cmp_greater(*keys, rest.size())) return false;
  const std::span<const Bytes> arguments = rest.subspan(static_cast<size_t>(*keys));
  return std::ranges::all_of(script.conditions, [&](const ProofCondition& condition) {
    return condition.holds(arguments, command_table());
  });
}

namespace {

struct ScriptArgs {
  std::span<const Bytes> keys, arguments;
};

// The arguments after the script's name. Nothing: the error is replied.
std::optional<ScriptArgs> script_args(Context& cx, Args args, Bytes not_integer) {
  const std::optional<int64_t> keys = integer_argument(cx, args[2], not_integer);
  if (!keys) return std::nullopt;
  const std::span<const Bytes> rest = args.argv().subspan(3);
  if (*keys < 0 || *keys > static_cast<int64_t>(rest.size())) {
    cx.reply.error(*keys < 0 ? err::kScriptKeysNegative : err::kNumkeysTooMany);
    return std::nullopt;
  }
  const auto count = static_cast<size_t>(*keys);
  return ScriptArgs{rest.first(count), rest.subspan(count)};
}

// Makes room before the script runs: no key is evicted between two of its commands.
bool script_has_room(Context& cx, Args args, const ScriptFlags& flags) {
  if (flags.no_writes || cx.client.over_limit) return true;
  make_room_for_scripts({cx.session, &cx.spec, args}, cx.keys, cx.server);
  if (cx.server.options.current().maxmemory == 0) return true;
  return memory_admits({cx.session, &cx.spec, args}, &cx.keys, cx.server);
}

// Why the script may not start; empty: it may. A script without a shebang declares nothing, so its
// first write is checked when it comes.
Bytes refusal_to_start(Context& cx, Args args, const ScriptFlags& flags, bool room,
                       TransactionAdmission& admission) {
  const bool is_read_only_call = (cx.spec.flags & kReadonly) != 0;
  uint64_t declared = flags.allow_stale ? uint64_t{kStale} : 0;
  if (flags.declared && !flags.no_writes) declared |= kWrite;
  const Request request{cx.session, &cx.spec, args};
  const Bytes error = refusal(CallSite::kScriptStart,
                              {request, cx.client, cx.server, nullptr, declared}, &admission);
  if (!error.empty() || !flags.declared) return error;
  if (flags.no_cluster && cx.server.cluster.shows_slots()) return err::kScriptNoCluster;
  if (!flags.allow_oom && !room) return err::kOutOfMemory;
  return is_read_only_call && !flags.no_writes ? err::kScriptWriteFlag : Bytes();
}

// A script without the script lock is checked, also if it is proven or the option has changed since
// the shards were chosen (I40).
bool only_declared_keys(const Context& cx) {
  if (cx.server.options.current().script_keys == ScriptKeys::kDeclared) return true;
  const ShardSet* const held = cx.keys.held();
  return locks_of_script(cx) == nullptr && held != nullptr && !held->has_all();
}

std::vector<uint32_t> sorted_slots(std::span<const Bytes> keys) {
  std::vector<uint32_t> slots;
  slots.reserve(keys.size());
  for (const Bytes key : keys) slots.push_back(slot_of(Key(key).position));
  std::ranges::sort(slots);
  return slots;
}

void count_script_call(const Context& cx, bool is_proven) {
  HomeLoop* const home = cx.session->info().home;
  if (home == nullptr) return;
  (is_proven ? home->counters.proven_script_calls : home->counters.unproven_script_calls).add();
}

// Calls run(interpreter, host), or replies why the script may not start.
template <typename Run>
void run_if_admitted(Context& cx, Args args, RunningScript::Kind kind, const std::string& name,
                     const ScriptFlags& flags, std::span<const Bytes> keys, Run run) {
  TransactionAdmission own;
  TransactionAdmission& admission =
      cx.session->queueing() ? *cx.session->transaction->admission : own;
  const bool room = script_has_room(cx, args, flags);
  if (const Bytes error = refusal_to_start(cx, args, flags, room, admission); !error.empty())
    return cx.reply.error(error);
  InterpreterLease interpreter;
  // Inside EXEC, other commands may have run since the shards got their time.
  const CommandLocks* const shards = cx.session->queueing() ? nullptr : locks_of_script(cx);
  const int64_t now_ms = shards != nullptr ? shards->clock_ms() : monotonic_clock_ms();
  RunningScript running{.kind = kind, .name = name, .args = args, .began_ms = now_ms};
  running_scripts().begin(running);
  const bool reads_only = (cx.spec.flags & kReadonly) || flags.no_writes;
  const bool has_one_slot =
      cx.server.cluster.shows_slots() && flags.declared && !flags.allow_cross_slot_keys;
  uint32_t slot = has_one_slot ? slot_of_keys(cx.spec, args) : kNoSlot;
  const bool is_confined = only_declared_keys(cx);
  const std::vector<uint32_t> slots = is_confined ? sorted_slots(keys) : std::vector<uint32_t>();
  CommandHost host(
      cx,
      {.reads_only = reads_only,
       .allow_oom = flags.allow_oom || room,
       .declared_keys_only = is_confined,
       .slot = has_one_slot ? &slot : nullptr,
       .keys = keys,
       .declared_slots = slots,
       .only_key =
           cx.client.has_one_key ? std::optional(std::pair(cx.client.db, args[3])) : std::nullopt,
       .admission = &admission},
      running);
  run(interpreter, host);
  running_scripts().end(running);
}

}  // namespace

void show_script_to_monitors(const Context& cx, Args args) {
  if (HomeLoop* const home = cx.session->info().home; home != nullptr)
    home->clock.show_to_monitors({cx.session, &cx.spec, args});
}

void run_script(Context& cx, Args args, const Script& script) {
  const std::optional<ScriptArgs> parsed = script_args(cx, args, err::kNotInteger);
  if (!parsed) return;
  run_if_admitted(cx, args, RunningScript::Kind::kScript, script.sha, script.flags, parsed->keys,
                  [&](InterpreterLease& interpreter, ScriptHost& host) {
                    count_script_call(cx, is_proven_call(script, args.argv()));
                    interpreter->run(script, parsed->keys, parsed->arguments, host, cx.reply);
                  });
}

void run_function(Context& cx, Args args, const LuaFunction& function) {
  const std::optional<ScriptArgs> parsed = script_args(cx, args, err::kFunctionKeys);
  if (!parsed) return;
  run_if_admitted(cx, args, RunningScript::Kind::kFunction, function.name, function.flags,
                  parsed->keys, [&](InterpreterLease& interpreter, ScriptHost& host) {
                    count_script_call(cx, false);
                    interpreter->run_function(function, parsed->keys, parsed->arguments, host,
                                              cx.reply);
                  });
}

}  // namespace cobnut
