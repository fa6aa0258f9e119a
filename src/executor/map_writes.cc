#include "executor/map_writes.h"

#include "command/effects.h"
#include "executor/stores/store_keys.h"
#include "keyspace/maps/map_table.h"

namespace cobnut {

void note_map_writes(Context& cx, Args args) {
  const CommandSpec& spec = cx.spec;
  if (!(spec.flags & kWrite) || cx.client.replays || cx.reply.failed()) return;
  if (spec.key_flags_of != nullptr && spec.key_flags_of(args).starts_with("RO")) return;
  // These change nothing only if a condition fails. SET NX must not take the TTL from another
  // client's lock, so they restart only a TTL that is the map's already.
  const bool is_conditional = spec.group == "string" || spec.group == "generic";
  for_each_access(spec, args, cx.keys.db(), [&](const KeyAccess& access) {
    if (!access.writes) return;
    Keyspace& home = cx.keys.at(access.key);
    const MapTable& maps = home.map_table();
    if (!(maps.sets().ttl_on_write & map_bit(maps.match(access.db, access.key.bytes)))) return;
    const Found found = home.peek(access.db, access.key);
    if (found && (!is_conditional || found->has_map_ttl()))
      cx.keys.effects()->note_written(access.db, access.key);
  });
}

}  // namespace cobnut
