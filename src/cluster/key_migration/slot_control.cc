#include "cluster/key_migration/slot_control.h"

#include <algorithm>
#include <bitset>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "cluster/key_migration/key_migrator.h"
#include "cluster/key_migration/mirrored_slots.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "executor/remove_key.h"
#include "executor/stats/slot_usage.h"
#include "executor/stores/outbox_records.h"
#include "keyspace/scopes.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

constexpr size_t kDropKeys = 256;        // how many keys are dropped between two reads of the clock
constexpr int64_t kFirstSliceUs = 1000;  // how long change_slots() itself drops keys

// Drops up to kDropKeys keys of the slot. Returns false if the slot is empty now.
bool drop_some(Server& server, uint32_t slot, Effects* effects) {
  std::vector<std::string> names;
  Keyspace& keyspace = server.shards[server.shards.index_of_slot(slot)]->keyspace;
  const IgnoreExpiry still(keyspace, keyspace.is_in_import_mode());  // expiry will not remove them
  keyspace.reader(0).for_each_in_slot(slot, kDropKeys,
                                      [&](Bytes name, const Entry&) { names.emplace_back(name); });
  for (const std::string& name : names) remove_key(server, 0, Key(name), effects, Notifies::kNo);
  return names.size() == kDropKeys;
}

void settle_keys(Server& server, const SlotChange& change, SlotState before, Effects* effects) {
  const size_t shard = server.shards.index_of_slot(change.slot);
  if (server.replication.is_replica.load()) return;  // a replica's master deletes its keys
  std::vector<uint16_t>& lost = server.cluster.lost[shard];
  if (is_owned(change.state) || change.state == SlotState::kImporting) {
    // The slot may come back before all its old keys were dropped. They must not pass for new ones.
    for (bool more = std::erase(lost, change.slot) > 0; more;)
      more = drop_some(server, change.slot, effects);
  } else if (change.drops_keys &&
             server.shards[shard]->keyspace.reader(0).keys_in_slot(change.slot) > 0) {
    before == SlotState::kMigrating ? server.cluster.migrator->send_strays(change.slot)
                                    : lost.push_back(change.slot);
  }
}

// A slot that was taken by force can leave unsent writes in the outbox. They must not be sent to
// the store if the slot comes back.
void set_lost_entries_aside(Server& server, const Shard& shard, Effects* effects) {
  if (server.replication.is_replica.load()) return;
  for (const auto& [key, entry] : shard.outbox.entries()) {
    if (!entry.is_outdated() && !entry.is_through &&
        server.cluster.slots.state(slot_of(entry.position)) == SlotState::kElsewhere)
      set_outbox_entry_aside(server, Key(key), outdated::kSlotLeft, effects);
  }
}

bool is_of_replica_set(SlotState state) { return is_owned(state) || state == SlotState::kOfMaster; }

void end_shard_channels(Server& server) {
  for (Mailbox* loop : server.loops) {
    loop->post_call([&server, loop] {
      server.channels.end_shard_channels(*loop, [&](Bytes channel) {
        return server.cluster.slots.state(key_slot(channel)) == SlotState::kElsewhere;
      });
    });
  }
}

// If the lease has already ended, the replies that wait for its renewal must never be sent.
void count_lease_loss(Server& server) {
  if (monotonic_clock_ms() < server.cluster.serves_until_ms.load()) return;
  server.cluster.lease_losses.fetch_add(1);
  server.resume_clients();
}

// A failover group always has all slots, so no key is dropped and no client is redirected. Only the
// loss of the master's role matters.
void change_slots_of_member(Server& server, std::span<const SlotChange> changes) {
  bool loses = false;
  for (const SlotChange& change : changes) {
    loses |= is_owned(server.cluster.slots.state(change.slot)) && !is_owned(change.state);
    server.cluster.slots.set(change.slot, change.state);
  }
  if (loses) count_lease_loss(server);
  if (changes.empty()) return;
  for (Shard* shard : server.shards) shard->fetches.cancel_if([](Bytes) { return true; });
}

}  // namespace

void enable_cluster(Server& server, Cluster& cluster) {
  server.cluster.cluster = &cluster;
  server.cluster.use = std::vector<SlotUse>(kSlots);
  server.cluster.lost.resize(server.shards.size());
}

