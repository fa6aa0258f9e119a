// Keys whatever their type: deleting, looking, renaming, copying, and OBJECT. Times to live stand
// in expire_commands.cc, walks over all keys in scan_commands.cc.
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "command_api/changes/record_content.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/key/new_use.h"
#include "commands/map_room.h"
#include "commands/values.h"
#include "executor/move_value.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/values/collection.h"
#include "rdb/dump_memory.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_del(Context& cx, Args args) {
  int64_t removed = 0;
  for (size_t i = 0; i < args.key_count(); ++i) {
    const Key key = args.key(i);
    const Found found = cx.keys.peek(key);
    if (!found) {
      cx.keys.at(key).note_absent_delete(cx.keys.db(), key);
      continue;
    }
    cx.keys.remove(key, found, Event::kDel);
    ++removed;
  }
  cx.reply.integer(removed);
}

void cmd_exists(Context& cx, Args args) {
  int64_t existing = 0;
  for (size_t i = 0; i < args.key_count(); ++i) existing += cx.keys.look(args.key(i)) != nullptr;
  cx.reply.integer(existing);
}

void cmd_touch(Context& cx, Args args) {
  int64_t existing = 0;
  for (size_t i = 0; i < args.key_count(); ++i) existing += cx.keys.read(args.key(i)) != nullptr;
  cx.reply.integer(existing);
}

void cmd_type(Context& cx, Args args) {
  const Entry* const entry = cx.keys.look(args.key());
  cx.reply.simple(entry != nullptr ? type_name(entry->type()) : Bytes("none"));
}

// -- RENAME, COPY, MOVE: the value of one key becomes another's

struct KeyInDb {
  int db;
  Key key;
};

Found peek(Context& cx, const KeyInDb& place) {
  return cx.keys.at(place.key).peek(place.db, place.key);
}

// A target that is left as it is was looked at, as on Redis: it is no longer idle.
void touch(Context& cx, const KeyInDb& place) {
  static_cast<void>(cx.keys.at(place.key).edit(place.db, place.key));
}

// REQUIRES: `from` was found. False: no room, the error is replied.
bool copy_value(Context& cx, Found from, const KeyInDb& to, Found overwritten, Event event) {
  Keyspace& keyspace = cx.keys.at(to.key);
  TextBuffer buffer;
  Value value = value_of(from, buffer);
  if (!value_fits_map(cx, to.db, to.key, value)) return false;
  const size_t bytes = value.collection != nullptr ? value.collection->bytes() : value.bytes.size();
  if (!reserve_for_write(cx, bytes, rdb::plain_dump_bytes(*from.entry))) return false;
  const bool has_map_ttl = from->has_map_ttl();
  if (value.collection != nullptr) value.collection = value.collection->copy(keyspace.heap());
  const WriteResult result =
      keyspace.put(to.db, to.key, overwritten, value, from->expiry_ms(), event);
  if (result != WriteResult::kOk && value.collection != nullptr) {
    keyspace.heap().discard(value.collection);
  }
  if (has_map_ttl && result == WriteResult::kOk) keyspace.set_map_ttl(to.db, to.key, true);
  if (overwritten && result == WriteResult::kOk) begin_use_anew(keyspace, to.db, to.key);
  return written(cx, result);
}

using Renaming = RenameContent::Command;

