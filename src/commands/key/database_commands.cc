// Whole databases: counting, emptying and exchanging them, over all shards at once.
#include "base/format.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "executor/batch/shortcut.h"
#include "server_state/cluster_errors.h"
#include "server_state/flush_log.h"
#include "server_state/server.h"
#include "server_state/slot_migrations.h"

namespace cobnut {
namespace {

void cmd_dbsize(Context& cx, Args) {
  if (const Shortcut* shortcut = Shortcut::in_use())
    return cx.reply.integer(static_cast<int64_t>(shortcut->count()));
  const HiddenSlots hidden(cx.server);
  size_t keys = 0;
  for (Shard* shard : cx.keys.shards()) keys += hidden.shown_keys(shard->keyspace, cx.keys.db());
  cx.reply.integer(static_cast<int64_t>(keys));
}

// SYNC and ASYNC are the same here: a database is detached at once and freed in slices afterwards.
bool flush_mode_valid(Context& cx, Args args) {
  const bool valid = args.size() == 1 ||
                     (args.size() == 2 &&
                      (equal_ignore_case(args[1], "sync") || equal_ignore_case(args[1], "async")));
  if (!valid) cx.reply.error(err::kSyntax);
  return valid;
}

// A replay obeys only the records of these drops: its threads meet a flush each at its own pace.
void drop_indexes(Context& cx) {
  if (!cx.client.replays)
    cx.server.search->note_flush(SearchIndexes::Flusher::kClient, cx.keys.effects());
}

void cmd_flushdb(Context& cx, Args args) {
  if (!flush_mode_valid(cx, args)) return;
  for (Shard* shard : cx.keys.shards()) shard->keyspace.flush(cx.keys.db());
  if (cx.keys.db() == 0) drop_indexes(cx);
  flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "FLUSHDB",
                  "db=" + std::to_string(cx.keys.db()));
  cx.reply.ok();
}

// With save points, writes dump.rdb at once. Otherwise the next start would bring the flushed keys
// back.
void save_empty(const Context& cx) {
  if (cx.client.replays || cx.server.options.current().save.empty()) return;
  static_cast<void>(cx.server.saving.saver->save());
}

void cmd_flushall(Context& cx, Args args) {
  if (!flush_mode_valid(cx, args)) return;
  for (Shard* shard : cx.keys.shards()) shard->keyspace.flush_all();
  drop_indexes(cx);
  flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "FLUSHALL");
  save_empty(cx);
  cx.reply.ok();
}

void cmd_swapdb(Context& cx, Args args) {
  if (cx.server.cluster.shows_slots() && !cx.client.replays)
    return cx.reply.error(err::kSwapdbInCluster);
  // Redis looks at both numbers before it looks at their range.
  const std::optional<int64_t> first = database_number(cx, args[1], err::kFirstDbIndex);
  if (!first) return;
  const std::optional<int64_t> second = database_number(cx, args[2], err::kSecondDbIndex);
  if (!second) return;
  const int64_t databases = cx.server.options.current().databases;
  if (*first < 0 || *first >= databases || *second < 0 || *second >= databases)
    return cx.reply.error(err::kDbIndex);
  for (const int64_t db : {*first, *second}) {
    if (!cx.client.replays && cx.server.maps.in_force().of_database(static_cast<int>(db)) != kNoMap)
      return cx.reply.error(err::kSwapdbWithMap);
    if (!cx.client.replays && db == 0 && cx.server.write_guards.has(WriteGuard::kStores))
      return cx.reply.error(err::kSwapdbWithStore);
  }
  for (Shard* shard : cx.keys.shards())
    shard->keyspace.swap(static_cast<int>(*first), static_cast<int>(*second));
  flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "SWAPDB",
                  formatted("db={},{}", *first, *second));
  cx.reply.ok();
}

constexpr CommandSpec kDatabaseRows[] = {
    {.name = "dbsize",
     .run = cmd_dbsize,
     .arity = 1,
     .flags = kReadonly | kFast | kSolo | kCountsKeys,
     .route = Route::kAll,
     .acl = "@keyspace",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Counts the keys of the database.",
     .tips = "request_policy:all_shards response_policy:agg_sum"},
    {.name = "flushall",
     .run = cmd_flushall,
     .arity = -1,
     .flags = kWrite | kSolo,
     .route = Route::kAll,
     .acl = "@keyspace @dangerous",
     .since = "1.0.0",
     .complexity = "O(1); memory is freed in slices afterwards",
     .summary = "Removes all keys of all databases.",
     .syntax = "[flush-type{ASYNC@4.0.0 | SYNC@6.2.0}]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .history = "4.0.0 ASYNC.\n6.2.0 SYNC.\n"},
    {.name = "flushdb",
     .run = cmd_flushdb,
     .arity = -1,
     .flags = kWrite | kSolo,
     .route = Route::kAll,
     .acl = "@keyspace @dangerous",
     .since = "1.0.0",
     .complexity = "O(1); memory is freed in slices afterwards",
     .summary = "Removes all keys of the database.",
     .syntax = "[flush-type{ASYNC@4.0.0 | SYNC@6.2.0}]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .history = "4.0.0 ASYNC.\n6.2.0 SYNC.\n"},
    {.name = "swapdb",
     .run = cmd_swapdb,
     .arity = 3,
     .flags = kWrite | kFast | kSolo,
     .route = Route::kAll,
     .acl = "@keyspace @dangerous",
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Exchanges two databases.",
     .syntax = "index1:integer index2:integer"},
};

}  // namespace

constinit const std::span<const CommandSpec> kDatabaseCommands =
    command_rows<kDatabaseRows, kServerGroup>();

}  // namespace cobnut
