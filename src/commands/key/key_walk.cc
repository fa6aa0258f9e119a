#include "commands/key/key_walk.h"

#include <optional>

#include "base/clock.h"
#include "command/scan_arguments.h"
#include "keyspace/table/scan.h"
#include "process/server.h"

namespace cobnut {
namespace {

size_t shard_of_cursor(uint64_t cursor, const ShardMap& map) {
  return map.index_of_slot(scan_cursor_slot(cursor));
}

// Any thread may ask. It need not hold the shard.
uint64_t keys_of(const Shard& shard, int db) {
  return shard.keyspace.stats().databases[static_cast<size_t>(db)].keys.get();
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
  const size_t first = shard_of_cursor(*at, server.shards);
  uint64_t keys = 0;  // after the first shard, of which most may be done
  for (size_t i = first + 1; i < server.shards.size() && keys < count; i++) {
    const uint64_t more = keys_of(*server.shards[i], db);
    if (more > 0) wanted.add_shard(i);
    keys += more;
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
  bool is_late = false;
  do {
    const size_t shard = shard_of_cursor(cursor, shards);
    if (keys_of(*shards[shard], cx.keys.db()) == 0) {
      cursor = scan_cursor_at(shards.first_slot(shard + 1));  // this takes no time to speak of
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