// Both keys are announced when all is done, the old one first, as on Redis. False: no room, the
// error is replied.
bool rename_value(Context& cx, Renaming command, const KeyInDb& from, const KeyInDb& to,
                  bool overwrites) {
  const bool is_move = command == Renaming::kMove;
  Keyspace& target = cx.keys.at(to.key);
  if (enters_limited_map(cx, from.db, from.key, to.db, to.key) &&
      !fits_map(cx, to.db, to.key, cx.keys.at(from.key).memory_of(from.db, peek(cx, from))))
    return false;
  // The AOF gets the whole value if it comes from a map without persistence.
  const MapTable& maps = target.map_table();
  if (maps.sets().unlogged != 0 && !maps.policy_of(from.db, from.key.bytes).is_logged &&
      maps.policy_of(to.db, to.key.bytes).is_logged &&
      !reserve_for_write(cx, 0, rdb::plain_dump_bytes(*peek(cx, from).entry)))
    return false;
  const WriteResult result =
      move_value({cx.keys.at(from.key), from.db, from.key}, {target, to.db, to.key},
                 is_move ? Event::kMoveFrom : Event::kRenameFrom);
  if (!written(cx, result)) return false;
  if (overwrites) begin_use_anew(target, to.db, to.key);
  target.announce(to.db, to.key, is_move ? Event::kMoveTo : Event::kRenameTo);
  if (Effects* const effects = cx.keys.effects())
    effects->write_rename(cx.keys,
                          {command, static_cast<uint16_t>(to.db), from.key.bytes, to.key.bytes});
  return true;
}

void rename_key(Context& cx, Args args, Renaming command) {
  const bool keeps_target = command == Renaming::kRenamenx;
  const KeyInDb from{cx.keys.db(), args.key(0)}, to{cx.keys.db(), args.key(1)};
  const bool has_target = static_cast<bool>(peek(cx, to));
  if (!cx.keys.edit(from.key)) return cx.reply.error(err::kNoSuchKey);
  const bool same = from.key.bytes == to.key.bytes;
  if (same || (has_target && keeps_target)) {
    if (!same) touch(cx, to);
    return keeps_target ? cx.reply.integer(0) : cx.reply.ok();
  }
  if (!rename_value(cx, command, from, to, has_target)) return;
  keeps_target ? cx.reply.integer(1) : cx.reply.ok();
}

void cmd_rename(Context& cx, Args args) { rename_key(cx, args, Renaming::kRename); }
void cmd_renamenx(Context& cx, Args args) { rename_key(cx, args, Renaming::kRenamenx); }

void cmd_move(Context& cx, Args args) {
  if (cx.server.cluster.shows_slots()) return cx.reply.error(err::kMoveInCluster);
  const std::optional<int> db = database_argument(cx, args[2]);
  if (!db) return;
  if (*db == cx.keys.db()) return cx.reply.error(err::kSameObject);
  const KeyInDb from{cx.keys.db(), args.key()}, to{*db, args.key()};
  const Found target = peek(cx, to);
  const Found source = cx.keys.edit(from.key);
  if (source && target) touch(cx, to);
  if (!source || target) return cx.reply.integer(0);
  if (rename_value(cx, Renaming::kMove, from, to, false)) cx.reply.integer(1);
}

void cmd_copy(Context& cx, Args args) {
  bool replace = false;
  int db = cx.keys.db();
  for (size_t i = 3; i < args.size(); ++i) {
    if (equal_ignore_case(args[i], "replace")) {
      replace = true;
    } else if (equal_ignore_case(args[i], "db") && i + 1 < args.size()) {
      const std::optional<int> target_db = database_argument(cx, args[++i]);
      if (!target_db) return;
      if (*target_db != 0 && cx.server.cluster.shows_slots())
        return cx.reply.error(err::kCopyInCluster);
      db = *target_db;
    } else {
      return cx.reply.error(err::kSyntax);
    }
  }
  const KeyInDb from{cx.keys.db(), args.key(0)}, to{db, args.key(1)};
  if (from.db == to.db && from.key.bytes == to.key.bytes) return cx.reply.error(err::kSameObject);
  const Found target = peek(cx, to);
  const Found source = cx.keys.find(from.key);
  if (source && target && !replace) touch(cx, to);
  if (!source || (target && !replace)) return cx.reply.integer(0);
  if (copy_value(cx, source, to, target, Event::kCopyTo)) cx.reply.integer(1);
}

// -- OBJECT

bool policy_has(Context& cx, Bytes arg) {
  return cx.server.options.current().maxmemory_policy.find(arg) != std::string::npos;
}

