#include "store/takeover.h"

#include <string>
#include <vector>

#include "base/log.h"
#include "base/text.h"
#include "executor/mirror/mirror.h"
#include "executor/stores/outbox_records.h"
#include "executor/stores/outbox_steps.h"
#include "executor/stores/write_basis.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/sliced_walk.h"
#include "server_state/stores.h"
#include "store/attempts/attempt_log.h"

namespace cobnut::store {
namespace {

// Creates the pending write (OutboxStep) for a restored outbox entry that lacks one, as happens
// with a non-SQL store. The AOF does not record the order of such writes. So inserts and updates
// are marked kUnordered, which sends them first. Otherwise a cascading delete could destroy their
// rows.
void make_step(Server& server, Shard& shard, const Key& key, Effects* effects) {
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  const bool deletes = entry.change->kind == RowChange::Kind::kDelete;
  const Outbox::Placed* const taken = shard.outbox.find_step(entry.number);
  const uint64_t number = taken != nullptr ? server.stores.next_number() : entry.number;
  shard.outbox.edit(key, [&](OutboxEntry& own) { own.number = number; });
  shard.outbox.append_step(key.bytes, 0,
                           {number, number, number, entry.change,
                            deletes ? OutboxStep::Kind::kDelete : OutboxStep::Kind::kUnordered});
  shard.outbox.find_step(number)->step->since_ms = entry.since_ms;
  if (server.maps.store_of(entry.map)->source.is_sql()) record_outbox_entry(server, key, effects);
}

bool is_stale(const OutboxEntry& entry, const Takeover& how) {
  return !how.stale_reason.empty() &&
         (entry.steps.empty() || entry.steps.front().order <= how.stale_until);
}

// Marks the pending writes that the previous master or process may already have sent (O23). A write
// with is_under_way is held back until the database shows whether its batch has committed. A write
// with is_in_doubt is sent again, although the store may already have it.
void recover_steps(StoreContext& context, Shard& shard, MapNumber map, const Takeover& how,
                   MapAttempts& attempts, Effects* effects) {
  for (const auto& [name, entry] : shard.outbox.entries()) {
    if (entry.map != map || entry.change == nullptr) continue;
    const bool lacks_steps = !entry.has_steps() && entry.answer == OutboxEntry::Answer::kNone;
    const bool is_unknown = lacks_steps || !records_attempts(context.store) ||
                            entry.is_outdated() || is_stale(entry, how);
    if (lacks_steps) make_step(context.server, shard, Key(name, entry.position), effects);
    for (const OutboxStep& each : entry.steps) {
      OutboxStep& step = *shard.outbox.find_step(each.order)->step;
      step.is_under_way = attempts.holds_step(step.order);
      step.is_in_doubt = is_unknown || attempts.is_in_doubt(step.order);
      if (is_unknown) attempts.note_doubt(step.order);
    }
  }
}

// Discards the pending writes that could overwrite newer rows, and drops their cached keys. Such a
// write-behind is dead-lettered, and such a write-through fails. Every write-through of a previous
// master fails too, because the AOF lacks its value. Returns how many writes were dead-lettered.
size_t judge_entries(StoreContext& context, Shard& shard, MapNumber map, const Takeover& how,
                     Effects* effects) {
  std::vector<std::string> names;
  for (const auto& [name, entry] : shard.outbox.entries()) {
    if (entry.map == map && (is_stale(entry, how) || shard.outbox.unsent(name) == nullptr))
      names.push_back(name);
  }
  size_t set_aside = 0;
  for (const std::string& name : names) {
    const Key key(name);
    const OutboxEntry& entry = *shard.outbox.find(name);
    if (entry.is_through) {
      shard.outbox.edit(key, [](OutboxEntry& own) {
        own.change = nullptr;
        own.settle_tickets(UINT64_MAX,
                           {"another server may have taken over: the write is given up"});
      });
    } else if (!entry.is_outdated()) {
      set_outbox_entry_aside(context.server, key, how.stale_reason, effects);
      set_aside++;
    }
    context.forget_write(shard, key, effects);
  }
  return set_aside;
}

// Marks the keys from the AOF or from another master as not loaded by this process. Such a key may
// lack new columns, or hold "1.5" where its row has "1.50". So a write that needs those columns or
// the exact digits first reloads the row (O17, O18).
void forget_origins(Shard& shard, MapNumber map, bool keeps_keys) {
  shard.origins.set_usual(map, keeps_keys ? RowOrigin::kUnknown : RowOrigin::kThisRun);
  for (const auto& [name, entry] : shard.outbox.entries()) {
    if (entry.map == map) shard.origins.set(name, {});
  }
}

// Drops the map's keys in the next segment of the keyspace, except those with unsent writes.
// Returns false if the walk has ended.
bool drop_segment(StoreContext& context, Shard& shard, MapNumber map, SlicedWalk& walk,
                  Effects* effects) {
  const ShardMaps& maps = shard.keyspace.maps();
  if (maps.weight(map).keys == 0 && !maps.is_reassigning()) return false;
  std::vector<std::string> names;
  const bool goes_on = walk.step([&](Found found) {
    if (maps.of(0, *found.entry) == map && shard.outbox.unsent(found->key()) == nullptr)
      names.emplace_back(found->key());
  });
  for (const std::string& name : names) context.forget(shard, Key(name), effects);
  return goes_on;
}

}  // namespace

// The loop locks each shard, and so waits for all running requests. Client-side caches are
// invalidated only after the loop, so that no reply with an old value can follow the invalidation.
bool warn_clients_of_map(StoreContext& context) {
  const auto warn = [](Shard& shard, MapNumber map, Effects*) {
    shard.fetches.outdate_map(map);
    shard.watches.mark_map(map);
  };
  for (size_t i = 0; i < context.server.shards.size(); i++) {
    if (!context.with_own_shard(i, warn)) return false;
  }
  context.server.tracking.invalidate_all();
  return true;
}

bool drop_all_rows(StoreContext& context, uint64_t role_epoch) {
  for (size_t i = 0; i < context.server.shards.size(); i++) {
    std::optional<SlicedWalk> walk;
    bool more = true;
    while (more) {
      const auto step = [&](Shard& shard, MapNumber map, Effects* effects) {
        if (!walk) walk.emplace(shard.keyspace, SlicedWalk::Expired::kSkipped, 0, 1);
        more = drop_segment(context, shard, map, *walk, effects);
      };
      if (!context.change_own_shard(i, role_epoch, step)) return false;
    }
  }
  return true;
}

bool take_over(StoreContext& context, uint64_t role_epoch, const Takeover& how,
               MapAttempts& attempts) {
  note_inherited_steps(context.server, context.store);
  size_t set_aside = 0;
  bool may = true;
  for (size_t i = 0; i < context.server.shards.size() && may; i++) {
    may =
        context.change_own_shard(i, role_epoch, [&](Shard& shard, MapNumber map, Effects* effects) {
          shard.fetches.cancel_if([&](Bytes key) {
            return context.server.maps.store_of_key(0, key) == &context.store;
          });
          recover_steps(context, shard, map, how, attempts, effects);
          set_aside += judge_entries(context, shard, map, how, effects);
          if (WriteBasis::matters_to(context.store)) forget_origins(shard, map, how.keeps_keys);
        });
  }
  if (set_aside > 0) {
    log::warning("store", "{} writes of map '{}' are dead-lettered, each because {}. See MAP.STORE",
                 set_aside, printable(context.store.name), how.stale_reason);
  }
  if (!may || how.keeps_keys) return may;
  if (context.store.mirror == nullptr) return drop_all_rows(context, role_epoch);
  // This map mirrors a whole table, and dropping its keys would rebuild its search indexes. So the
  // keys stay, and the mirror later compares each key with its row (F14). Clients could use stale
  // cached values until then, so client-side caches are emptied now.
  context.store.mirror->progress.reset();
  warn_clients_of_map(context);
  return true;
}

}  // namespace cobnut::store
