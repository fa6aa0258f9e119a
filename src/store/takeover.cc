#include "store/takeover.h"

#include <string>
#include <vector>

#include "executor/remove_key.h"
#include "executor/stores/outbox_records.h"
#include "keyspace/nothing_due.h"
#include "keyspace/shard_maps.h"

namespace cobnut::store {
namespace {

void drop_through_entries(Server& server, Shard& shard, MapNumber map, Effects* effects) {
  std::vector<std::string> names;
  for (const auto& [name, entry] : shard.outbox.entries()) {
    if (entry.map == map && entry.change == nullptr) names.push_back(name);
  }
  for (const std::string& name : names) {
    remove_key(server, 0, Key(name), effects, Notifies::kNo);
    remove_outbox_entry(server, Key(name), effects);
  }
}

// Returns where the walk goes on; 0: it has ended.
Position drop_segment(Server& server, Shard& shard, MapNumber map, Position from,
                      Effects* effects) {
  Keyspace& keyspace = shard.keyspace;
  if (keyspace.maps().weight(map).keys == 0 && !keyspace.maps().is_sorting()) return 0;
  std::vector<std::string> names;
  const Position next = keyspace.visit_segment(0, from, [&](Bytes key, const Entry& entry) {
    if (keyspace.maps().of(0, entry) == map && shard.outbox.find(key) == nullptr)
      names.emplace_back(key);
  });
  for (const std::string& name : names) remove_key(server, 0, Key(name), effects, Notifies::kNo);
  return next;
}

}  // namespace

bool take_over(StoreContext& context, uint64_t role) {
  Server& server = context.server;
  const bool has_all = role == server.stores.first_role && server.stores.has_all_changes;
  bool may = true;
  const auto slice = [&](size_t index, const auto& work) {
    const bool has_run =
        may && context.with_own_shard(index, [&](Shard& shard, MapNumber map, Effects* effects) {
          may = server.replication.epoch.load() == role &&
                !server.holds_writes(shard.keyspace.clock_ms());
          if (may) work(shard, map, effects);
        });
    may &= has_run;
  };
  for (size_t i = 0; i < server.shards.size() && may; i++) {
    slice(i, [&](Shard& shard, MapNumber map, Effects* effects) {
      drop_through_entries(server, shard, map, effects);
    });
    Position from = Position{server.shards[i]->keyspace.first_slot()} << kHashBits;
    for (bool more = !has_all; more && may; more = from != 0) {
      slice(i, [&](Shard& shard, MapNumber map, Effects* effects) {
        from = drop_segment(server, shard, map, from, effects);
      });
    }
  }
  return may;
}

}  // namespace cobnut::store