// Absent keys are null.
Found object_or_null(Context& cx, Args args) {
  const Found found = cx.keys.peek(args.key());
  if (!found) cx.reply.null();
  return found;
}

void cmd_object_encoding(Context& cx, Args args) {
  const Found found = object_or_null(cx, args);
  if (found) cx.reply.bulk(encoding_name(*found.entry));
}

void cmd_object_freq(Context& cx, Args args) {
  const Found found = object_or_null(cx, args);
  if (!found) return;
  if (!cx.keys.at(args.key()).counts_uses(*found.entry)) return cx.reply.error(err::kNoLfu);
  cx.reply.integer(cx.keys.at(args.key()).frequency(*found.entry));
}

void cmd_object_idletime(Context& cx, Args args) {
  const Found found = object_or_null(cx, args);
  if (!found) return;
  if (cx.keys.at(args.key()).counts_uses(*found.entry)) return cx.reply.error(err::kLfu);
  cx.reply.integer(found->idle_seconds(cx.keys.at(args.key()).clock_ms()));
}

// Redis shares the objects of small integers between all keys, unless an LRU or LFU policy needs
// one object a key.
void cmd_object_refcount(Context& cx, Args args) {
  constexpr int64_t kSharedIntegers = 10000;
  const Found found = object_or_null(cx, args);
  if (!found) return;
  const bool shares = cx.server.options.current().maxmemory == 0 ||
                      (!policy_has(cx, "lru") && !policy_has(cx, "lfu"));
  const bool shared = shares && found->encoding() == Encoding::kInt && found->integer() >= 0 &&
                      found->integer() < kSharedIntegers;
  cx.reply.integer(shared ? INT32_MAX : 1);
}

constexpr Bytes kObjectHelp[] = {
    "ENCODING <key>", "    How the value of the key is stored.",
    "FREQ <key>",     "    How often the key is used, on a logarithmic scale (LFU policies only).",
    "IDLETIME <key>", "    Seconds since the key was last used, approximately.",
    "REFCOUNT <key>", "    How many references to the value there are.",
};

