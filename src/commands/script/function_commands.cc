// Libraries of functions: FUNCTION, FCALL.
#include "base/clock.h"
#include "base/errors.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "commands/script/script_kill.h"
#include "rdb/codec.h"
#include "rdb/writer.h"
#include "script/script_running.h"
#include "server_state/flush_log.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_fcall(Context& cx, Args args) {
  show_script_to_monitors(cx, args);
  const std::shared_ptr<const LuaFunction> function = function_to_call(args[1]);
  function != nullptr ? run_function(cx, args, *function) : cx.reply.error(err::kNoFunction);
}

bool fcall_only_reads(std::span<const Bytes> argv) {
  const std::shared_ptr<const LuaFunction> function =
      argv.size() < 2 ? nullptr : function_to_call(argv[1]);
  return function != nullptr && function->flags.no_writes;
}

// A library with its functions. Nothing: the error is replied.
std::optional<Library> compile_library(Context& cx, Bytes code) {
  const Status fits = check_code_size(code, code_bytes_max(cx));
  Result<Library> library = fits.ok() ? open_library(code, cx.client.replays) : Error{fits.error()};
  if (library.ok()) return std::move(*library);
  return nothing(cx, library.error());
}

// Each change of a library holds the first shard (I20). So a reply that has that shard waits until
// the backups have the change (I28).
void library_shards(const Server&, Args, ShardSet& wanted) { wanted.add_shard(0); }

// The libraries have changed: the log needs to know.
void record_change(Context& cx, Args args) {
  if (cx.keys.effects() != nullptr) cx.keys.effects()->write_function(args.argv());
}

void cmd_function_load(Context& cx, Args args) {
  bool replaces = false;
  for (size_t i = 2; i + 1 < args.size(); i++) {
    if (!equal_ignore_case(args[i], "replace"))
      return cx.reply.error("ERR Unknown option given: " + std::string(args[i].substr(0, 64)));
    replaces = true;
  }
  std::optional<Library> library = compile_library(cx, args[args.size() - 1]);
  if (!library) return;
  const std::string name = library->name;
  const Status stored = function_store().add(std::move(*library), replaces, code_bytes_max(cx));
  if (!stored.ok()) return cx.reply.error(stored.error());
  record_change(cx, args);
  cx.reply.bulk(name);
}

void cmd_function_delete(Context& cx, Args args) {
  if (!function_store().remove(args[2])) return cx.reply.error(err::kNoLibrary);
  record_change(cx, args);
  cx.reply.ok();
}

void cmd_function_flush(Context& cx, Args args) {
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  if (args.size() == 3 && !equal_ignore_case(args[2], "sync") &&
      !equal_ignore_case(args[2], "async"))
    return cx.reply.error(err::kFunctionFlushOption);
  function_store().flush();
  trim_all_interpreters(cx.server);
  flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "FUNCTION FLUSH");
  record_change(cx, args);
  cx.reply.ok();
}

void cmd_function_kill(Context& cx, Args args) {
  kill_slow_scripts(cx, args, RunningScript::Kind::kFunction);
}

void reply_function(Reply& reply, const LuaFunction& function) {
  reply.map(3);
  reply_pair(reply, "name", function.name);
  reply.bulk("description");
  function.description.empty() ? reply.null() : reply.bulk(function.description);
  reply.bulk("flags");
  reply.set(function.flag_names.size());
  for (const std::string& flag : function.flag_names) reply.simple(flag);
}

