#include "executor/map_writes.h"

#include "command_api/changes/effects.h"
#include "command_api/key_access.h"
#include "keyspace/maps/map_table.h"

namespace cobnut {

void note_map_writes(Context& cx, Args args) {
  const CommandSpec& spec = cx.spec;
  const bool repeats = cx.client.replays || cx.keys.expiry_cutoff_ms() == kBeforeAllExpiry;
  if (!(spec.flags & kWrite) || repeats || cx.reply.failed() || !speaks_for_client(spec)) return;
  // These change nothing only if a condition fails. SET NX must not take the TTL from another
  // client's lock, so they restart only a TTL that is the map's already.
  const bool is_conditional =
      (spec.type == Type::kString && !(spec.flags & kEditsBits)) || spec.type == Type::kEnd;
  for_each_access(spec, args, cx.keys.db(), [&](const KeyAccess& access) {
    if (access.flags().has(KeyFlags::kRo)) return;
    const Key key = access.key();
    Keyspace& home = cx.keys.at(key);
    const MapTable& maps = home.map_table();
    if (!(maps.sets().ttl_on_write & map_bit(maps.match(access.db, key.bytes)))) return;
    const Found found = home.peek(access.db, key);
    const bool spares_ttl = is_conditional || access.flags().has(KeyFlags::kIfAbsent);
    if (found && (!spares_ttl || found->has_map_ttl()))
      cx.keys.effects()->note_written(access.db, key);
  });
}

}  // namespace cobnut
