// BLESS and STICK: keys that eviction spares until they are deleted.
#include <vector>

#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "command_api/scan_arguments.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/key/key_walk.h"

namespace cobnut {
namespace {

constexpr Bytes kNoEvict = "NO-EVICT";  // the only flag there is

// Returns whether that has changed something.
bool set_sticky(Context& cx, const Key& key, Found found, bool is_sticky) {
  if (found->is_sticky() == is_sticky) return false;
  cx.keys.at(key).set_sticky(cx.keys.db(), key, found, is_sticky);
  return true;
}

// The key of a subcommand with the argument NO-EVICT after it. None: an error is replied.
Found blessed_argument(Context& cx, Args args) {
  if (!equal_ignore_case(args[3], kNoEvict)) {
    cx.reply.error(err::kSyntax);
    return {};
  }
  const Found found = cx.keys.peek(args.key());
  if (!found) cx.reply.error(err::kNoSuchKey);
  return found;
}

void cmd_bless_set(Context& cx, Args args) {
  if (const Found found = blessed_argument(cx, args))
    cx.reply.integer(set_sticky(cx, args.key(), found, true) ? 1 : 0);
}

void cmd_bless_clear(Context& cx, Args args) {
  if (const Found found = blessed_argument(cx, args))
    cx.reply.integer(set_sticky(cx, args.key(), found, false) ? 1 : 0);
}

void cmd_bless_get(Context& cx, Args args) {
  const Found found = cx.keys.peek(args.key());
  if (!found) return cx.reply.error(err::kNoSuchKey);
  cx.reply.array(found->is_sticky() ? 1 : 0);
  if (found->is_sticky()) cx.reply.bulk(kNoEvict);
}

constexpr uint64_t kScanCount = 1024;  // keys of a call, without COUNT

void bless_scan_shards(const Server& server, Args args, ShardSet& wanted) {
  walk_shards(server, args[2], wanted);
}

void bless_scan_useful_shards(const Server& server, int db, bool is_inner, Args args,
                              ShardSet& wanted) {
  walk_useful_shards(server, db, is_inner, args[2], kScanCount, wanted);
}

void cmd_bless_scan(Context& cx, Args args) {
  const std::optional<uint64_t> cursor = parse_scan_cursor(args[2]);
  if (!cursor) return cx.reply.error(err::kCursor);
  const bool counted = args.size() == 6 && equal_ignore_case(args[4], "count");
  if (!equal_ignore_case(args[3], kNoEvict) || (args.size() != 4 && !counted))
    return cx.reply.error(err::kSyntax);
  ScanArguments options;
  if (!parse_scan_arguments(cx, args.argv().subspan(4), ScanExtra::kNone, &options)) return;
  CommandMemory memory(cx);
  std::vector<Bytes> keys;  // views into the entries: nothing changes until the reply is written
  const uint64_t next = walk_keys(cx, *cursor, counted ? options.count : kScanCount,
                                  [&](Bytes key, const Entry& entry) {
                                    if (entry.is_sticky()) memory.push(keys, key);
                                  });
  if (!memory.finish()) return;
  reply_scan_cursor(cx, next);
  reply_bulk_array(cx.reply, keys);
}

void cmd_stick(Context& cx, Args args) {
  int64_t changed = 0;
  for (size_t i = 0; i < args.key_count(); ++i) {
    const Found found = cx.keys.peek(args.key(i));
    if (found && set_sticky(cx, args.key(i), found, true)) changed++;
  }
  cx.reply.integer(changed);
}

void record_stick(Context& cx, Args, const Key& key, Found) {
  cx.keys.effects()->write(cx.keys, key, {"STICK", key.bytes});
}

constexpr Bytes kBlessHelp[] = {
    "CLEAR <key> NO-EVICT",
    "    Eviction may take the key again.",
    "GET <key>",
    "    The flags of the key.",
    "SCAN <cursor> NO-EVICT [COUNT <count>]",
    "    Walks over the keys that eviction spares.",
    "SET <key> NO-EVICT",
    "    Eviction spares the key until it is deleted.",
};

constexpr CommandGroup kBlessGroup{"generic"};  // no default category, since BLESS HELP has none

constexpr CommandSpec kBlessTable[] = {
    {.name = "bless|clear",
     .run = cmd_bless_clear,
     .arity = 4,
     .flags = kWrite | kFast,
     .key_flags = {"RW update", KeyFlags::kIgnoresValue},
     .acl = "@keyspace @dangerous",
     .since = "8.12.0",
     .complexity = "O(1)",
     .summary = "Lets eviction take a key again.",
     .syntax = "key flag{NO-EVICT}"},
    {.name = "bless|get",
     .run = cmd_bless_get,
     .arity = 3,
     .flags = kReadonly | kFast,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .acl = "@keyspace",
     .since = "8.12.0",
     .complexity = "O(1)",
     .summary = "Returns whether eviction spares a key.",
     .syntax = "key"},
    help_row<kBlessHelp>("bless|help", "Explains the subcommands of BLESS.", "8.12.0"),
    {.name = "bless|scan",
     .run = cmd_bless_scan,
     .arity = -4,
     .flags = kReadonly | kSolo,
     .route = Route::kCustom,
     .shards = bless_scan_shards,
     .useful_shards = bless_scan_useful_shards,
     .acl = "@keyspace",
     .since = "8.12.0",
     .complexity = "O(1) a call, O(N) for a whole walk over N keys",
     .summary = "Walks over the keys that eviction spares, some at a time.",
     .syntax = "cursor flag{NO-EVICT} [COUNT count]",
     .tips = "nondeterministic_output request_policy:special response_policy:special"},
    {.name = "bless|set",
     .run = cmd_bless_set,
     .arity = 4,
     .flags = kWrite | kDenyOom | kFast,
     .key_flags = {"RW update", KeyFlags::kIfExists | KeyFlags::kIgnoresValue},
     .acl = "@keyspace @dangerous",
     .since = "8.12.0",
     .complexity = "O(1)",
     .summary = "Spares a key from eviction.",
     .syntax = "key flag{NO-EVICT}"},
};

constexpr CommandSpec kBlessRows[] = {
    {.name = "bless",
     .arity = -2,
     .flags = kNotInRedis,
     .since = "8.12.0",
     .summary = "A container for commands that spare keys from eviction.",
     .subcommands = kBlessTable},
    {.name = "stick",
     .run = cmd_stick,
     .arity = -2,
     .flags = kWrite | kFast | kNotInRedis,
     .keys = {1, -1, 1},
     .key_flags = {"RW update", KeyFlags::kIgnoresValue},
     .record = record_stick,
     .acl = "@keyspace",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Spares keys from eviction. Returns how many were not spared before.",
     .syntax = "key..."},
};

}  // namespace

constinit const std::span<const CommandSpec> kBlessCommands =
    command_rows<kBlessRows, kBlessGroup>();

}  // namespace cobnut
