#include "server_state/slot_migrations.h"

#include <algorithm>

#include "server_state/cluster.h"
#include "server_state/server.h"

namespace cobnut {

HiddenSlots::HiddenSlots(const Server& server) {
  const SlotMigrations* slot_migrator =
      server.cluster.shows_slots() ? server.cluster.cluster->slot_migrator() : nullptr;
  if (slot_migrator != nullptr) slots_ = slot_migrator->hidden_slots();
}

size_t HiddenSlots::shown_keys(const Keyspace& keyspace, int db) const {
  size_t keys = keyspace.size(db);
  if (!slots_) return keys;
  const std::vector<uint32_t> counts = keyspace.reader(db).keys_by_slot();
  for (uint32_t i = 0; i < counts.size(); i++) {
    if ((*slots_)[keyspace.first_slot() + i]) keys -= counts[i];
  }
  return keys;
}

std::string HiddenSlots::shown_key_near(Keyspace& keyspace, int db, size_t n) const {
  const std::vector<uint32_t> counts = keyspace.reader(db).keys_by_slot();
  std::string key;
  for (uint32_t i = 0; i < keyspace.slot_count() && key.empty(); i++) {
    const uint32_t slot = keyspace.first_slot() + i;
    const size_t keys = (*slots_)[slot] ? 0 : counts[i];
    if (n < keys)
      keyspace.reader(db).for_each_in_slot(slot, 1, [&](Bytes name, auto&) { key = name; });
    n -= std::min(n, keys);
  }
  return key;
}

}  // namespace cobnut
