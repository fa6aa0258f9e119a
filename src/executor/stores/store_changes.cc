#include "executor/stores/store_changes.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "command_api/changes/effects.h"
#include "command_api/key_access.h"
#include "executor/stores/loaded_rows.h"
#include "executor/stores/new_rows.h"
#include "executor/stores/outbox_steps.h"
#include "executor/stores/write_basis.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

// What one command has done to one key.
struct ChangedKey {
  Position position;
  bool value_changed = false;
  bool is_new = false;       // there was no such key before
  bool is_replaced = false;  // nothing of the old string or document is left
  bool builds = true;        // the outcome depends on the old key
  enum class Expiry : uint8_t { kKept, kGiven, kOfMap } expiry = Expiry::kKept;
};

std::map<Bytes, ChangedKey> changed_keys(Context& cx, Args args) {
  std::map<Bytes, ChangedKey> keys;
  for (const Effects::Change& change : cx.keys.effects()->changes_of_command()) {
    const bool is_of_client = change.by != 0 && change.kind != Mutation::Kind::kNotice &&
                              change.event != Event::kBless && change.event != Event::kUnbless;
    if (!is_of_client || change.is_whole() || change.db != 0) continue;
    ASSERT(change.event != Event::kLoaded && change.event != Event::kEvicted);  // O1
    ChangedKey& key =
        keys.try_emplace(change.key.bytes, ChangedKey{change.key.position}).first->second;
    key.value_changed |= change.kind != Mutation::Kind::kExpiry;
    key.is_new |= change.made;
    key.is_replaced |= change.event == Event::kSet;
    if (change.sets_expiry) {
      const bool is_of_map = change.map_ttl == Mutation::MapTtl::kApplied;
      key.expiry = is_of_map ? ChangedKey::Expiry::kOfMap : ChangedKey::Expiry::kGiven;
    }
  }
  if (cx.reply.failed() || cx.keys.db() != 0) return keys;
  for_each_access(cx.spec, args, 0, [&](const KeyAccess& access) {
    if (access.flags().has(KeyFlags::kReplacesRow))
      keys.try_emplace(access.name(), ChangedKey{access.key().position, true});
    const bool replaces = access.row_flags.has(KeyFlags::kOw) ||
                          (cx.spec.type == Type::kJson && !edits_document(access));
    const auto changed = keys.find(access.name());
    if (changed == keys.end()) return;
    changed->second.is_replaced |= replaces;
    changed->second.builds = access.needs_old();
  });
  return keys;
}

// Makes the change keep the row's expiry, or the expiry of an earlier change that is still unsent.
void keep_expiry(RowChange& change, const RowChange* unsent, int64_t of_key_ms) {
  change.keeps_expiry = unsent == nullptr || unsent->keeps_expiry;
  change.row.expiry_ms = change.keeps_expiry ? of_key_ms : unsent->row.expiry_ms;
}

// Returns the change for a key that was removed, or nullopt if its row stays as it is.
std::optional<RowChange> removal_of(const Context& cx, const Store& store,
                                    const RowChange* unsent) {
  if (cx.spec.key_flags.has(KeyFlags::kDeletes) || cx.spec.type == Type::kJson)
    return RowChange{RowChange::Kind::kDelete};
  if (cx.spec.type == Type::kHash) {  // its last field has gone
    RowChange emptied{.row = {StoreRow::Kind::kHash}};
    if (store.has_expiry) keep_expiry(emptied, unsent, kNoExpiry);
    return emptied;
  }
  if ((cx.spec.flags & kEditsBits) || !store.has_expiry) return std::nullopt;
  RowChange expired = unsent != nullptr ? *unsent : RowChange{RowChange::Kind::kExpire};
  expired.row.expiry_ms = cx.keys.now_ms() - 1;
  expired.keeps_expiry = false;
  return expired;
}

std::optional<RowChange> change_of(Context& cx, const Store& store, const Key& key,
                                   const ChangedKey& changed, const RowChange* unsent) {
  const Found found = cx.keys.at(key).peek(0, key);
  if (!found) return removal_of(cx, store, unsent);
  const bool gives_ttl =
      changed.expiry == ChangedKey::Expiry::kGiven && found->client_expiry_ms() != kNoExpiry;
  if (gives_ttl && !store.has_expiry) cx.server.maps.warn_of_unstored_ttl(key.bytes);
  // A key of another type was there before the store, and no write to it is admitted.
  if (found->type() != store.type || (!changed.value_changed && !store.has_expiry))
    return std::nullopt;
  RowChange change{.row = store_row_of(*found.entry, cx.keys.now_ms())};
  if (store.type == Type::kJson) {
    WriteBasis(cx.server, store, key)
        .restore_numbers(change.row.texts[0], changed.is_replaced || changed.is_new);
  }
  if (!store.has_expiry || !found->has_expiry()) return change;
  if (gives_ttl) change.row.expiry_ms = found->expiry_ms();
  if (changed.expiry != ChangedKey::Expiry::kKept) return change;
  const bool has_unsent_expiry = unsent != nullptr && unsent->changes_expiry();
  keep_expiry(change, has_unsent_expiry ? unsent : nullptr, found->expiry_ms());
  return change;
}

