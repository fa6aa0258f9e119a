#include "executor/waits/slot_waits.h"

#include "executor/admission/request_keys.h"
#include "server_state/cluster.h"
#include "server_state/server.h"
#include "server_state/slot_migrations.h"

namespace cobnut {
namespace {

bool may_change_closed_slot(const CommandSpec& spec, const Args& args, const Server& server) {
  const uint64_t flags = flags_of(spec, args.argv());
  if (!(flags & (kWrite | kMayReplicate)) || (flags & kPubsub)) return false;
  if ((flags & kMayYield) || spec.keys.first == 0) return true;  // a script, FLUSHALL: any key
  bool may = false;
  for_each_key(spec, args, [&](const Key& key) {
    may |= server.cluster.slots.is_closed(slot_of(key.position));
    // Outside of a cluster, a client that waits in BLMOVE takes the element on to any slot.
    may |= !server.cluster.shows_slots() && server.shards.of(key.position).waits.keys() > 0;
  });
  return may;
}

bool may_use_moving_slot(const CommandSpec& spec, const Args& args, const Server& server) {
  const SlotMigrations* slot_migrator =
      server.cluster.shows_slots() ? server.cluster.cluster->slot_migrator() : nullptr;
  if (slot_migrator == nullptr || !slot_migrator->has_closed() || (spec.flags & kPubsub))
    return false;
  if ((spec.flags & (kMayYield | kSearches)) || spec.prefix != nullptr) return true;  // any key
  bool may = false;
  for_each_key(spec, args,
               [&](const Key& key) { may |= slot_migrator->is_closed(slot_of(key.position)); });
  return may;
}

template <typename Predicate>
bool any_command(const Request& request, Predicate is_meant) {
  bool found = false;
  if (!routable(request.spec, request.args.argv())) return false;
  for_each_command(request, [&](const CommandSpec& spec, const Args& args) {
    found = found || is_meant(spec, args);
  });
  return found;
}

}  // namespace

bool uses_closed_slot(const Request& request, const Server& server) {
  return any_command(request, [&](const CommandSpec& spec, const Args& args) {
    return may_change_closed_slot(spec, args, server) || may_use_moving_slot(spec, args, server);
  });
}

// A script that names no key may use any slot.
bool uses_throttled_slot(const Request& request, const Server& server) {
  return any_command(request, [&](const CommandSpec& spec, const Args& args) {
    if (spec.flags & kPubsub) return false;
    bool has_keys = false, uses = false;
    for_each_key(spec, args, [&](const Key& key) {
      has_keys = true;
      uses |= server.cluster.slots.is_throttled(slot_of(key.position));
    });
    return has_keys ? uses : (spec.flags & kMayYield) != 0;
  });
}

// A node that is down refuses the request instead. A failover group refuses that of a plain client
// only when it is read, so one that was read just before has to wait, and is then read again.
bool needs_lapsed_lease(const Request& request, const Server& server, int64_t now_ms,
                        bool is_gathered) {
  const ClusterState& cluster = server.cluster;
  if (now_ms < cluster.serves_until_ms.load()) return false;
  if (cluster.is_down.load() && !(is_gathered && cluster.group != nullptr)) return false;
  return routable(request.spec, request.args.argv()) && uses_data(request);
}

}  // namespace cobnut