void cmd_function_list(Context& cx, Args args) {
  std::optional<Bytes> pattern;
  bool with_code = false;
  for (size_t i = 2; i < args.size(); i++) {
    if (!with_code && equal_ignore_case(args[i], "withcode")) {
      with_code = true;
    } else if (!pattern && equal_ignore_case(args[i], "libraryname")) {
      if (++i == args.size()) return cx.reply.error("ERR library name argument was not given");
      pattern = args[i];
    } else {
      return cx.reply.error("ERR Unknown argument " + std::string(args[i].substr(0, 64)));
    }
  }
  std::vector<std::shared_ptr<const Library>> found;
  for (const auto& [name, library] : function_store().all())
    if (!pattern || glob_match(*pattern, name, true)) found.push_back(library);
  cx.reply.array(found.size());
  for (const auto& library : found) {
    cx.reply.map(with_code ? 4 : 3);
    reply_pair(cx.reply, "library_name", library->name);
    reply_pair(cx.reply, "engine", "LUA");
    cx.reply.bulk("functions");
    cx.reply.array(library->functions.size());
    for (const LuaFunction& function : library->functions) reply_function(cx.reply, function);
    if (with_code) reply_pair(cx.reply, "library_code", library->code);
  }
}

void cmd_function_stats(Context& cx, Args) {
  cx.reply.map(2);
  cx.reply.bulk("running_script");
  const bool runs = running_scripts().with_function([&](const RunningScript& script) {
    cx.reply.map(3);
    reply_pair(cx.reply, "name", script.name);
    cx.reply.bulk("command");
    reply_bulk_array(cx.reply, script.args.argv());
    reply_pair(cx.reply, "duration_ms", monotonic_clock_ms() - script.began_ms);
  });
  if (!runs) cx.reply.null();
  const FunctionStore::Libraries libraries = function_store().all();
  size_t functions = 0;
  for (const auto& [name, library] : libraries) functions += library->functions.size();
  cx.reply.bulk("engines");
  cx.reply.map(1);
  cx.reply.bulk("LUA");
  cx.reply.map(2);
  reply_pair(cx.reply, "libraries_count", libraries.size());
  reply_pair(cx.reply, "functions_count", functions);
}

// As a dump.rdb has them: opcode and code for each, then version and checksum.
void cmd_function_dump(Context& cx, Args) {
  rdb::Writer out;
  for (const auto& [name, library] : function_store().all()) {
    out.fixed(rdb::Opcode::kFunctions);
    out.text(library->code);
  }
  cx.reply.bulk(out.finish());
}

void cmd_function_restore(Context& cx, Args args) {
  if (args.size() > 4) return reply_subcommand_syntax(cx, args);
  const Bytes policy = args.size() == 4 ? args[3] : Bytes("append");
  const bool replaces = equal_ignore_case(policy, "replace");
  const bool flushes = equal_ignore_case(policy, "flush");
  if (!replaces && !flushes && !equal_ignore_case(policy, "append"))
    return cx.reply.error(err::kFunctionPolicy);
  const std::optional<Bytes> body = rdb::checked_payload(args[2]);
  if (!body) return cx.reply.error(err::kDumpChecksum);
  std::vector<Library> libraries;
  for (rdb::Reader in(*body); in.left() > 0;) {
    std::string scratch;
    if (in.byte() != static_cast<uint8_t>(rdb::Opcode::kFunctions))
      return cx.reply.error("ERR given type is not a function");
    const Bytes code = in.text(&scratch);
    if (in.failed()) return cx.reply.error("ERR failed loading the given functions payload");
    std::optional<Library> library = compile_library(cx, code);
    if (!library) return;
    libraries.push_back(std::move(*library));
  }
  const Status stored =
      function_store().add_all(std::move(libraries), replaces, flushes, code_bytes_max(cx));
  if (!stored.ok()) return cx.reply.error(stored.error());
  if (flushes)
    flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "FUNCTION RESTORE FLUSH");
  record_change(cx, args);
  cx.reply.ok();
}

constexpr Bytes kFunctionHelp[] = {
    "DELETE <library>",
    "    Drops a library with its functions.",
    "DUMP",
    "    Returns all libraries as one text for RESTORE.",
    "FLUSH [ASYNC|SYNC]",
    "    Drops all libraries.",
    "KILL",
    "    Ends the functions that run, if they have written nothing yet.",
    "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
    "    Returns the libraries and their functions.",
    "LOAD [REPLACE] <code>",
    "    Brings a library.",
    "RESTORE <text> [APPEND|FLUSH|REPLACE]",
    "    Brings the libraries of a DUMP.",
    "STATS",
    "    Returns the function that runs, and how many there are.",
};

