#include "commands/key/key_walk.h"

#include <optional>

#include "base/clock.h"
#include "command_api/scan_arguments.h"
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
  bool is_late = false;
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
      is_late = monotonic_clock_us() - begin_us >= kWalkUsMax;
    }
  } while (cursor != kScanEnd && seen < count);
  return cursor;
}

}  // namespace cobnut
