#include "store/writer/kept_rows.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/text.h"

namespace cobnut::store {
namespace {

constexpr int64_t kGuestCheckMs = 1000;

// The last delete of one map in a batch.
struct Deleter {
  MapWriter* map;
  uint64_t order = 0;
};

std::vector<Deleter> deleters_of(const StepBatch& batch) {
  std::vector<Deleter> deleters;
  for (const SentStep& sent : batch.steps) {
    if (!sent.is_delete()) continue;
    const auto known = std::ranges::find(deleters, sent.map, &Deleter::map);
    Deleter& deleter = known != deleters.end() ? *known : deleters.emplace_back(Deleter{sent.map});
    deleter.order = std::max(deleter.order, sent.item.order);
  }
  return deleters;
}

// A step before the order `before` counts too. RETRY has revived it, and its writer may not have
// published that yet.
bool has_held_write(const OutboxEntry& entry, uint64_t before) {
  return std::ranges::any_of(entry.steps, [&](const OutboxStep& step) {
    return !step.is_delete() && (step.is_held || !entry.set_aside.empty() || step.order < before);
  });
}

StoreSource with_login_of(StoreSource source, const StoreSource& host) {
  source.address = host.address;
  source.password_file = host.password_file;
  source.ca_file = host.ca_file;
  return source;
}

StoreFailure refusal_for(const Store& other, const std::string& cause) {
  return {StoreFailure::Kind::kRefused,
          "the delete could destroy an earlier write of map '" + printable(other.name) +
              "', which is set aside. To check that, the delete's login needs SELECT on that map's "
              "table: " +
              cause};
}

}  // namespace

KeptRows::Guest::Guest(StorePointer its_store, const Store& host, StoreConnection& connection,
                       uint64_t id)
    : store(std::move(its_store)),
      program(with_login_of(store->source, host.source), store->name),
      link(program, *store, connection, id) {}

bool KeptRows::add_to(StepBatch& batch) {
  const std::vector<Deleter> deleters = deleters_of(batch);
  if (deleters.empty()) return true;
  for (MapWriter* map : writer_.maps) {
    const auto reaches = [&](const Deleter& deleter) {
      return writer_.queue.relations.reached[deleter.map->number][map->number];
    };
    if (map->usage().held.load() > 0 && std::ranges::any_of(deleters, reaches))
      add_keys(batch, map->session.link(), map->number, 0);
  }
  const MapTablePointer maps = server_.maps.table();
  for (const StorePointer& other : server_.stores.all()) {
    const MapNumber number = maps->find(other->name);
    if (number == kNoMap || writer_.maps[number] != nullptr ||
        server_.stores.outbox_of(number).held.load() == 0)
      continue;
    uint64_t last_delete = 0;
    bool has_foreign_key = false;
    for (const auto& [map, order] : deleters) {
      const ForeignWaits waits = foreign_waits(map->store, *other);
      if (waits.reaches) last_delete = std::max(last_delete, order);
      has_foreign_key |= waits.has_foreign_key;
    }
    if (last_delete != 0 &&
        !add_foreign(batch, *deleters[0].map, other, number, last_delete, has_foreign_key))
      return false;
  }
  return true;
}

// A foreign key cascades with the rights of the table's owner. So a delete that has one is refused
// if its login cannot check the rows. A trigger usually has the rights of the login.
bool KeptRows::add_foreign(StepBatch& batch, MapWriter& host, const StorePointer& other,
                           MapNumber number, uint64_t last_delete, bool has_foreign_key) {
  Guest& guest = guest_of(other, host);
  auto& kept = batch.transaction.kept;
  const size_t others = kept.size();
  add_keys(batch, guest.link, number, last_delete);
  if (kept.size() == others) return true;
  check(guest);
  if (!guest.unreadable) return true;
  kept.resize(others);
  if (!host.session.survives()) {
    guest.checked_on = 0;
    return false;
  }
  if (guest.unreadable->kind == StoreFailure::Kind::kTryAgain) {  // The table is locked.
    batch.transaction.refusal = std::exchange(guest.unreadable, std::nullopt);
    guest.checked_on = 0;
  } else if (has_foreign_key) {
    batch.transaction.refusal = refusal_for(*other, guest.unreadable->cause);
  }
  return true;
}

KeptRows::Guest& KeptRows::guest_of(const StorePointer& other, const MapWriter& host) {
  StoreConnection& connection = writer_.connections.current();
  std::erase_if(guests_, [&](const auto& named) {
    const auto& [where, guest] = named;
    if (where.first != &connection || server_.stores.find(where.second) == guest->store)
      return false;
    guest->link.release();
    return true;
  });
  std::unique_ptr<Guest>& guest = guests_[{&connection, other->name}];
  if (guest == nullptr)
    guest = std::make_unique<Guest>(other, host.store, connection, ++last_guest_id_);
  return *guest;
}

// Defines the guest on its connection. Another login may find another table under the same name.
void KeptRows::check(Guest& guest) {
  const StoreConnection& connection = writer_.connections.current();
  const int64_t now_ms = monotonic_clock_ms();
  if (guest.checked_on == connection.number() && now_ms < guest.checked_ms + kGuestCheckMs) return;
  TableCatalog seen;
  guest.unreadable = guest.link.catalog(&seen);
  if (!guest.unreadable) guest.unreadable = guest.link.ping();
  const std::shared_ptr<const TableCatalog> known = guest.store->catalog();
  if (!guest.unreadable && known != nullptr && !may_be_same_table(seen, *known))
    guest.unreadable = {StoreFailure::Kind::kRefused, "it finds another table of that name"};
  guest.checked_on = connection.number();
  guest.checked_ms = now_ms;
}

void KeptRows::add_keys(StepBatch& batch, StoreLink& link, MapNumber map, uint64_t before) {
  server_.stores.filled_outboxes().each([&](size_t index) {
    const Outbox& outbox = server_.shards[index]->outbox;
    const auto add_held = [&] {
      for (const Bytes key : outbox.held_keys()) {
        const OutboxEntry& entry = *outbox.find(key);
        if (entry.map == map && has_held_write(entry, before))
          batch.transaction.kept.emplace_back(&link, key);
      }
    };
    if (outbox.has_held_keys()) with_shard(server_, index, add_held, &writer_.stops);
  });
}

}  // namespace cobnut::store
