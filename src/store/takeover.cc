#include "store/takeover.h"

#include <string>
#include <vector>

#include "base/log.h"
#include "base/text.h"
#include "executor/remove_key.h"
#include "executor/stores/outbox_records.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/sliced_walk.h"

namespace cobnut::store {
namespace {

// A write-through of a predecessor has no value. Its entry stays until the writer has fenced.
// Returns how many entries it has set aside.
size_t judge_entries(Server& server, Shard& shard, MapNumber map, Bytes doubt, Effects* effects) {
  std::vector<std::string> names;
  for (const auto& [name, entry] : shard.outbox.entries()) {
    if (entry.map == map && (!doubt.empty() || shard.outbox.unsent(name) == nullptr))
      names.push_back(name);
  }
  size_t set_aside = 0;
  for (const std::string& name : names) {
    const Key key(name);
    const OutboxEntry& entry = *shard.outbox.find(name);
    if (entry.is_through) {
      shard.outbox.edit(key, [](OutboxEntry& own) {
        own.change = nullptr;
        own.settle_tickets(UINT64_MAX, "another server may have taken over: the write is given up");
      });
    } else if (!entry.is_outdated()) {
      set_outbox_entry_aside(server, key, doubt, effects);
      set_aside++;
    }
    remove_key(server, 0, key, effects, Notifies::kNo);
  }
  return set_aside;
}

// False: the walk has ended.
bool drop_segment(Server& server, Shard& shard, MapNumber map, SlicedWalk& walk, Effects* effects) {
  const ShardMaps& maps = shard.keyspace.maps();
  if (maps.weight(map).keys == 0 && !maps.is_sorting()) return false;
  std::vector<std::string> names;
  const bool goes_on = walk.step([&](Found found) {
    if (maps.of(0, *found.entry) == map && shard.outbox.find(found->key()) == nullptr)
      names.emplace_back(found->key());
  });
  for (const std::string& name : names) remove_key(server, 0, Key(name), effects, Notifies::kNo);
  return goes_on;
}

}  // namespace

bool take_over(StoreContext& context, uint64_t role, const Takeover& how) {
  Server& server = context.server;
  size_t set_aside = 0;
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
    std::optional<SlicedWalk> walk;
    slice(i, [&](Shard& shard, MapNumber map, Effects* effects) {
      walk.emplace(shard.keyspace, SlicedWalk::Expired::kSkipped, 0, 1);
      shard.fetches.cancel_all();
      set_aside += judge_entries(server, shard, map, how.doubt, effects);
    });
    for (bool more = !how.keeps_keys; more && may;) {
      slice(i, [&](Shard& shard, MapNumber map, Effects* effects) {
        more = drop_segment(server, shard, map, *walk, effects);
      });
    }
  }
  if (set_aside > 0) {
    log::warning("store", "%zu writes of map '%s' are set aside, each since %s. See MAP.STORE",
                 set_aside, printable(context.store.name).c_str(), std::string(how.doubt).c_str());
  }
  return may;
}

}  // namespace cobnut::store
