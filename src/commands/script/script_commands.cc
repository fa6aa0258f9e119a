// Lua scripts: EVAL and its kin, SCRIPT. script/interpreter.h says how they run.
#include "base/errors.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/script/script_kill.h"
#include "script/script_replay.h"
#include "script/script_running.h"
#include "script/thread_cache.h"

namespace cobnut {
namespace {

// Brings a script into the store. nullptr: the error is replied.
std::shared_ptr<const Script> add_script(Context& cx, Bytes text, bool stays) {
  Result<std::shared_ptr<const Script>> script = load_script(text, stays, code_bytes_max(cx));
  if (!script.ok()) {
    cx.reply.error(script.error());
    return nullptr;
  }
  return std::move(*script);
}

void cmd_eval(Context& cx, Args args) {
  if (cx.client.replays) return replay_script(cx, args);
  show_script_to_monitors(cx, args);
  std::shared_ptr<const Script> script = script_with_text(args[1]);
  if (script == nullptr) script = add_script(cx, args[1], false);
  if (script != nullptr) run_script(cx, args, *script);
}

void cmd_evalsha(Context& cx, Args args) {
  if (cx.client.replays) return replay_script(cx, args);
  show_script_to_monitors(cx, args);
  const std::shared_ptr<const Script> script = script_to_call(args[1]);
  script != nullptr ? run_script(cx, args, *script) : cx.reply.error(err::kNoScript);
}

// The script need not be known yet.
bool eval_only_reads(std::span<const Bytes> argv) {
  if (argv.size() < 2) return false;
  Result<ScriptFlags> flags = script_flags(argv[1]);
  return flags.ok() && flags->no_writes;
}

bool evalsha_only_reads(std::span<const Bytes> argv) {
  if (argv.size() < 2) return false;
  const std::shared_ptr<const Script> script = script_to_call(argv[1]);
  return script != nullptr && script->flags.no_writes;
}

ScriptProof proof_of(const Script* script, std::span<const Bytes> argv) {
  if (script == nullptr || !is_proven_call(*script, argv)) return ScriptProof::kNone;
  return script->calls_time ? ScriptProof::kKeysAndTime : ScriptProof::kKeys;
}

// A text that is too long for the thread's cache would be hashed twice for each call.
ScriptProof eval_proof(std::span<const Bytes> argv) {
  if (argv[1].size() > ThreadCache<Script>::kNameBytesMax) return ScriptProof::kNone;
  return proof_of(script_with_text(argv[1]).get(), argv);
}

ScriptProof evalsha_proof(std::span<const Bytes> argv) {
  return proof_of(script_to_call(argv[1]).get(), argv);
}

// ---- SCRIPT

void cmd_script_load(Context& cx, Args args) {
  const std::shared_ptr<const Script> script = add_script(cx, args[2], true);
  if (script != nullptr) cx.reply.bulk(script->sha);
}

// There is no debugger, so it can only stay off.
void cmd_script_debug(Context& cx, Args args) {
  if (equal_ignore_case(args[2], "no")) return cx.reply.ok();
  const bool known = equal_ignore_case(args[2], "yes") || equal_ignore_case(args[2], "sync");
  cx.reply.error(known ? Bytes("ERR the debugger for scripts is not supported")
                       : Bytes("ERR Use SCRIPT DEBUG YES/SYNC/NO"));
}

void cmd_script_exists(Context& cx, Args args) {
  cx.reply.array(args.size() - 2);
  for (const Bytes sha : args.argv().subspan(2))
    cx.reply.integer(script_store().find(to_lower(sha)) != nullptr);
}

void cmd_script_flush(Context& cx, Args args) {
  if (args.size() > 3 || (args.size() == 3 && !equal_ignore_case(args[2], "sync") &&
                          !equal_ignore_case(args[2], "async")))
    return cx.reply.error(err::kScriptFlushOption);
  script_store().flush();
  trim_all_interpreters(cx.server);
  cx.reply.ok();
}

void cmd_script_kill(Context& cx, Args args) {
  kill_slow_scripts(cx, args, RunningScript::Kind::kScript);
}

void cmd_script_show(Context& cx, Args args) {
  const std::shared_ptr<const Script> script = script_store().find(to_lower(args[2]));
  script != nullptr ? cx.reply.bulk(script->text) : cx.reply.error(err::kNoScript);
}

constexpr Bytes kScriptHelp[] = {
    "DEBUG NO",
    "    Does nothing, since there is no debugger to switch off.",
    "EXISTS <sha1> [<sha1> ...]",
    "    Tells which of these scripts are known.",
    "FLUSH [ASYNC|SYNC]",
    "    Forgets all scripts.",
    "KILL",
    "    Ends the scripts that run, if they have written nothing yet.",
    "LOAD <script>",
    "    Keeps a script for EVALSHA.",
    "SHOW <sha1>",
    "    Returns the text of a script.",
};

// ---- rows

constexpr uint64_t kScriptAdminFlags = kNoscript;

constexpr CommandSpec kScriptTable[] = {
    {.name = "script|debug",
     .run = cmd_script_debug,
     .arity = 3,
     .flags = kScriptAdminFlags,
     .since = "3.2.0",
     .complexity = "O(1)",
     .summary = "Accepts NO; there is no debugger for scripts.",
     .syntax = "mode{YES | SYNC | NO}"},
    {.name = "script|exists",
     .run = cmd_script_exists,
     .arity = -3,
     .flags = kScriptAdminFlags,
     .since = "2.6.0",
     .complexity = "O(N) where N is the number of scripts asked for",
     .summary = "Tells which scripts are known.",
     .syntax = "sha1...",
     .tips = "request_policy:all_shards response_policy:agg_logical_and"},
    {.name = "script|flush",
     .run = cmd_script_flush,
     .arity = -2,
     .flags = kScriptAdminFlags,
     .route = Route::kCustom,
     .shards = script_change_shards,
     .since = "2.6.0",
     .complexity = "O(N) where N is the number of scripts",
     .summary = "Forgets all scripts.",
     .syntax = "[flush-type@6.2.0{ASYNC | SYNC}]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .history = "6.2.0 ASYNC and SYNC.\n"},
    help_row<kScriptHelp>("script|help", "Explains the subcommands of SCRIPT.", "5.0.0"),
    {.name = "script|kill",
     .run = cmd_script_kill,
     .arity = 2,
     .flags = kScriptAdminFlags | kAllowBusy | kSolo,
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Ends a script that runs, if it has written nothing yet.",
     .tips = "request_policy:all_shards response_policy:one_succeeded"},
    {.name = "script|load",
     .run = cmd_script_load,
     .arity = 3,
     .flags = kScriptAdminFlags | kStale,
     .since = "2.6.0",
     .complexity = "O(N) where N is the length of the script",
     .summary = "Keeps a script for EVALSHA.",
     .syntax = "script",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {.name = "script|show",
     .run = cmd_script_show,
     .arity = 3,
     .flags = kScriptAdminFlags,
     .since = "8.0.0",
     .complexity = "O(1)",
     .summary = "Returns the text of a script.",
     .syntax = "sha1"},
};

constexpr CommandSpec kScriptRows[] = {
    {.name = "eval",
     .run = cmd_eval,
     .arity = -3,
     .flags = kRunsScript | kMayReplicate,
     .keys = kScriptKeysAt,
     .key_flags = "RW access update",
     .route = Route::kCustom,
     .shards = script_shards,
     .only_reads = eval_only_reads,
     .proof = eval_proof,
     .since = "2.6.0",
     .complexity = "Depends on the script.",
     .summary = "Runs a Lua script.",
     .syntax = "script numkeys [key...] [arg...]"},
    {.name = "eval_ro",
     .run = cmd_eval,
     .arity = -3,
     .flags = kRunsScript | kReadonly,
     .keys = kScriptKeysAt,
     .key_flags = "RO access",
     .route = Route::kCustom,
     .shards = script_shards,
     .proof = eval_proof,
     .since = "7.0.0",
     .complexity = "Depends on the script.",
     .summary = "Runs a Lua script that only reads.",
     .syntax = "script numkeys [key...] [arg...]"},
    {.name = "evalsha",
     .run = cmd_evalsha,
     .arity = -3,
     .flags = kRunsScript | kMayReplicate,
     .keys = kScriptKeysAt,
     .key_flags = "RW access update",
     .route = Route::kCustom,
     .shards = script_shards,
     .only_reads = evalsha_only_reads,
     .proof = evalsha_proof,
     .since = "2.6.0",
     .complexity = "Depends on the script.",
     .summary = "Runs a Lua script that the server knows already.",
     .syntax = "sha1 numkeys [key...] [arg...]"},
    {.name = "evalsha_ro",
     .run = cmd_evalsha,
     .arity = -3,
     .flags = kRunsScript | kReadonly,
     .keys = kScriptKeysAt,
     .key_flags = "RO access",
     .route = Route::kCustom,
     .shards = script_shards,
     .proof = evalsha_proof,
     .since = "7.0.0",
     .complexity = "Depends on the script.",
     .summary = "Runs a Lua script that the server knows already, and that only reads.",
     .syntax = "sha1 numkeys [key...] [arg...]"},
    {.name = "script",
     .arity = -2,
     .since = "2.6.0",
     .summary = "A container for commands that look after scripts.",
     .subcommands = kScriptTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kScriptCommands =
    command_rows<kScriptRows, kScriptingGroup>();

}  // namespace cobnut
