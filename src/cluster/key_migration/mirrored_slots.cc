#include "cluster/key_migration/mirrored_slots.h"

#include <chrono>
#include <thread>

#include "base/clock.h"
#include "server_state/mirror.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// A master without slots takes no part in a MAP.SYNC, and no query carries one to it (X11). So it
// catches up by itself, even if that takes a pass.
void catch_up_with_syncs(const Server& server, Store& store) {
  const uint64_t role_epoch = server.replication.role_epoch.load();
  if (store.mirror->directory.state(role_epoch) == KeyDirectory::State::kMissing) return;
  const int64_t now_ms = monotonic_clock_ms();
  store.mirror->promise(now_ms);
  store.mirror->order_pass(now_ms);  // A map that is only followed makes none.
  store.sync();
}

}  // namespace

void prepare_mirrors(Server& server, std::span<const SlotChange> changes) {
  // A replica follows no table, so it does not know the keys of a slot.
  if (server.replication.is_replica.load()) return server.stores.note_moving_slots();
  for (const StorePointer& store : server.stores.all()) {
    if (store->mirror == nullptr) continue;
    if (!changes.empty() && !server.has_slots()) catch_up_with_syncs(server, *store);
    for (const SlotChange& change : changes) store->mirror->change_slot(change.slot, change.state);
    store->wake();
  }
}

void await_mirror_queries(Server& server, int64_t until_ms) {
  for (const StorePointer& store : server.stores.all()) {
    if (store->mirror == nullptr) continue;
    const MirrorSlots& slots = store->mirror->slots;
    const uint64_t begun = slots.queries_begun();
    while (!slots.have_queries_ended(begun) && monotonic_clock_ms() < until_ms)
      std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
}

}  // namespace cobnut