void change_slots(Server& server, std::span<const SlotChange> changes, Effects* effects) {
  ASSERT(server.shards.are_all_held());  // I22
  if (server.cluster.group != nullptr) return change_slots_of_member(server, changes);
  ShardSet changed(server.shards);
  std::bitset<kSlots> changed_slots;
  bool loses = false, replica_set_loses = false, drops = false;
  prepare_mirrors(server, changes);
  for (const SlotChange& change : changes) {
    const SlotState before = server.cluster.slots.state(change.slot);
    server.cluster.slots.set(change.slot, change.state);
    const Keyspace& keyspace = server.shards[server.shards.index_of_slot(change.slot)]->keyspace;
    if (before != change.state && !is_owned(change.state) &&
        keyspace.reader(0).keys_in_slot(change.slot) > 0)
      server.cluster.key_losses++;  // a search that has seen the old state sees this change
    changed.add_shard(server.shards.index_of_slot(change.slot));
    changed_slots.set(change.slot);
    loses |= is_owned(before) && !is_owned(change.state);
    drops |= change.drops_keys;
    replica_set_loses |= before != change.state && change.state == SlotState::kElsewhere;
    if (is_of_replica_set(before) != is_of_replica_set(change.state))
      reset(server.cluster.use[change.slot]);
    settle_keys(server, change, before, effects);
  }
  if (loses) count_lease_loss(server);
  if (replica_set_loses) end_shard_channels(server);
  const int64_t until_us = monotonic_clock_us() + kFirstSliceUs;
  for (size_t i = 0; i < server.shards.size(); i++) {
    if (!changed.has(i)) continue;
    redirect_waiting(server, *server.shards[i]);
    server.shards[i]->fetches.cancel_if(
        [&](Bytes key) { return changed_slots.test(slot_of(Key(key).position)); });
    if (drops) set_lost_entries_aside(server, *server.shards[i], effects);
    drop_lost_keys(server, i, effects, until_us - monotonic_clock_us());
  }
}

void set_serving(Server& server, bool is_down, int64_t until_ms) {
  ClusterState& cluster = server.cluster;
  const bool goes_down = is_down && !cluster.is_down.load();
  // The assignments below are ordered so that no loop sees a state in which it would serve more
  // than before or after the change.
  if (goes_down) count_lease_loss(server);
  if (is_down) cluster.set_doubt(ClusterState::kDown, true);
  if (is_down) cluster.is_down.store(true);
  // Replicator::judge() ends this pause.
  if (is_down && cluster.group != nullptr) server.pauses.begin(PauseReason::kStaleData);
  const int64_t before_ms = cluster.serves_until_ms.exchange(until_ms);
  const int64_t now_ms =
      monotonic_clock_ms();  // no loop has compared `before_ms` with a later time
  const bool lapsed = now_ms >= until_ms;
  if (server.pauses.has(PauseReason::kLeaseLapsed) != lapsed)
    server.pauses.set(PauseReason::kLeaseLapsed, lapsed);
  if (!is_down) cluster.is_down.store(false);
  if (!is_down) cluster.set_doubt(ClusterState::kDown, false);
  if ((now_ms >= before_ms && (goes_down || !lapsed)) || (goes_down && lapsed))
    server.resume_clients();
  if (!goes_down) return;
  for (size_t i = 0; i < server.shards.size(); i++)
    post_with_shard(server, i, [&server, i] { redirect_waiting(server, *server.shards[i]); });
}

bool awaits_stores(const Server& server) {
  const auto takes_over = [role_epoch = server.replication.role_epoch.load()](
                              const StorePointer& store) { return store->takes_over(role_epoch); };
  return server.stores.awaits_fence() || std::ranges::any_of(server.stores.all(), takes_over);
}

bool drop_lost_keys(Server& server, size_t shard, Effects* effects, int64_t budget_us) {
  std::vector<uint16_t>& lost = server.cluster.lost[shard];
  if (server.replication.is_replica.load()) lost.clear();
  // While writes are paused, replicas must get nothing more.
  if (lost.empty() || server.pauses_writes(monotonic_clock_ms())) return false;
  const int64_t until_us = monotonic_clock_us() + budget_us;
  while (!lost.empty() && monotonic_clock_us() < until_us) {
    const SlotState state = server.cluster.slots.state(lost.back());
    ASSERT(!is_owned(state) && state != SlotState::kImporting);  // I25
    if (!drop_some(server, lost.back(), effects)) lost.pop_back();
  }
  return !lost.empty();
}

}  // namespace cobnut
