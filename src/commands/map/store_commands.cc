// The store behind a map: MAP.STORE, MAP.LOAD, MAP.SYNC and MAP.EVICT.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/errors.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "executor/deferred/deferred_reply.h"
#include "executor/mirror/mirror.h"
#include "executor/stores/mirrored_rows.h"
#include "executor/stores/outbox_records.h"
#include "executor/stores/outbox_steps.h"
#include "executor/stores/sync_record.h"
#include "server_state/archive.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

constexpr size_t kAsideListedMax = 100;
constexpr Bytes kRetryAtCopy =
    "ERR this server may be a copy. If it replaces the original, send ARCHIVE AS SUCCESSOR first";

// Calls f(const std::string& key, const OutboxEntry&). REQUIRES: all shards are held.
template <typename F>
void for_each_entry(Context& cx, MapNumber map, F f) {
  for (const Shard* shard : cx.keys.shards()) {
    for (const auto& [key, entry] : shard->outbox.entries()) {
      if (entry.map == map) f(key, entry);
    }
  }
}

using Figure = std::pair<Bytes, uint64_t>;

void reply_figures(Reply& reply, std::span<const Figure> figures) {
  for (const auto& [name, value] : figures) reply_pair(reply, name, value);
}

void reply_cause(Reply& reply, Bytes name, Bytes cause) {
  reply.bulk(name);
  cause.empty() ? reply.null() : reply.bulk(cause);
}

constexpr size_t kFollowFields = 6;

void reply_follow(Reply& reply, const FollowStats& stats) {
  const Figure figures[] = {{"following", stats.has_stream},
                            {"stale-ms", stats.stale_ms},
                            {"invalidations", stats.invalidations},
                            {"resets", stats.resets}};
  reply_figures(reply, figures);
  reply_cause(reply, "last-reset", stats.reset_cause);
  reply_cause(reply, "stream-error", stats.stream_error);
}

constexpr size_t kMirrorFields = 12;

void reply_mirror(Reply& reply, const MirrorStats& stats) {
  reply_pair(reply, "mirror", kMirrorStateNames[static_cast<size_t>(stats.state)]);
  const Figure figures[] = {{"mirror-compared", stats.compared_keys},
                            {"mirror-scanned", stats.scanned_rows},
                            {"mirror-pending", stats.pending_keys}};
  reply_figures(reply, figures);
  reply_cause(reply, "mirror-cause", stats.cause);
  reply.bulk("mirror-age-ms");
  stats.age_ms ? reply.integer(static_cast<int64_t>(*stats.age_ms)) : reply.null();
  const Figure later_figures[] = {{"mirror-serving", stats.serves},
                                  {"mirror-pass-ms", stats.pass_ms},
                                  {"mirror-left-out", stats.left_out}};
  reply_figures(reply, later_figures);
  reply_cause(reply, "mirror-left-out-row", stats.left_out_row);
  reply_cause(reply, "mirror-method", kMirrorMethodNames[static_cast<size_t>(stats.method)]);
  reply_cause(reply, "mirror-method-cause", stats.method_cause);
}

Bytes state_of_store(const StoreStats& stats) {
  if (stats.is_fenced) return "fenced";
  if (!stats.is_up) return "away";
  return stats.held_up_by.empty() ? "up" : "held-up";
}

// Returns an empty text if nothing of the entry waits for an operator.
Bytes reason_of_dead_letter(const OutboxEntry& entry) {
  return entry.set_aside.empty() && entry.displaced ? entry.displaced->reason : entry.set_aside;
}

