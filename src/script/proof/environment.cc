#include "script/proof/environment.h"

#include <algorithm>
#include <utility>

namespace cobnut::proof {
namespace {

// Nothing that these lead to may return an environment, set a metatable or compile code.
constexpr std::pair<Bytes, Kind> kKnownGlobals[] = {
    {"redis", Kind::kRedis},         {"KEYS", Kind::kKeysTable},
    {"ARGV", Kind::kArgvTable},      {"server", Kind::kRedis},
    {"tonumber", Kind::kPlain},      {"tostring", Kind::kPlain},
    {"ipairs", Kind::kPairs},        {"pairs", Kind::kPairs},
    {"next", Kind::kNext},           {"unpack", Kind::kUnpack},
    {"pcall", Kind::kProtectedCall}, {"type", Kind::kReader},
    {"table", Kind::kTableLibrary},  {"string", Kind::kPlain},
    {"math", Kind::kPlain},          {"cjson", Kind::kPlain},
    {"cmsgpack", Kind::kPlain},      {"struct", Kind::kPlain},
    {"bit", Kind::kPlain},           {"os", Kind::kPlain},
    {"assert", Kind::kPlain},        {"error", Kind::kPlain},
    {"select", Kind::kPlain},        {"xpcall", Kind::kPlain}};

constexpr Bytes kPlainRedisFunctions[] = {
    "error_reply", "status_reply",       "sha1hex",      "log", "setresp",
    "set_repl",    "replicate_commands", "acl_check_cmd"};
constexpr Bytes kTableReaders[] = {"getn", "maxn", "concat"};

// Route::kLoop does not say that a command leaves the keyspace alone, so these are listed.
constexpr Bytes kCommandsWithoutShards[] = {"echo", "ping", "publish", "spublish", "time"};

Kind kind_of_redis_field(Bytes name) {
  if (name == "call" || name == "pcall") return Kind::kRedisCall;
  const bool is_constant =
      name.starts_with("LOG_") || name.starts_with("REPL_") || name.starts_with("REDIS_VERSION");
  return is_constant || std::ranges::contains(kPlainRedisFunctions, name) ? Kind::kPlain
                                                                          : Kind::kUnknown;
}

bool needs_only_its_keys(const CommandSpec& spec) {
  constexpr uint64_t kNeedsMore =
      kUsesOtherKeys | kTouchesArbitraryKeys | kSearches | kClusterAdmin | kAdmin | kNoscript;
  if ((spec.flags & kNeedsMore) || spec.prefix != nullptr) return false;
  if (spec.route == Route::kLoop) return std::ranges::contains(kCommandsWithoutShards, spec.name);
  return spec.route == Route::kKeys;
}

bool are_keys_declared(const KeySpec& keys, const AbstractList& argv) {
  if (keys.first == 0) return true;
  int last = keys.last;
  if (last < 0) {
    const auto size = static_cast<int>(argv.fixed.size());
    // One key among the rest stands for all of them.
    last = argv.rest.kind == Kind::kNil ? size + last : size + keys.first + keys.step;
  }
  for (int i = keys.first; i <= last; i += keys.step) {
    if (!argv[static_cast<size_t>(i)].is_declared()) return false;
  }
  return true;
}

}  // namespace

Kind kind_of_global(Bytes name) {
  for (const auto& [known, kind] : kKnownGlobals) {
    if (known == name) return kind;
  }
  return Kind::kUnknown;
}

Kind kind_of_field(Kind table, Bytes name) {
  if (table == Kind::kNil) return Kind::kNil;
  if (table == Kind::kKeysTable) return Kind::kKey;
  if (table == Kind::kArgvTable) return Kind::kPlain;
  if (table == Kind::kRedis) return kind_of_redis_field(name);
  if (table == Kind::kTableLibrary && std::ranges::contains(kTableReaders, name))
    return Kind::kReader;
  return AbstractValue{table}.is_plain() ? Kind::kPlain : Kind::kUnknown;
}

bool is_time_command(AbstractValue name, std::span<const Bytes> constants,
                     const CommandTable& commands) {
  if (name.kind != Kind::kConstant) return false;
  const CommandSpec* const spec = commands.find(constants[name.index]);
  return spec != nullptr && is_time_command(*spec);
}

Bytes command_obstacle(const AbstractList& argv, std::span<const Bytes> constants,
                       const CommandTable& commands) {
  if (argv[0].kind == Kind::kNil) return {};  // no command runs
  if (argv[0].kind != Kind::kConstant) return kComputedCommand;
  const CommandSpec* spec = commands.find(constants[argv[0].index]);
  if (spec == nullptr) return "the command is unknown";
  if (!spec->subcommands.empty()) {
    if (argv[1].kind != Kind::kConstant) return "the subcommand is not a constant";
    spec = CommandTable::subcommand(*spec, constants[argv[1].index]);
  }
  return row_obstacle(*spec, argv);
}

Bytes row_obstacle(const CommandSpec& spec, const AbstractList& argv) {
  if (!needs_only_its_keys(spec)) return "the command may need more than its keys";
  if (spec.keys.movable()) return "the command has movable keys";
  return are_keys_declared(spec.keys, argv) ? Bytes() : "a key may not be from KEYS";
}

}  // namespace cobnut::proof