// O8: notes which parts of the row this command has changed, as change `number`.
void name_parts(RowChange& change, const Store& store, Context& cx, Args args,
                const ChangedKey& changed, uint64_t number) {
  change.scope = changed.is_new ? RowChange::Scope::kCreate : RowChange::Scope::kPatch;
  change.scope_number = changed.is_new ? number : 0;
  change.fields.clear();
  if (change.kind != RowChange::Kind::kPut) return;
  const bool has_expired = change.row.expiry_ms != kNoExpiry && !change.keeps_expiry &&
                           change.row.expiry_ms < cx.keys.now_ms();
  const bool keeps_expiry = store.has_expiry && changed.expiry == ChangedKey::Expiry::kKept;
  change.expiry_number = keeps_expiry && !has_expired ? 0 : number;
  if (change.row.kind == StoreRow::Kind::kString && changed.value_changed && !has_expired)
    change.fields.emplace("", number);
  const KeyRange fields = key_range_by_rule(cx.spec.fields, args.argv());
  for (size_t i = 0; i < fields.count; i++)
    change.fields.emplace(args[fields.arg_index(i)], number);
}

// O16. REQUIRES: the change names only the fields of this command.
bool may_insert_row(const RowChange& change, const Store& store, const CommandSpec& spec,
                    const ChangedKey& changed) {
  if (!store.source.inserts && change.kind == RowChange::Kind::kPut) return false;
  if (!store.takes_parts || change.kind != RowChange::Kind::kPut || changed.is_new ||
      changed.is_replaced)
    return true;
  if (!(spec.flags & kSetsMembers)) return false;
  const size_t columns = store.column_count();
  if (columns == 0) return 2 * change.fields.size() == change.row.texts.size();
  const auto is_column = [&](const auto& field) { return !store.lacks_column(field.first); };
  return change.fields.size() >= columns &&
         static_cast<size_t>(std::ranges::count_if(change.fields, is_column)) >= columns;
}

bool is_increment(const CommandSpec& spec) {
  constexpr Bytes kNames[] = {"incr",        "decr",    "incrby",      "decrby",
                              "incrbyfloat", "hincrby", "hincrbyfloat"};
  return std::ranges::count(kNames, spec.name) > 0;
}

RowChange::Basis::Edit edit_of(const CommandSpec& spec) {
  using enum RowChange::Basis::Edit;
  constexpr Bytes kAppending[] = {"append", "json.arrappend", "json.strappend"};
  constexpr Bytes kAssigning[] = {"json.set", "json.mset", "json.merge", "json.del", "json.forget"};
  if (std::ranges::count(kAppending, spec.name) > 0) return kAppends;
  if (std::ranges::count(kAssigning, spec.name) > 0) return kAssigns;
  return spec.name == "json.numincrby" ? kAdds : kUnknown;
}

// O19. REQUIRES: the change names only the fields of this command.
void name_bases(RowChange& change, Bytes name, const ChangedKey& changed, OldValues& old) {
  change.bases.clear();
  for (OldValue& each : old) {
    if (each.key == name && change.fields.contains(each.basis.field) &&
        (!changed.is_replaced || each.requires_absence))
      change.bases.push_back(std::move(each.basis));
  }
}

// A write-through may have to wait for the delay of a write-behind DEL in its database.
int64_t timeout_of_write_through(const Server& server, const Store& store) {
  constexpr int64_t kDelayMostMs = 10'000;
  int64_t delay_ms = 0;
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    const Store* const other = server.maps.store_of(map);
    if (other != nullptr && other->source.write == StoreWrite::kBehind &&
        server.stores.outbox_of(map).keys.load() > 0 &&
        (other->marks == store.marks || other->shares_database_with(store)))
      delay_ms = std::max(delay_ms, other->tuning.write_delay_ms.load());
  }
  return store.tuning.timeout_ms.load() + std::min(delay_ms, kDelayMostMs);
}

