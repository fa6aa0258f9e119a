#include "commands/key/key_walk.h"

#include <optional>

#include "base/clock.h"
#include "command_api/scan_arguments.h"
#include "keyspace/table/scan.h"
#include "server_state/key_distribution.h"
#include "server_state/server.h"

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

void walk_useful_shards(const Server& server, int db, Bytes cursor, uint64_t count,
                        ShardSet& wanted) {
  const std::optional<uint64_t> at = parse_scan_cursor(cursor);
  if (!at) return;
  KeyDistribution spread(server, db);
  size_t shard = shard_of_cursor(*at, server.shards);
  // The keys of the first shard do not count, since most of them may be done.
  for (uint64_t keys = 0; keys < count; keys += spread.keys_of(shard)) {
    shard = spread.next_with_keys(shard + 1);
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
  KeyDistribution spread(cx.server, cx.keys.db());
  bool is_late = false;
  do {
    const size_t shard = shard_of_cursor(cursor, shards);
    if (const size_t next = spread.next_with_keys(shard); next != shard) {
      cursor = scan_cursor_at(shards.first_slot(next));  // this takes no time to speak of
    } else if (!is_late && (shard == first || cx.keys.holds(shard))) {
      cursor = shards[shard]->keyspace.reader(cx.keys.db()).scan(cursor, count - seen, counted);
      is_late = monotonic_clock_us() - begin_us >= kWalkUsMax;
    } else {
      break;
    }
  } while (cursor != kScanEnd && seen < count);
  return cursor;
}

}  // namespace cobnut
