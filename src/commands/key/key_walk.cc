#include "commands/key/key_walk.h"

#include <optional>

#include "base/clock.h"
#include "command_api/scan_arguments.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/table/scan.h"
#include "server_state/key_distribution.h"
#include "server_state/server.h"
#include "shard/ordered_lock.h"

namespace cobnut {
namespace {

size_t shard_of_cursor(uint64_t cursor, const ShardMap& map) {
  return map.index_of_slot(scan_cursor_slot(cursor));
}

}  // namespace

void walk_shards(const Server& server, Bytes cursor, ShardSet& wanted) {
  if (const std::optional<uint64_t> at = parse_scan_cursor(cursor))
    wanted.add_shard(shard_of_cursor(*at, server.shards));
}

bool covers_all_keys(const Server& server, int db, uint64_t count) {
  return count >= KeyDistribution(server, db).total();
}

void walk_all_shards(const Server& server, Bytes cursor, ShardSet& wanted) {
  const std::optional<uint64_t> at = parse_scan_cursor(cursor);
  if (!at) return;
  for (size_t shard = shard_of_cursor(*at, server.shards); shard < server.shards.size(); shard++)
    wanted.add_shard(shard);
}

void walk_useful_shards(const Server& server, int db, bool is_inner, Bytes cursor, uint64_t count,
                        ShardSet& wanted) {
  const std::optional<uint64_t> at = parse_scan_cursor(cursor);
  if (!at) return;
  const KeyDistribution spread(server, db);
  EmptyShards empty(server, db);
  size_t shard = shard_of_cursor(*at, server.shards);
  // The keys of the first shard do not count, since most of them may be done.
  for (uint64_t keys = 0; keys < count; keys += spread.keys_of(shard)) {
    shard = is_inner ? shard + 1 : empty.skip(shard + 1);
    if (shard == server.shards.size()) return;
    wanted.add_shard(shard);
  }
}

uint64_t walk_keys(Context& cx, uint64_t cursor, size_t count, const KeyReader::Visit& visit) {
  constexpr int64_t kWalkUsMax = 1000;  // then the client is to ask again
  const ShardMap& shards = cx.server.shards;
  const size_t first = shard_of_cursor(cursor, shards);
  const int64_t begin_us = monotonic_clock_us();
  size_t seen = 0;
  const auto counted = [&](Bytes key, const Entry& entry) {
    seen++;
    visit(key, entry);
  };
  const int db = cx.keys.db();
  EmptyShards empty(cx.server, db);
  std::optional<SpinBackoff> backoff;
  bool is_late = false, wants_all = false;
  do {
    const size_t shard = shard_of_cursor(cursor, shards);
    const Keyspace& keyspace = shards[shard]->keyspace;
    if (shard != first && !cx.keys.holds(shard)) {
      if (cx.client.never_waits) break;  // a transaction or a script
      const size_t next = empty.skip(shard);
      if (next == shard) {
        // It has keys, or somebody holds it. Most holders leave within microseconds.
        if (!backoff) backoff.emplace(SpinBackoff::kUsualUs / 4);
        if (KeyDistribution(cx.server, db).keys_of(shard) != 0 || !backoff->pause()) break;
      }
      cursor = scan_cursor_at(shards.first_slot(next));
    } else if (keyspace.size(db) == 0) {
      cursor = scan_cursor_at(shards.first_slot(shard + 1));
    } else if (is_late) {
      break;
    } else {
      cursor = keyspace.reader(db).scan(cursor, count - seen, counted);
      is_late = !wants_all && monotonic_clock_us() - begin_us >= kWalkUsMax;
      if (is_late && covers_all_keys(cx.server, db, count)) {
        wants_all = true;
        is_late = false;
      }
    }
  } while (cursor != kScanEnd && seen < count);
  return cursor;
}

bool read_next_shard(Context& cx, uint64_t first_cursor, uint64_t* cursor,
                     const std::function<void(const Keyspace&)>& read) {
  if (*cursor == kScanEnd) return false;
  const ShardMap& shards = cx.server.shards;
  size_t index = shard_of_cursor(*cursor, shards);
  // A transaction or a script must keep what it has read (I53). An importing client sees expired
  // keys only in the shards of its command.
  const bool may_lock = !cx.client.never_waits && !cx.client.imports;
  if (may_lock) {
    const size_t next = EmptyShards(cx.server, cx.keys.db()).skip(index);
    if (next != index) *cursor = scan_cursor_at(shards.first_slot(next));
    if (next == shards.size()) return false;
    index = next;
  }
  if (cx.keys.holds(index)) {
    read(shards[index]->keyspace);
    return true;
  }
  const auto read_and_note_needs = [&](ShardGuard& guard) {
    read(shards[index]->keyspace);
    // The reply waits for what the command's own shards need, and now shows this one too (I28).
    shards[shard_of_cursor(first_cursor, shards)]->log_needs.raise(guard.finish());
  };
  return may_lock && try_with_shard(cx.server, index, read_and_note_needs, {.keeps_slack = true});
}

}  // namespace cobnut