void reply_store(Context& cx, MapNumber map) {
  const std::string* oldest = nullptr;
  const int64_t now_ms = cx.keys.shards()[0]->keyspace.clock_ms();
  int64_t since_ms = now_ms;
  std::vector<std::pair<Bytes, Bytes>> aside;
  for_each_entry(cx, map, [&](const std::string& key, const OutboxEntry& entry) {
    const Bytes reason = reason_of_dead_letter(entry);
    if (!reason.empty() && aside.size() < kAsideListedMax) aside.emplace_back(key, reason);
    if (entry.set_aside.empty() && (oldest == nullptr || entry.since_ms < since_ms)) {
      oldest = &key;
      since_ms = entry.since_ms;
    }
  });
  const StoreStats stats = cx.server.stores.stats(*cx.server.maps.store_of(map), map);
  const Figure figures[] = {{"loads", stats.loads},
                            {"filling", stats.is_filling},
                            {"rows-written", stats.rows_written},
                            {"rows-refused", stats.rows_refused},
                            {"failures", stats.failures},
                            {"outbox-keys", stats.outbox_keys},
                            {"outbox-bytes", stats.outbox_bytes},
                            {"oldest-ms", static_cast<uint64_t>(now_ms - since_ms)},
                            {"set-aside", stats.set_aside},
                            {"lost-commits", stats.lost_commits}};
  Reply& reply = cx.reply;
  reply.map(std::size(figures) + 7 + (stats.follow ? kFollowFields : 0) +
            (stats.mirror ? kMirrorFields : 0));
  reply_pair(reply, "state", state_of_store(stats));
  reply_cause(reply, "last-error", stats.last_error);
  reply_figures(reply, figures);
  reply.bulk("oldest-key");
  oldest == nullptr ? reply.null() : reply.bulk(*oldest);
  reply.bulk("set-aside-keys");
  reply.map(aside.size());
  for (const auto& [key, reason] : aside) reply_pair(reply, key, reason);
  reply_cause(reply, "held-up-by", stats.held_up_by);
  reply_cause(reply, "writers-table-error", stats.writers_flaw);
  reply_cause(reply, "index-warning", stats.index_warning);
  if (stats.follow) reply_follow(reply, *stats.follow);
  if (stats.mirror) reply_mirror(reply, *stats.mirror);
}

bool drop_key(Context& cx, const Key& key) {
  return drop_row(cx.server.shards.of(key.position), key, Event::kEvicted);
}

// A crash must not undo an operator's decision after its reply.
void await_decision(Context& cx, const Key& key) {
  if (Effects* const effects = cx.keys.effects()) effects->await_outbox_records(key);
}

// Memory may have the row of an outdated entry, which now stands for that row again.
void retry_entry(Context& cx, Store& store, const Key& key) {
  const OutboxEntry& entry = *cx.server.shards.of(key.position).outbox.find(key.bytes);
  await_decision(cx, key);
  if (entry.is_outdated() || entry.displaced != nullptr) drop_key(cx, key);
  if (!entry.set_aside.empty()) set_outbox_entry_aside(cx.server, key, {}, cx.keys.effects());
  if (entry.displaced != nullptr) retry_displaced_steps(cx.server, store, key, cx.keys.effects());
}

// A write-through that the store refuses is given up, so no displaced step may join one.
void retry_store(Context& cx, MapNumber map) {
  Store& store = *cx.server.maps.store_of(map);
  std::vector<std::string> keys;
  for_each_entry(cx, map, [&](const std::string& key, const OutboxEntry& entry) {
    if (!entry.set_aside.empty() || (entry.displaced && !entry.is_through)) keys.push_back(key);
  });
  for (const std::string& key : keys) retry_entry(cx, store, Key(key));
  store.retry();
  cx.reply.integer(static_cast<int64_t>(keys.size()));
}

// The entry may be on its way to the store. Then the writer drops the key again when it arrives.
// If its only dead letters are displaced steps, the later writes stay.
void drop_entry(Context& cx, const Key& key) {
  const OutboxEntry* const entry = cx.server.shards.of(key.position).outbox.find(key.bytes);
  if (entry == nullptr) return cx.reply.integer(0);
  await_decision(cx, key);
  if (entry->displaced != nullptr && entry->set_aside.empty()) {
    set_displaced_steps(cx.server, key, nullptr, cx.keys.effects());
    return cx.reply.integer(1);
  }
  drop_key(cx, key);
  remove_outbox_entry(cx.server, key, cx.keys.effects());
  cx.server.stores.resume_waiting();
  cx.reply.integer(1);
}