// Notes the keys that came from another node. A replica skips this, because it drops these keys
// when it takes over.
void note_imported_keys(Context& cx) {
  if (cx.server.replication.is_replica.load()) return;
  for (const Effects::Change& change : cx.keys.effects()->changes_of_command()) {
    if (!change.made && change.event != Event::kRestore) continue;
    const Store* const store = cx.server.maps.store_of_key(change.db, change.key.bytes);
    if (store != nullptr && WriteBasis::matters_to(*store))
      WriteBasis(cx.server, *store, change.key).note_import();
  }
}

}  // namespace

OldValues old_values_of(Context& cx, Args args) {
  OldValues old;
  const CommandSpec& spec = cx.spec;
  if ((spec.flags & (kWrite | kSetsMembers | kMayYield)) != kWrite ||
      spec.route == Route::kQueued || cx.client.replays || !speaks_for_client(spec))
    return old;
  for_each_access(spec, args, cx.keys.db(), [&](const KeyAccess& access) {
    const KeyFlags flags = access.flags();
    if (!access.needs_old() || !access.writes() || access.row_flags.has(KeyFlags::kDeletes)) return;
    const Store* const store = cx.server.maps.store_of_key(access.db, access.name());
    if (store == nullptr || !store->writes() || !store->takes_parts) return;
    const Key key = access.key();
    if (cx.keys.held() != nullptr && !cx.keys.holds(cx.keys.shard_index(key.position))) return;
    const Found found = cx.keys.at(key).peek(0, key);
    if (found && (!access.needs_value() || found->type() != store->type || found->is_cold()))
      return;
    const StoreRow row = found ? store_row_of(*found.entry, cx.keys.now_ms()) : StoreRow();
    const bool is_sum = is_increment(spec);
    const auto defaults = !found && is_sum ? defaults_of_new_row(cx, key) : nullptr;
    const auto add = [&](Bytes field) {
      RowChange::Basis basis{std::string(field), std::nullopt, is_sum};
      if (!store->has_hashes) basis.edit = edit_of(spec);
      if (const std::string* const value = row.value_of(field)) basis.old = *value;
      if (defaults != nullptr) basis.old = start_of_increment(*defaults, field);
      old.push_back({key.bytes, std::move(basis), flags.has(KeyFlags::kIfAbsent)});
    };
    if (!store->has_hashes) return add({});
    const KeyRange fields = key_range_by_rule(spec.fields, args.argv());
    for (size_t i = 0; i < fields.count && !access.row_flags.has(KeyFlags::kDelete); i++)
      add(args[fields.arg_index(i)]);
  });
  return old;
}

void note_store_changes(Context& cx, Args args, OldValues old) {
  DEBUG_ASSERT(cx.keys.effects() != nullptr);
  if (!(cx.spec.flags & kWrite)) return;
  if (cx.client.replays || !speaks_for_client(cx.spec)) return note_imported_keys(cx);
  Effects& effects = *cx.keys.effects();
  for (const auto& [name, changed] : changed_keys(cx, args)) {
    Store* const store = cx.server.maps.store_of_key(0, name);
    if (store == nullptr || !store->writes()) continue;
    const Key key(name, changed.position);
    Outbox& outbox = cx.server.shards.of(key.position).outbox;
    const RowChange* const unsent = outbox.unsent(name);
    std::optional<RowChange> change = change_of(cx, *store, key, changed, unsent);
    if (!change) continue;
    outbox.expect_entry();
    const uint64_t number = cx.server.stores.next_number();
    DEBUG_ASSERT(outbox.find(name) == nullptr || outbox.find(name)->number < number);  // O4
    name_parts(*change, *store, cx, args, changed, number);
    change->insert_number = may_insert_row(*change, *store, cx.spec, changed) ? number : 0;
    name_bases(*change, name, changed, old);
    // A SET with an expiry in the past keeps the pending value.
    const bool builds =
        change->kind != RowChange::Kind::kDelete &&
        (cx.client.never_waits || changed.builds || !change->row.makes_key(cx.keys.now_ms()));
    OutboxStep step{.number = number,
                    .builds = builds,
                    .is_lone_set = !builds && changed.is_replaced && args.key_count() == 1,
                    .request = effects.first_outbox_number(number)};
    if (effects.store_request.first_number == 0) effects.store_request.first_number = number;
    step.transaction = effects.store_request.first_number;
    add_outbox_change(cx.server, *store, key, std::move(*change), std::move(step), &effects);
    if (store->source.write != StoreWrite::kThrough) continue;
    TicketPointer ticket = outbox.ticket(key);
    ASSERT(!ticket->has_fired());  // O10: no answer to an earlier change ends this wait
    effects.add_ticket(std::move(ticket), timeout_of_write_through(cx.server, *store));
  }
}

}  // namespace cobnut