constexpr CommandSpec kObjectTable[] = {
    {.name = "object|encoding",
     .run = cmd_object_encoding,
     .arity = 3,
     .flags = kReadonly | kBypassesStores,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "2.2.3",
     .complexity = "O(1)",
     .summary = "Tells how the value of a key is stored.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
    {.name = "object|freq",
     .run = cmd_object_freq,
     .arity = 3,
     .flags = kReadonly | kBypassesStores,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Tells how often a key is used, on a logarithmic scale.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
    help_row<kObjectHelp>("object|help", "Explains the subcommands of OBJECT.", "6.2.0"),
    {.name = "object|idletime",
     .run = cmd_object_idletime,
     .arity = 3,
     .flags = kReadonly | kBypassesStores,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "2.2.3",
     .complexity = "O(1)",
     .summary = "Tells for how many seconds a key has not been used.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
    {.name = "object|refcount",
     .run = cmd_object_refcount,
     .arity = 3,
     .flags = kReadonly | kBypassesStores,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "2.2.3",
     .complexity = "O(1)",
     .summary = "Tells how many references to the value of a key there are.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
};

int database_in(Bytes arg, int otherwise) {
  return static_cast<int>(std::clamp<int64_t>(parse_int(arg).value_or(otherwise), -1, INT32_MAX));
}

int move_database(const Args& args, int db) { return database_in(args[2], db); }

int copy_database(const Args& args, int db) {
  for (size_t i = 3; i + 1 < args.size(); i++) {
    if (equal_ignore_case(args[i], "db")) db = database_in(args[i + 1], db);
  }
  return db;
}

constexpr KeyUse kCopyKeys[] = {{{1, 1, 1}, "RO access"}, {{2, 2, 1}, "OW update", copy_database}};
constexpr KeyUse kMoveKeyUses[] = {{{1, 1, 1}, {"RW access update", KeyFlags::kDeletes}},
                                   {{1, 1, 1}, {"", KeyFlags::kGrows}, move_database}};
constexpr KeyUse kRenamed = {{1, 1, 1}, {"RW access delete", KeyFlags::kDeletes}};
constexpr KeyUse kRenameKeys[] = {kRenamed, {{2, 2, 1}, {"OW update", KeyFlags::kGrows}}};
constexpr KeyUse kRenamenxKeys[] = {kRenamed, {{2, 2, 1}, {"OW insert", KeyFlags::kGrows}}};

constexpr CommandSpec kKeyRows[] = {
    {.name = "copy",
     .run = cmd_copy,
     .arity = -3,
     .flags = kWrite | kDenyOom | kCopiesKey | kUsesOtherKeys,
     .keys = {1, 2, 1},
     .key_uses = kCopyKeys,
     .key_flags_of = needs_old_unless_replaced,
     .since = "6.2.0",
     .complexity = "O(N) where N is the size of the value",
     .summary = "Copies the value of a key to another key.",
     .syntax = "source:key destination:key#1 [DB destination-db:integer] [REPLACE]"},
    {.name = "del",
     .run = cmd_del,
     .arity = -2,
     .flags = kWrite,
     .keys = {1, -1, 1},
     .key_flags = {"RM delete", KeyFlags::kReplacesRow},
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys; large values are freed in slices later",
     .summary = "Deletes keys.",
     .syntax = "key...",
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
    {.name = "exists",
     .run = cmd_exists,
     .arity = -2,
     .flags = kReadonly | kFast | kShares,
     .keys = {1, -1, 1},
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Counts how many of the keys exist; a key named twice counts twice.",
     .syntax = "key...",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .history = "3.0.3 Several keys.\n"},
    {.name = "move",
     .run = cmd_move,
     .arity = 3,
     .flags = kWrite | kFast | kMovesKey | kUsesOtherKeys,
     .keys = {1, 1, 1},
     .key_uses = kMoveKeyUses,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Moves a key to another database.",
     .syntax = "key db:integer"},
    {.name = "object",
     .arity = -2,
     .since = "2.2.3",
     .summary = "A container for commands that look into a key.",
     .subcommands = kObjectTable},
    {.name = "rename",
     .run = cmd_rename,
     .arity = 3,
     .flags = kWrite | kMovesKey,
     .keys = {1, 2, 1},
     .key_uses = kRenameKeys,
     .since = "1.0.0",
     .complexity = "O(N) where N is the size of a string; O(1) for other types",
     .summary = "Renames a key; a key that has the new name is overwritten.",
     .syntax = "key newkey:key#1"},
    {.name = "renamenx",
     .run = cmd_renamenx,
     .arity = 3,
     .flags = kWrite | kFast | kMovesKey,
     .keys = {1, 2, 1},
     .key_uses = kRenamenxKeys,
     .since = "1.0.0",
     .complexity = "O(N) where N is the size of a string; O(1) for other types",
     .summary = "Renames a key if no key has the new name.",
     .syntax = "key newkey:key#1",
     .history = "3.2.0 The same name twice is no error.\n"},
    {.name = "touch",
     .run = cmd_touch,
     .arity = -2,
     .flags = kReadonly | kFast | kTouches | kShares,
     .keys = {1, -1, 1},
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "3.2.1",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Counts how many of the keys exist and marks them as just used.",
     .syntax = "key...",
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
    {.name = "type",
     .run = cmd_type,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Tells the type of the value of a key.",
     .syntax = "key"},
    {.name = "unlink",
     .run = cmd_del,
     .arity = -2,
     .flags = kWrite | kFast,
     .keys = {1, -1, 1},
     .key_flags = {"RM delete", KeyFlags::kReplacesRow},
     .since = "4.0.0",
     .complexity = "O(N) where N is the number of keys; large values are freed in slices later",
     .summary = "Deletes keys.",
     .syntax = "key...",
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
};

}  // namespace

constinit const std::span<const CommandSpec> kKeyCommands = command_rows<kKeyRows, kGenericGroup>();

}  // namespace cobnut
