#include "commands/map_room.h"

#include "command_api/arguments.h"
#include "executor/eviction/map_limits.h"
#include "keyspace/values/collection.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

bool minds_limits(const Context& cx) {
  return cx.server.maps.any_limit() && !cx.client.replays &&
         !cx.server.replication.is_replica.load();
}

}  // namespace

bool fits_map(Context& cx, int db, const Key& key, size_t weight) {
  if (!minds_limits(cx)) return true;
  const MapTable& table = cx.server.maps.in_force();
  const MapNumber map = table.match(db, key.bytes);
  if (table[map].max_bytes == 0 || weight <= table[map].max_bytes) return true;
  return failed(cx, refuse_by_map(cx.server, map));
}

bool value_fits_map(Context& cx, int db, const Key& key, const Value& value) {
  if (!minds_limits(cx)) return true;
  const size_t of_collection = value.collection == nullptr ? 0 : value.collection->bytes();
  return fits_map(cx, db, key, cx.keys.at(key).weight_for(key, value.bytes.size()) + of_collection);
}

bool string_fits_map(Context& cx, const Key& key, Found found, size_t bytes) {
  if (!minds_limits(cx)) return true;
  if (found && (bytes <= found->text_size() || bytes <= found->block_bytes())) return true;
  const size_t weight = cx.keys.at(key).weight_for(key, bytes, static_cast<bool>(found));
  return fits_map(cx, cx.keys.db(), key, weight);
}

bool enters_limited_map(const Context& cx, int from_db, const Key& from, int to_db, const Key& to) {
  if (!minds_limits(cx)) return false;
  const MapTable& table = cx.server.maps.in_force();
  const MapNumber map = table.match(to_db, to.bytes);
  return table[map].max_bytes > 0 && map != table.match(from_db, from.bytes);
}

}  // namespace cobnut
