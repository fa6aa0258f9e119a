// What a command is: one function and one row. Dispatch, routing, COMMAND, COMMAND DOCS, the ACL
// categories and the manual's table of commands all follow from the row. src/NEW_COMMAND.md shows
// how to add a command.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "command_api/key_flags.h"
#include "command_api/keys.h"
#include "resp/args.h"
#include "resp/reply.h"

namespace cobnut {

class Session;
struct ClientInfo;
struct Server;  // server_state/server.h: options, shards, counters, clients

// What a command may know of its client. A command that runs on another thread gets a copy.
struct Client {
  uint64_t id = 0;
  int db = 0;
  int resp = 2;
  // It has not logged in, or its user may not do everything (executor/admission/access_check.h).
  bool needs_acl_check = false;
  bool routed = false;  // it may be sent to another server (executor/admission/redirects.h)
  bool authenticated = true;
  bool reads_replica = false;  // READONLY: a replica answers its reads all the same
  bool asking = false;         // ASKING: it may use a slot that is being imported
  bool no_touch = false;
  bool imports = false;        // CLIENT IMPORT-SOURCE (executor/import_scope.h)
  bool local = true;           // connected from this machine
  bool monitor = false;        // after MONITOR: it may not use keys any more
  bool in_script = false;      // the command is called by a script
  bool over_limit = false;     // maxmemory does not stop it
  bool replays = false;        // it replays accepted writes (replay.h), so no limit applies
  bool speaks_valkey = false;  // its JSON commands behave as in valkey-json
  // For EXEC and scripts: a command that would wait times out at once.
  bool never_waits = false;
  bool has_one_key = false;   // MAP.FCALL calls its function, which may use only KEYS[1]
  bool tracks_reads = false;  // CLIENT TRACKING records the keys that it reads
  ClientInfo* info = nullptr;
};

// The environment of a command's function. It lives for one command.
struct Context {
  const struct CommandSpec& spec;
  const Client& client;
  Keys& keys;  // the keyspaces of the shards that are held for this command
  Reply& reply;
  Server& server;
  Session* session;  // the connection, for commands of Route::kLoop; else nullptr, since they may
                     // run on another loop
};

// Redis's command flags (COMMAND INFO). A command with kBlocking may wait, and then runs alone, as
// one with kSolo does.
enum CommandFlag : uint64_t {
  kWrite = 1u << 0,
  kReadonly = 1u << 1,
  kDenyOom = 1u << 2,
  kAdmin = 1u << 3,
  kPubsub = 1u << 4,
  kNoscript = 1u << 5,
  kBlocking = 1u << 6,
  kLoading = 1u << 7,
  kStale = 1u << 8,
  kSkipMonitor = 1u << 9,
  kFast = 1u << 11,
  kNoAuth = 1u << 12,        // allowed before AUTH
  kMayReplicate = 1u << 13,  // CLIENT PAUSE WRITE stops it too; COMMAND INFO does not show it
  kNoMulti = 1u << 14,
  kMovableKeys = 1u << 15,
  kNoMandatoryKeys = 1u << 16,
  kAllowBusy = 1u << 17,
  kProtected = 1u << 18,
  kNoAsyncLoading = 1u << 19,
  kTouchesArbitraryKeys = 1u << 20,
  kAsking = 1u << 21,  // it runs as if ASKING had come before it

  // The remaining flags are Cobnut's own. With kSolo the command runs alone and not in a batch,
  // because it takes longer than O(log N), makes a system call, blocks its client, or changes
  // something that the rest of the batch relies on.
  kSolo = 1u << 24,
  kSystem = 1u << 25,  // COMMAND DOCS: "syscmd", for servers and developers
  // It runs on the loop of its connection and may use cx.session, though it needs shards (implies
  // kSolo).
  kAtHome = 1u << 26,
  kInMulti = 1u << 27,  // it runs at once between MULTI and EXEC, where others are queued
  // Like a script, it may run long and yield (base/fiber.h), so that its loop serves others.
  // Implies kAtHome.
  kMayYield = 1u << 28,
  kWhileSubscribed = 1u << 29,  // a RESP2 client that has subscribed to something may still use it
  // Redis and Valkey lack this write, so the replication stream hides it from them (converter.h).
  kNotInRedis = 1u << 30,