void cmd_map_store(Context& cx, Args args) {
  const bool retries = args.size() == 3 && equal_ignore_case(args[2], "retry");
  const bool drops = args.size() == 4 && equal_ignore_case(args[2], "drop");
  if (args.size() > 2 && !retries && !drops) return cx.reply.error(err::kSyntax);
  if (args.size() > 2 && cx.server.replication.is_replica.load())
    return cx.reply.error(err::kStoreOnReplica);
  // The dead letters of restored data are older than the rows that production has written since.
  const Archive* const archive = cx.server.archive;
  if (retries && archive != nullptr && !archive->stats().restored_as.empty())
    return cx.reply.error(kRetryAtCopy);
  if (drops && args[3].starts_with(prefix_of_map(args[1]))) return drop_entry(cx, Key(args[3]));
  const MapNumber map = cx.server.maps.in_force().find(args[1]);
  if (cx.server.maps.store_of(map) == nullptr) return cx.reply.error(err::kNoSuchStore);
  drops ? cx.reply.integer(0) : retries ? retry_store(cx, map) : reply_store(cx, map);
}

void cmd_map_load(Context& cx, Args args) {
  const StorePointer store = cx.server.stores.find(args[1]);
  if (store == nullptr) return cx.reply.error(err::kNoSuchStore);
  if (store->source.kind == "http") return cx.reply.error(err::kStoreCannotScan);
  if (!store->source.loads()) return cx.reply.error(err::kStoreLoadsNothing);
  if (cx.server.replication.is_replica.load()) return cx.reply.error(err::kStoreOnReplica);
  store->begin_fill() ? cx.reply.ok() : cx.reply.error(err::kFillRuns);
}

// ---- MAP.SYNC

void reply_sync_timeout(DeferredReply& deferred, const Store& store) {
  const FollowStats stats = store.stats().follow.value_or(FollowStats{});
  const bool has_cause = !stats.has_stream && !stats.stream_error.empty();
  deferred.post([error = "STORE timeout" + (has_cause ? ": " + stats.stream_error : "")](
                    Reply& reply) { reply.error(error); });
}

// A successor answers queries with the rows that it has got from this master (F17), and carries
// this MAP.SYNC to the other masters if no query has (X11).
void finish_mirror_sync(const std::shared_ptr<DeferredReply>& deferred, const StorePointer& store,
                        int64_t until_ms) {
  Server& server = deferred->home().server;
  if (server.cluster.shows_slots() && !try_update_sync_record(server, *store->mirror)) {
    const int64_t now_ms = monotonic_clock_ms();
    if (deferred->session().closing || now_ms >= until_ms)
      return reply_sync_timeout(*deferred, *store);
    return deferred->home().signals.add(*store->next_change(), now_ms + 1,
                                        [=] { finish_mirror_sync(deferred, store, until_ms); });
  }
  need_all_changes(deferred->session(), server);
  if (server.aof.gates_writes())
    deferred->session().reply_needs.add_write(server.aof.log->appended());
  deferred->post([](Reply& reply) { reply.ok(); });
}

void await_sync(const std::shared_ptr<DeferredReply>& deferred, const StorePointer& store,
                const SignalPointer& synced, int64_t began_us, int64_t until_ms) {
  if (!synced->has_fired()) {
    if (deferred->session().closing || monotonic_clock_ms() >= until_ms)
      return reply_sync_timeout(*deferred, *store);
    return deferred->home().signals.add(
        *synced, until_ms, [=] { await_sync(deferred, store, synced, began_us, until_ms); });
  }
  if (store->mirror == nullptr) return deferred->post([](Reply& reply) { reply.ok(); });
  store->mirror->syncs.note_sync(began_us);
  finish_mirror_sync(deferred, store, until_ms);
}