// ---- rows

constexpr CommandSpec kFunctionTable[] = {
    {.name = "function|delete",
     .run = cmd_function_delete,
     .arity = 3,
     .flags = kWrite | kNoscript,
     .route = Route::kCustom,
     .shards = script_change_shards,
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Drops a library with its functions.",
     .syntax = "library-name",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    {.name = "function|dump",
     .run = cmd_function_dump,
     .arity = 2,
     .flags = kNoscript,
     .route = Route::kCustom,
     .shards = library_shards,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of functions",
     .summary = "Returns all libraries as one text."},
    {.name = "function|flush",
     .run = cmd_function_flush,
     .arity = -2,
     .flags = kWrite | kNoscript,
     .route = Route::kCustom,
     .shards = script_change_shards,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of functions",
     .summary = "Drops all libraries.",
     .syntax = "[flush-type{ASYNC | SYNC}]",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    help_row<kFunctionHelp>("function|help", "Explains the subcommands of FUNCTION.", "7.0.0"),
    {.name = "function|kill",
     .run = cmd_function_kill,
     .arity = 2,
     .flags = kNoscript | kAllowBusy | kSolo,
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Ends a function that runs, if it has written nothing yet.",
     .tips = "request_policy:all_shards response_policy:one_succeeded"},
    {.name = "function|list",
     .run = cmd_function_list,
     .arity = -2,
     .flags = kNoscript,
     .route = Route::kCustom,
     .shards = library_shards,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of functions",
     .summary = "Returns the libraries and their functions.",
     .syntax = "[LIBRARYNAME library-name-pattern] [WITHCODE]",
     .tips = "nondeterministic_output_order"},
    {.name = "function|load",
     .run = cmd_function_load,
     .arity = -3,
     .flags = kWrite | kDenyOom | kNoscript,
     .route = Route::kCustom,
     .shards = script_change_shards,
     .since = "7.0.0",
     .complexity = "O(1), and what the library does while it is loaded",
     .summary = "Brings a library.",
     .syntax = "[REPLACE] function-code",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    {.name = "function|restore",
     .run = cmd_function_restore,
     .arity = -3,
     .flags = kWrite | kDenyOom | kNoscript,
     .route = Route::kCustom,
     .shards = script_change_shards,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of functions",
     .summary = "Brings the libraries of a FUNCTION DUMP.",
     .syntax = "serialized-value [policy{FLUSH | APPEND | REPLACE}]",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    {.name = "function|stats",
     .run = cmd_function_stats,
     .arity = 2,
     .flags = kNoscript | kAllowBusy,
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Returns the function that runs, and how many there are.",
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
};

constexpr CommandSpec kFunctionRows[] = {
    {.name = "fcall",
     .run = cmd_fcall,
     .arity = -3,
     .flags = kRunsScript | kMayReplicate,
     .keys = kScriptKeysAt,
     .key_flags = "RW access update",
     .route = Route::kCustom,
     .shards = script_shards,
     .only_reads = fcall_only_reads,
     .since = "7.0.0",
     .complexity = "Depends on the function.",
     .summary = "Runs a function.",
     .syntax = "function numkeys [key...] [arg...]"},
    {.name = "fcall_ro",
     .run = cmd_fcall,
     .arity = -3,
     .flags = kRunsScript | kReadonly,
     .keys = kScriptKeysAt,
     .key_flags = "RO access",
     .route = Route::kCustom,
     .shards = script_shards,
     .since = "7.0.0",
     .complexity = "Depends on the function.",
     .summary = "Runs a function that only reads.",
     .syntax = "function numkeys [key...] [arg...]"},
    {.name = "function",
     .arity = -2,
     .since = "7.0.0",
     .summary = "A container for commands that look after functions.",
     .subcommands = kFunctionTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kFunctionCommands =
    command_rows<kFunctionRows, kScriptingGroup>();

}  // namespace cobnut