  // These describe the command, so that no code has to compare names. The source key is argument 1.
  kMovesKey = 1ull << 31,        // it moves the source key to another name or database
  kMovesElement = 1ull << 32,    // it moves an element of the source key to another key
  kCopiesKey = 1ull << 33,       // it copies the source key
  kTakesPayload = 1ull << 34,    // argument 3 is a value as DUMP writes it
  kUsesOtherKeys = 1ull << 35,   // it may use another database, or keys that it does not name
  kBypassesStores = 1ull << 36,  // it concerns only what is in this server's memory
  kMigrates = 1ull << 37,        // it sends keys to another server, also while their slot moves
  kEditsBits = 1ull << 38,       // it treats a string as a collection: bitmaps, HyperLogLog
  kSetsMembers = 1ull << 39,     // it overwrites the members that it names
  kRemovesMembers = 1ull << 40,  // it removes the members that it names
  kGivesMemberTtl = 1ull << 41,  // it may give members a TTL
  kCountsFromNow = 1ull << 42,   // the TTL that it gives is always relative
  kTouches = 1ull << 43,         // it marks keys as used even after CLIENT NO-TOUCH
  kSelects = 1ull << 44,         // it selects the database in argument 1
  kBeginsQueue = 1ull << 45,     // later requests are queued for EXEC
  kKeepsModes = 1ull << 46,      // ASKING and CLIENT CACHING still apply to the next request
  kSubscribes = 1ull << 47,      // it subscribes to each of its arguments
  kTakesPatterns = 1ull << 48,   // with kSubscribes: they are patterns
  kClusterAdmin = 1ull << 49,    // it may lock all shards by itself
  // It only reads, by Keys::read() and look(). So it may run beside other readers of its shards.
  kShares = 1ull << 50,
  // It locks shards by itself, and replies later. In EXEC or a script it needs all shards.
  kSearches = 1ull << 51,
  // These have Route::kAll, but mostly run with fewer shards (executor/batch/shortcut.h).
  kCountsKeys = 1ull << 52,
  kDrawsKey = 1ull << 53,
  kListsKeys = 1ull << 54,
  kPops = 1ull << 55,    // it only removes elements from one of its keys, and returns them (I54)
  kPushes = 1ull << 56,  // it only adds its arguments after the key at one end of a list
};

// How a command finds its shards.
enum class Route : uint8_t {
  kLoop,    // no shard: the command runs on the connection's loop and may use cx.session
  kKeys,    // the shards of the command's keys
  kAll,     // every shard (implies kSolo)
  kCustom,  // the shards that CommandSpec::shards marks (implies kSolo)
  // The shards of the client's queued commands and watched keys, for EXEC (implies kSolo).
  kQueued,
};

// What a script is proven to use (script/proof/README.md). A greater value promises more.
enum class ScriptProof : uint8_t { kNone, kKeysAndTime, kKeys };

// The arguments of a request that are keys: first, first + step, ... (`count` of them).
struct KeyRange {
  size_t first = 0, step = 1, count = 0;
  size_t arg_index(size_t i) const { return first + i * step; }
};

// Where the keys of a request are: the arguments first, first + step, ... up to last, as in Redis's
// COMMAND INFO. A negative last counts from the end. {0, 0, 0}: no keys. If the request says how
// many keys it has, as MSETEX does, count_at is the argument that says it.
struct KeySpec {
  int16_t first = 0;
  int16_t last = 0;
  int16_t step = 0;
  int16_t count_at = 0;
  // The keys follow this keyword, which is searched from argument `first` on. If `last` is -1, they
  // are the first half of the arguments after it (XREAD). Otherwise there is one key (GEORADIUS ...
  // STORE). `find` returns no keys if the keyword is missing or the request is malformed.
  const char* keyword = nullptr;
  // Without a keyword, and with `first` 0: keys that only `find` can find (SORT's STORE), or that
  // cannot be found in the request (SORT's BY). COMMAND INFO says "unknown" for both.
  KeyRange (*find)(std::span<const Bytes> argv) = nullptr;
  // first, last and step cannot say where the keys are: COMMAND INFO shows zeros for them.
  constexpr bool movable() const { return count_at > 0 || keyword != nullptr; }
};

// Some of a command's keys and what it does with them.
struct KeyUse {
  KeySpec keys;
  KeyFlags flags;  // COMMAND does not show a use that has none of Redis's flags
  int (*database)(const Args&, int selected) = nullptr;  // null: the selected database
};

// All keys that begin with `text`, which argument `arg_index` of a request names.
struct KeyPrefix {
  size_t arg_index = 0;
  std::string text;
  KeyFlags flags;
};

// A row of the command table. Some fields have defaults (command_rows.h).
// tests/differ/command_rows.py prints most of it for any command of redis-server 7.0,
// except the function, the route and the sentences. tests/differ/command_table.py compares the
// replies to COMMAND INFO and COMMAND DOCS with those of redis-server.
struct CommandSpec {
  std::string_view name;                  // in lower case; a subcommand is "client|list"
  void (*run)(Context&, Args) = nullptr;  // null: only its subcommands can be run
  int16_t arity = 0;  // number of arguments, the name (or both names) included; -3: at least 3
  uint64_t flags = 0;
  KeySpec keys;
  // The index of the argument that usually names a member, which the batch prefetches. 0: none.
  uint8_t member = 0;
  KeyFlags key_flags;  // "RW access update"
  // COMMAND INFO's key specifications, for a command that does not use all keys alike (COPY). Empty
  // for all others, whose only specification is `keys` with `key_flags`.
  std::span<const KeyUse> key_uses;
  // The key flags of one request, if they depend on its arguments. If they include one of Redis's
  // flags, they replace those of the row, which then says "variable_flags". Other bits are added to
  // them.
  KeyFlags (*key_flags_of)(const Args&) = nullptr;
  Route route = Route::kLoop;
  Type type = Type::kEnd;  // CommandTable copies it from the family
  uint16_t number = 0;     // CommandTable numbers all rows, to index their statistics
  // Route::kCustom: adds the shards that it wants. null: those of all keys in key_uses.
  void (*shards)(const Server&, Args, ShardSet& wanted) = nullptr;
  // For a command with kBlocking that waits only if its arguments say so (XREAD). null: it always
  // may.
  bool (*may_wait)(std::span<const Bytes> argv) = nullptr;
  // For a command with kMayReplicate: whether this request of it changes nothing, so that CLIENT
  // PAUSE WRITE lets it run (a script with the flag no-writes). null: no request does.
  bool (*only_reads)(std::span<const Bytes> argv) = nullptr;
  // For a command with kMayYield: whether its script is known to use only its KEYS, so that it
  // needs no script lock, and whether it may call TIME. null: no script is proven.
  ScriptProof (*proof)(std::span<const Bytes> argv) = nullptr;
  // Adds optional shards. The command uses those that it finds locked (Keys::holds).
  // `is_inner`: it runs inside a transaction or a script.
  void (*useful_shards)(const Server&, int db, bool is_inner, Args, ShardSet& wanted) = nullptr;
  // Records the new state of a key with Effects::write(), if replaying the request would not repeat
  // the change. It is called once for each changed key that still exists (changes/effects.h).
  void (*record)(Context&, Args, const Key&, Found) = nullptr;
  // For a command over all keys with some prefix. Its user needs the rights for all such keys.
  KeyPrefix (*prefix)(std::span<const Bytes> argv) = nullptr;
  KeySpec fields;  // the fields of a hash that it sets or deletes, which a store has to know
  // Returns the minimum size of the resulting string, for a command that takes an offset.
  uint64_t (*least_bytes)(const Args&) = nullptr;
  // ACL categories beyond those that follow from the flags: "@string", "@keyspace".
  std::string_view acl;

  // -- COMMAND DOCS
  std::string_view group;  // "string", "generic", "sorted-set", ...
  std::string_view since;
  std::string_view complexity;
  std::string_view summary;
  // Its arguments, from which redis-cli makes its hints, in the notation of command_api/syntax.h:
  //   "key value [condition@2.6.12{NX | XX}] [GET@6.2.0] [expiration{EX seconds | PERSIST}]"
  std::string_view syntax;
  std::string_view tips;  // "request_policy:multi_shard response_policy:agg_sum"
  // What later versions changed, each on a line: "6.2.0 GET, EXAT and PXAT.\n7.0.0 NX with GET.\n"
  std::string_view history;
  std::string_view deprecated_since;  // both or neither
  std::string_view replaced_by;       // "`GETRANGE`"
  std::span<const CommandSpec> subcommands;
  // Whether an argument of the request is a secret, which MONITOR and SLOWLOG must not show. null:
  // no argument is.
  bool (*secret)(Args, size_t arg_index) = nullptr;
};

}  // namespace cobnut
