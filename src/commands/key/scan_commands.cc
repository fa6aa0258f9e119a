// Walks over the keys: KEYS, SCAN and RANDOMKEY.
#include <forward_list>
#include <functional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/scan_arguments.h"
#include "command_api/scan_pace.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/key/key_walk.h"
#include "commands/key/keys_task.h"
#include "executor/batch/shortcut.h"
#include "server_state/server.h"
#include "server_state/slot_migrations.h"

namespace cobnut {
namespace {

void cmd_keys(Context& cx, Args args) {
  const Shortcut* const shortcut = Shortcut::in_use();
  if (shortcut != nullptr && shortcut->task_session() != nullptr)
    return start_keys_task(cx, args, *shortcut->task_session());
  const ScanPattern pattern{args[1]};
  const HiddenSlots hidden(cx.server);
  CommandMemory memory(cx);
  std::vector<Bytes> keys;  // views into the entries: nothing changes until the reply is written
  const auto add_keys = [&](const Shard& shard) {
    if (shard.keyspace.size(cx.keys.db()) == 0) return;
    shard.keyspace.reader(cx.keys.db()).for_each([&](Bytes key, const Entry&) {
      if (pattern.takes(key) && !hidden.hides(key)) memory.push(keys, key);
    });
  };
  if (shortcut != nullptr) {
    cx.keys.held()->each(add_keys);
  } else {
    for (const Shard* shard : cx.keys.shards()) add_keys(*shard);
  }
  if (memory.finish()) reply_bulk_array(cx.reply, keys);
}

void scan_shards(const Server& server, Args args, ShardSet& wanted) {
  walk_shards(server, args[1], wanted);
}

// A client that has raised COUNT to get all keys needs the empty shards too, because a key that
// appears in one of them would end the call there.
void scan_useful_shards(const Server& server, int db, bool is_inner, Args args, ShardSet& wanted) {
  const uint64_t count = scan_count(args.argv().subspan(2));
  if (count > ScanArguments().count && covers_all_keys(server, db, count))
    return walk_all_shards(server, args[1], wanted);
  walk_useful_shards(server, db, is_inner, args[1], count, wanted);
}

void cmd_scan(Context& cx, Args args) {
  const std::optional<uint64_t> cursor = parse_scan_cursor(args[1]);
  if (!cursor) return cx.reply.error(err::kCursor);
  ScanArguments options;
  if (!parse_scan_arguments(cx, args.argv().subspan(2), ScanExtra::kType, &options)) return;
  constexpr size_t kUsualKeys = 32;  // the default COUNT, and the rest of the last line
  CommandMemory memory(cx);
  std::vector<Bytes> keys;
  keys.reserve(kUsualKeys);
  HiddenSlots hidden(cx.server);
  ScanPace pace(options);
  uint64_t next = walk_keys(cx, *cursor, pace.step(), [&](Bytes key, const Entry& entry) {
    if (options.takes(key, entry.type()) && !hidden.hides(key)) memory.push(keys, key);
  });
  constexpr size_t kCopyBytes = 64;       // a node of the list
  std::forward_list<std::string> copies;  // Further shards are unlocked before the reply.
  const auto add_copy = [&](Bytes key, const Entry& entry) {
    if (options.takes(key, entry.type()) && !hidden.hides(key) &&
        memory.take(kCopyBytes + key.size()))
      memory.push(keys, copies.emplace_front(key));
  };
  const auto step = [&](const Keyspace& keyspace) {
    hidden = HiddenSlots(cx.server);  // An import may have begun before this shard was locked.
    next = keyspace.reader(cx.keys.db()).scan(next, pace.step(), std::cref(add_copy));
  };
  while (pace.goes_on(keys.size()) && read_next_shard(cx, *cursor, &next, std::cref(step)))
    continue;
  if (!memory.finish()) return;
  reply_scan_cursor(cx, next);
  reply_bulk_array(cx.reply, keys);
}

// A shard drawn by its number of keys, then a key of it. Expired keys are removed by the look, so
// another draw follows. While expiry is paused they stay, and where there are no others one of them
// is the reply, as on Redis.
void cmd_randomkey(Context& cx, Args) {
  if (const Shortcut* shortcut = Shortcut::in_use()) {
    const std::optional<std::string>& drawn = shortcut->key();
    return drawn ? cx.reply.bulk(*drawn) : cx.reply.null();
  }
  constexpr int kDrawsMax = 1000;  // against a database full of expired keys
  const int db = cx.keys.db();
  const HiddenSlots hidden(cx.server);
  std::string key;
  for (int draw = 0; draw < kDrawsMax; ++draw) {
    size_t total = 0;
    for (Shard* shard : cx.keys.shards()) total += hidden.shown_keys(shard->keyspace, db);
    if (total == 0) break;
    size_t at = fast_random() % total;
    for (Shard* shard : cx.keys.shards()) {
      const size_t size = hidden.shown_keys(shard->keyspace, db);
      if (at >= size) {
        at -= size;
        continue;
      }
      if (!shard->keyspace.reader(db).random_key(fast_random(), &key)) break;
      if (hidden.hides(key)) key = hidden.shown_key_near(shard->keyspace, db, at);
      if (cx.keys.peek(Key(key))) return cx.reply.bulk(key);
      break;
    }
  }
  const bool drawn = !key.empty() && cx.keys.shards()[0]->keyspace.expiry_paused();
  drawn ? cx.reply.bulk(key) : cx.reply.null();
}

constexpr CommandSpec kScanRows[] = {
    {.name = "keys",
     .run = cmd_keys,
     .arity = 2,
     .flags = kReadonly | kSolo | kListsKeys,
     .route = Route::kAll,
     .acl = "@keyspace @dangerous",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys of the database",
     .summary = "Returns all keys that match a pattern.",
     .syntax = "pattern",
     .tips = "request_policy:all_shards nondeterministic_output_order"},
    {.name = "randomkey",
     .run = cmd_randomkey,
     .arity = 1,
     .flags = kReadonly | kSolo | kDrawsKey,
     .route = Route::kAll,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Returns a random key.",
     .tips = "request_policy:all_shards response_policy:special nondeterministic_output"},
    {.name = "scan",
     .run = cmd_scan,
     .arity = -2,
     .flags = kReadonly | kSolo,
     .route = Route::kCustom,
     .shards = scan_shards,
     .useful_shards = scan_useful_shards,
     .since = "2.8.0",
     .complexity = "O(1) a call, O(N) for a whole walk over N keys",
     .summary = "Walks over the keys of the database, some at a time.",
     .syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type@6.0.0]",
     .tips = "nondeterministic_output request_policy:special response_policy:special",
     .history = "6.0.0 TYPE.\n"},
};

}  // namespace

constinit const std::span<const CommandSpec> kScanCommands =
    command_rows<kScanRows, kGenericGroup>();

}  // namespace cobnut
