#include "executor/stores/loaded_rows.h"

#include <map>
#include <vector>

#include "base/assert.h"
#include "base/numbers.h"
#include "command_api/changes/effects.h"
#include "executor/admission/admission.h"
#include "executor/mirror/mirror.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/scopes.h"
#include "types/hash/hash.h"
#include "types/hash/hash_builder.h"
#include "types/json/document.h"
#include "types/json/pack.h"
#include "types/json/print.h"

namespace cobnut {
namespace {

// It is admitted and recorded as a command, but no client can name it.
constexpr CommandSpec kLoadRow{.name = "load",
                               .run = [](Context&, Args) {},
                               .arity = -2,
                               .flags = kWrite | kDenyOom,
                               .keys = {1, -1, 1},
                               .route = Route::kKeys,
                               .record = record_value};

bool is_document(const Server& server, const Key& key) {
  const Store* const store = server.maps.store_of_key(0, key.bytes);
  return store != nullptr && store->type == Type::kJson;
}

bool put_row(const Server& server, Keyspace& keyspace, const Key& key, const StoreRow& row,
             int64_t expiry_ms) {
  const int64_t ttl_ms = keyspace.map_table().policy_of(0, key.bytes).ttl_ms;
  const bool expires_first =
      expiry_ms != kNoExpiry && (ttl_ms == 0 || expiry_ms < keyspace.now_ms() + ttl_ms);
  // An unsent change that keeps the expiry of its row has that of its key, which may be the map's.
  const OutboxEntry* const unsent = server.shards.of(key.position).outbox.find(key.bytes);
  const bool may_be_of_map = ttl_ms > 0 && unsent != nullptr && unsent->change != nullptr &&
                             unsent->change->keeps_expiry &&
                             unsent->change->row.expiry_ms == expiry_ms;
  const auto put = [&](const Value& value) {
    const WriteResult done =
        keyspace.put(0, key, {}, value, expires_first ? expiry_ms : kNoExpiry, Event::kLoaded);
    if (may_be_of_map) keyspace.set_map_ttl(0, key, true);
    return done == WriteResult::kOk;
  };
  const Options& options = server.options.current();
  // The loader has checked the text. Only an unsent change from before `value-type` may be no JSON.
  json::Buffer packed;
  if (row.kind == StoreRow::Kind::kString && is_document(server, key) &&
      json::pack(row.texts[0], {.naming = {options.json_shared_names, key.position}}, packed)) {
    const Value document = json::value_of(packed.bytes(), keyspace.heap());
    if (put(document)) return true;
    if (document.collection != nullptr) keyspace.heap().discard(document.collection);
    return false;
  }
  if (packed.failed()) return false;
  if (row.kind == StoreRow::Kind::kString) return put(string_value(row.texts[0]));
  HashBuilder hash(keyspace, {.fields = static_cast<size_t>(options.hash_max_listpack_entries),
                              .text_bytes = static_cast<size_t>(options.hash_max_listpack_value)});
  for (size_t i = 0; i + 1 < row.texts.size(); i += 2) {
    const auto expiry = row.field_expiries_ms.find(row.texts[i]);
    hash.add(row.texts[i], row.texts[i + 1],
             expiry == row.field_expiries_ms.end() ? kNoDeadline : expiry->second);
  }
  if (!put(hash.value())) return false;
  hash.stored();
  return true;
}

bool invalidate_as(Event event, Keyspace& keyspace, const Key& key) {
  const Found found = keyspace.peek(0, key);
  found ? keyspace.remove(0, key, found, event) : keyspace.notify_outdated(0, key);
  return static_cast<bool>(found);
}

std::map<Bytes, Bytes> fields_of_row(const StoreRow& row) {
  std::map<Bytes, Bytes> fields;
  for (size_t i = 0; i + 1 < row.texts.size(); i += 2)
    fields.emplace(row.texts[i], row.texts[i + 1]);
  return fields;
}

bool has_value_of(const Entry& entry, const StoreRow& row, int64_t now_ms) {
  const StoreRow own = store_row_of(entry, now_ms);
  if (own.kind != row.kind || own.field_expiries_ms != row.field_expiries_ms) return false;
  if (own.texts == row.texts) return true;
  if (entry.type() == Type::kHash) return fields_of_row(own) == fields_of_row(row);
  json::Buffer packed;
  return entry.type() == Type::kJson && json::pack(row.texts[0], {}, packed).ok() &&
         json::text_of(json::Node(packed.data())) == own.texts[0];
}

// Returns true if the change's key has expired, perhaps by the TTL of its map. Only the store knows
// whether the row has expired too.
bool lacks_expiry(const RowChange& change, int64_t now_ms) {
  return change.keeps_expiry && !change.row.texts.empty() && !change.row.makes_key(now_ms);
}

}  // namespace

Bytes admit_rows(Server& server, Session* session, Keys& keys, std::span<const Key> names) {
  std::vector<Bytes> argv = {kLoadRow.name};
  std::vector<Position> positions;
  for (const Key& key : names) {
    argv.push_back(key.bytes);
    positions.push_back(key.position);
  }
  Request request{session, &kLoadRow, Args(argv)};
  request.args.set_keys(positions.data(), positions.size(), 1, 1);
  Keys of_first_database(server.shards, 0, keys.now_ms(), keys.held(), keys.effects());
  return refusal(CallSite::kRun, {request, Client{}, server, &of_first_database});
}

StoreRow store_row_of(const Entry& entry, int64_t now_ms) {
  DEBUG_ASSERT(!entry.is_cold());
  DEBUG_ASSERT(entry.type() == Type::kString || entry.type() == Type::kHash ||
               entry.type() == Type::kJson);
  TextBuffer buffer;
  if (entry.type() == Type::kString)
    return {StoreRow::Kind::kString, {std::string(entry.text(buffer))}};
  if (entry.type() == Type::kJson)
    return {StoreRow::Kind::kString, {json::text_of(json::root_of(entry))}};
  char digits[kIntTextMax];
  StoreRow row{StoreRow::Kind::kHash};
  HashView(entry, now_ms).for_each([&](const HashField& field) {
    row.texts.emplace_back(field.field.text(digits));
    if (field.deadline_ms != kNoDeadline)
      row.field_expiries_ms[row.texts.back()] = field.deadline_ms;
    row.texts.emplace_back(field.value.text(digits));
  });
  return row;
}

const RowChange* change_for_miss(const Outbox& outbox, Bytes key, int64_t now_ms) {
  const RowChange* const unsent = outbox.unsent(key);
  if (unsent == nullptr || lacks_expiry(*unsent, now_ms)) return nullptr;
  return outbox.find(key)->is_stale && unsent->shows_row(now_ms) ? nullptr : unsent;
}

void prepare_reload(const Store& store, Shard& shard, const Key& key, Fetch& fetch) {
  if (shard.outbox.unsent(key.bytes) != nullptr)
    fetch.pending = shard.outbox.find(key.bytes)->change;
  fetch.is_reload = fetch.pending != nullptr || (store.writes() && shard.keyspace.peek(0, key));
}

// A store that takes whole rows will insert all that the entry has. So will a table whose new row
// has got its defaults (O21).
const StoreRow& row_with_pending(const Store& store, const Fetch& fetch,
                                 std::forward_list<StoreRow>& rows) {
  const RowChange* const pending = fetch.pending.get();
  if (pending == nullptr) return fetch.row;
  const bool inserts_all = !store.takes_parts || pending->scope == RowChange::Scope::kCreate;
  if (fetch.row.kind == StoreRow::Kind::kAbsent && inserts_all) return pending->row;
  return rows.emplace_front(pending->laid_over(fetch.row));
}

// Only a mirror has no TTL of its own, so only there must the expiry be the row's.
bool equals_row(Server& server, const Store& store, const Key& key, const StoreRow& row) {
  Keyspace& keyspace = server.shards.of(key.position).keyspace;
  const Found found = keyspace.peek(0, key);
  if (!found || found->type() != store.type) return false;
  const int64_t expiry_ms = found->has_expiry() ? found->expiry_ms() : kNoExpiry;
  if (store.mirror != nullptr && expiry_ms != row.expiry_ms) return false;
  const MaterializedEntry whole(keyspace, *found.entry);
  return whole && has_value_of(*whole, row, keyspace.now_ms());
}

void remove_unless_equal(Server& server, const Store& store, const Key& key, const StoreRow* row) {
  if (!server.shards.of(key.position).keyspace.peek(0, key)) return;
  if (row != nullptr && equals_row(server, store, key, *row)) return;
  Mirror* const mirror = store.mirror;
  if (mirror != nullptr) mirror->marks_of(key).expects_removals = true;
  invalidate_key(server, key);
  if (mirror != nullptr) mirror->marks_of(key).expects_removals = false;
}

bool keep_row(Server& server, Keys& keys, const Key& key, const StoreRow& row, int64_t expiry_ms) {
  DEBUG_ASSERT(server.shards.of(key.position).lock.held());
  Effects* const effects = keys.effects();
  Keys of_first_database(server.shards, 0, keys.now_ms(), keys.held(), effects);
  Output nothing;
  Reply reply(nothing, 2);
  const Client client;
  Context cx{kLoadRow, client, of_first_database, reply, server, nullptr};
  if (effects != nullptr) effects->begin_command(0);
  const bool is_kept = put_row(server, keys.at(key), key, row, expiry_ms);
  if (effects != nullptr) effects->end_command(cx, {});
  return is_kept;
}

void invalidate_key(Server& server, const Key& key) {
  DEBUG_ASSERT(server.shards.of(key.position).lock.held());
  invalidate_as(Event::kInvalidated, server.shards.of(key.position).keyspace, key);
}

bool drop_row(Shard& shard, const Key& key, Event event) {
  shard.fetches.outdate(key.bytes);
  if (event == Event::kInvalidated) mark_entry_stale(shard, key);  // F10
  return invalidate_as(event, shard.keyspace, key);
}

// Near caches and WATCH hear of a key that stays when its load changes it.
void report_row(Store& store, Shard& shard, const Key& key) {
  Mirror* const mirror = store.mirror;
  const bool is_present = mirror != nullptr && shard.keyspace.peek(0, key);
  if (mirror == nullptr) return void(drop_row(shard, key));
  mirror->directory.add(slot_of(key.position), key.bytes);
  const auto knowledge = std::max(mirror->knowledge_of(key, is_present), Knowledge::kReported);
  if (!mirror->mark(key, knowledge)) {
    // Without a stream, an inherited age may still serve queries. So the key goes later (F5).
    if (!mirror->distrust(key)) return void(drop_row(shard, key));
    store.note_filled(key.bytes);
  }
  shard.fetches.outdate(key.bytes);
  mark_entry_stale(shard, key);  // F10
  if (is_present) return;
  mirror->marks_of(key).expects_removals = true;
  shard.keyspace.notify_outdated(0, key);  // F2
  mirror->marks_of(key).expects_removals = false;
}

void mark_entry_stale(Shard& shard, const Key& key) {
  const OutboxEntry* const entry = shard.outbox.find(key.bytes);
  if (entry == nullptr || entry->is_stale) return;
  shard.outbox.edit(key, [](OutboxEntry& own) {
    own.is_stale = true;
    own.stored_row = nullptr;
  });
}

bool insert_temporary_row(Server& server, Keys& keys, const Key& key, const StoreRow& row,
                          int64_t expiry_ms) {
  Keyspace& keyspace = keys.at(key);
  keyspace.remove_expired(0, key);
  const ModeScope unheard(Keyspace::kSilent, keyspace);
  return put_row(server, keyspace, key, row, expiry_ms);
}

void remove_temporary_row(Keys& keys, const Key& key) {
  Keyspace& keyspace = keys.at(key);
  const ModeScope unheard(Keyspace::kSilent, keyspace);
  if (const Found found = keyspace.peek(0, key)) keyspace.remove(0, key, found, Event::kNone);
}

}  // namespace cobnut
