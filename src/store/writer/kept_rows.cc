#include "store/writer/kept_rows.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/text.h"
#include "server_state/stores.h"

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

StoreSource with_login_of(StoreSource source, const StoreSource& host) {
  source.address = host.address;
  source.password_file = host.password_file;
  source.ca_file = host.ca_file;
  return source;
}

bool is_denial_of_table(Bytes cause) {
  return cause.ends_with("(SQLSTATE 42501)") || cause.ends_with("(error 1142)");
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
    Threat threat{map->number};
    for (const auto& [deleting, order] : deleters) {
      if (writer_.queue.relations.reached[deleting->number][map->number])
        threat.last_delete = std::max(threat.last_delete, order);
    }
    if (threat.last_delete != 0) add_keys(batch, map->session.link(), threat);
  }
  const MapTablePointer maps = server_.maps.table();
  for (const StorePointer& other : server_.stores.all()) {
    Threat threat{maps->find(other->name)};
    if (threat.map == kNoMap || writer_.maps[threat.map] != nullptr ||
        server_.stores.outbox_of(threat.map).keys.load() == 0)
      continue;
    for (const auto& [deleting, order] : deleters) {
      const ForeignWaits waits = foreign_waits(deleting->store, *other);
      if (!waits.reaches) continue;
      threat.last_delete = std::max(threat.last_delete, order);
      threat.has_foreign_key |= waits.has_foreign_key;
      threat.overtakes_all |= !waits.deletes && other->source.write == StoreWrite::kBehind;
    }
    if (threat.last_delete != 0 && !add_foreign(batch, *deleters[0].map, other, threat))
      return false;
  }
  return true;
}

// Lists the rows that the batch's deletes must not destroy in `other`, a map of another writer
// thread. If this connection's database user cannot read those rows, it cannot protect them. Then:
// - If a foreign key leads to the rows, the batch is refused. A cascade runs with the table owner's
//   rights, so it could still delete them.
// - If only a trigger leads to them, the batch is sent. A trigger usually has this user's rights.
// - If the schema of `other` is not known yet, its table may be in another database. The batch is
//   refused only if the read has failed with "permission denied".
bool KeptRows::add_foreign(StepBatch& batch, MapWriter& host, const StorePointer& other,
                           const Threat& threat) {
  Guest& guest = guest_of(other, host);
  auto& kept = batch.transaction.kept;
  const size_t others = kept.size();
  add_keys(batch, guest.link, threat);
  if (kept.size() == others) return true;
  check(guest);
  if (!guest.unreadable) return true;
  kept.resize(others);
  if (!host.session.survives()) {
    guest.checked_on = 0;
    return false;
  }
  const std::string& cause = guest.unreadable->cause;
  if (guest.unreadable->kind == StoreFailure::Kind::kTryAgain) {  // The table is locked.
    batch.transaction.refusal = std::exchange(guest.unreadable, std::nullopt);
    guest.checked_on = 0;
  } else if (other->catalog() != nullptr ? threat.has_foreign_key : is_denial_of_table(cause)) {
    batch.transaction.refusal = refusal_for(*other, cause);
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

// Sets `guest.unreadable` if this connection cannot read the table of another writer thread's map.
// That includes the case that this login finds a different table under the same name.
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

// Returns true if the key has a pending write whose row the batch's deletes must not destroy. That
// holds for a write that was refused or dead-lettered. It also holds for a write that is older than
// the batch's last delete but still unsent, as after MAP.STORE RETRY. An older write that this
// thread is already sending is safe, because it reaches the database before the delete.
bool KeptRows::is_threatened(const OutboxEntry& entry, const Threat& threat) const {
  const bool is_own = writer_.maps[threat.map] != nullptr;
  return entry.map == threat.map && std::ranges::any_of(entry.steps, [&](const OutboxStep& step) {
           const bool is_overtaken =
               step.order < threat.last_delete && !(is_own && step.is_under_way);
           return !step.is_delete() && (step.is_held || !entry.set_aside.empty() || is_overtaken);
         });
}

void KeptRows::add_keys(StepBatch& batch, StoreLink& link, const Threat& threat) {
  if (!threat.overtakes_all && server_.stores.outbox_of(threat.map).held.load() == 0) return;
  const auto add = [&](Bytes key, const OutboxEntry& entry) {
    if (is_threatened(entry, threat)) batch.transaction.kept.emplace_back(&link, key);
  };
  server_.stores.filled_outboxes().each([&](size_t index) {
    const Outbox& outbox = server_.shards[index]->outbox;
    const auto add_all = [&] {
      for (const auto& [key, entry] : outbox.entries()) add(key, entry);
    };
    const auto add_held = [&] {
      for (const Bytes key : outbox.held_keys()) add(key, *outbox.find(key));
    };
    if (threat.overtakes_all) return with_shard(server_, index, add_all, &writer_.stops);
    if (outbox.has_held_keys()) with_shard(server_, index, add_held, &writer_.stops);
  });
}

}  // namespace cobnut::store