// A master without slots has no stream. It has no keys either, and gets none with a slot (F7).
void cmd_map_sync(Context& cx, Args args) {
  const StorePointer store = cx.server.stores.find(args[1]);
  if (store == nullptr || !store->source.follows) return cx.reply.error(err::kNotFollowed);
  if (cx.server.replication.is_replica.load()) return cx.reply.error(err::kStoreOnReplica);
  if (cx.session->info().home == nullptr) return cx.reply.error(err::kNotInMulti);
  const int64_t began_us = monotonic_clock_us();
  if (cx.server.cluster.shows_slots() && !cx.server.has_slots()) {
    if (store->mirror != nullptr) store->mirror->syncs.note_sync(began_us);
    return cx.reply.ok();
  }
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  const bool awaits_pass = store->mirror != nullptr && store->mirror->needs_passes();
  const int64_t timeout_ms = std::max(store->tuning.timeout_ms.load(),
                                      awaits_pass ? store->freshness.max_stale_ms.load() : 0);
  await_sync(deferred, store, store->sync(), began_us, monotonic_clock_ms() + timeout_ms);
}

KeyPrefix prefix_to_sync(std::span<const Bytes> argv) {
  return {1, std::string(prefix_of_map(argv[1])), "RO access"};
}

// ---- MAP.EVICT

bool evict_key(Context& cx, const Key& key) {
  const Store* const store = cx.server.maps.store_of_key(cx.keys.db(), key.bytes);
  const Found found = cx.keys.peek(key);
  if (store != nullptr) {
    const bool stays =
        !cx.client.replays && distrust_row(*store, cx.server.shards.of(key.position), key);
    return stays ? static_cast<bool>(found) : drop_key(cx, key);
  }
  if (found) cx.keys.remove(key, found, Event::kEvicted);
  return static_cast<bool>(found);
}

void cmd_map_evict(Context& cx, Args args) {
  int64_t evicted = 0;
  for (size_t i = 0; i < args.key_count(); i++) evicted += evict_key(cx, args.key(i));
  cx.reply.integer(evicted);
}

constexpr CommandSpec kStoreRows[] = {
    {.name = "map.evict",
     .run = cmd_map_evict,
     .arity = -2,
     .flags = kWrite | kNotInRedis | kBypassesStores,
     .keys = {1, -1, 1},
     .key_flags = "RM delete",
     .acl = "@keyspace",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Drops keys from memory, and leaves their rows in the store.",
     .syntax = "key...",
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
    {.name = "map.load",
     .run = cmd_map_load,
     .arity = 2,
     .flags = kAdmin | kNoscript,
     .complexity = "O(1). The rows are loaded in the background",
     .summary = "Begins to fill a map with the rows of its store.",
     .syntax = "name",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    {.name = "map.store",
     .run = cmd_map_store,
     .arity = -2,
     .flags = kAdmin | kNoscript | kNoMulti | kStale | kMayReplicate,
     .route = Route::kAll,
     .only_reads = [](std::span<const Bytes> argv) { return argv.size() <= 2; },
     .complexity = "O(N) where N is the number of writes that stores still lack",
     .summary = "Shows the state of a map's store, or deals with writes that it has refused.",
     .syntax = "name [action{RETRY | DROP key:string}]",
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
    {.name = "map.sync",
     .run = cmd_map_sync,
     .arity = 2,
     .flags = kNoscript | kNoMulti | kSolo,
     .prefix = prefix_to_sync,
     .acl = "@keyspace @read",
     .complexity = "O(1). It waits for a round trip through the store's stream of changes",
     .summary = "Waits until a followed map shows all commits from before this command.",
     .syntax = "name",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
};

}  // namespace

constinit const std::span<const CommandSpec> kStoreCommands = command_rows<kStoreRows, kMapGroup>();

}  // namespace cobnut
