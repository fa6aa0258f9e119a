#include "persist/aof/compactor/unlogged_maps.h"

#include <algorithm>
#include <vector>

#include "base/log.h"
#include "base/text.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/scopes.h"

namespace cobnut::aof {
namespace {

uint16_t cleared_database(const MapPolicy& map) {
  return static_cast<uint16_t>(database_of_map(map.name).value_or(ClearContent::kAllDatabases));
}

ClearContent cleared_keys(const MapTable& maps, MapNumber map) {
  return {prefix_of_map(maps[map].name), maps.stronger_prefixes(map)};
}

}  // namespace

bool leaves_out_more(const MapTable& before, const MapTable& after) {
  bool more = false;
  for_maps(after.sets().unlogged,
           [&](MapNumber map) { more |= before.may_log_keys_of(after, map); });
  return more;
}

std::string clear_records(const MapTable& maps) {
  std::string records;
  for_maps(maps.sets().unlogged, [&](MapNumber map) {
    append_clear(records, cleared_database(maps[map]), cleared_keys(maps, map));
  });
  return records;
}

uint64_t apply_clear(std::span<Shard* const> shards, uint16_t db, const ClearContent& content) {
  const auto goes = [&](Bytes key) {
    return key.starts_with(content.prefix) &&
           std::ranges::none_of(content.longer,
                                [&](Bytes longer) { return key.starts_with(longer); });
  };
  uint64_t removed = 0;
  for (Shard* shard : shards) {
    Keyspace& keyspace = shard->keyspace;
    const IgnoreExpiry still(keyspace);
    for (int each = 0; each < keyspace.databases(); each++) {
      if (db != ClearContent::kAllDatabases && db != each) continue;
      std::vector<std::string> keys;
      keyspace.reader(each).for_each([&](Bytes key, const Entry&) {
        if (goes(key)) keys.emplace_back(key);
      });
      for (const std::string& key : keys) {
        const Key name{Bytes(key)};
        keyspace.remove(each, name, keyspace.peek(each, name), Event::kNone);
      }
      removed += keys.size();
    }
  }
  return removed;
}

bool drop_unlogged_keys(Server& server) {
  const MapTable& maps = server.maps.in_force();
  bool had_some = false;
  for_maps(maps.sets().unlogged, [&](MapNumber map) {
    const auto may_have_keys = [map](const Shard* shard) {
      return shard->keyspace.maps().weight(map).keys > 0 || shard->keyspace.maps().is_reassigning();
    };
    if (std::ranges::none_of(server.shards, may_have_keys)) return;
    const uint64_t removed =
        apply_clear(server.shards.all(), cleared_database(maps[map]), cleared_keys(maps, map));
    if (removed == 0) return;
    had_some = true;
    log::info("aof", "map '{}' has no persistence, so its keys in the AOF are dropped keys={}",
              printable(maps[map].name), removed);
  });
  return had_some;
}

}  // namespace cobnut::aof
