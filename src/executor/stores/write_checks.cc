#include "executor/stores/write_checks.h"

#include <algorithm>
#include <functional>
#include <optional>

#include "base/assert.h"
#include "base/clock.h"
#include "base/errors.h"
#include "base/text.h"
#include "command_api/changes/effects.h"
#include "executor/stores/new_rows.h"
#include "rdb/format.h"
#include "server_state/archive.h"
#include "server_state/stores.h"
#include "store_protocol/store_protocol.h"

namespace cobnut {
namespace {

// A field of a hash may repeat a column of its key, as in `HSET film:1 film_id 1`.
// Returns the part of `key` that this column holds. Nothing: it is not known to be a key column.
std::optional<Bytes> key_part_of_field(const Store& store, Bytes key, Bytes field) {
  const auto catalog = store.catalog();
  if (catalog == nullptr) return std::nullopt;
  const std::vector<std::string>& pieces = catalog->key_parts;
  if (store.source.strips_prefix) key.remove_prefix(prefix_of_map(store.name).size());
  std::optional<Bytes> part;
  for (const std::string& column : pieces) {
    const Bytes piece = &column == &pieces.back() ? key : key.substr(0, key.find(':'));
    if (column == field) part = Bytes(part.value_or(piece).begin(), piece.end());
    key.remove_prefix(std::min(piece.size() + 1, key.size()));
  }
  return part;
}

// The error for a write that would give a key column another value; else empty.
std::string refusal_of_key_fields(const Store& store, const KeyAccess& access) {
  const bool removes = access.row_flags.has(KeyFlags::kDelete);
  // A row then has no fields for its key columns.
  if (removes && store.column_count() > 0) return {};
  const KeyRange fields = key_range_by_rule(access.spec.fields, access.args.argv());
  const bool computes = access.spec.key_flags.has(KeyFlags::kAccess);  // as HINCRBY does
  for (size_t i = 0; i < fields.count; i++) {
    const size_t arg_index = fields.arg_index(i);
    const std::optional<Bytes> part =
        key_part_of_field(store, access.name(), access.args[arg_index]);
    if (!part) continue;
    const bool sets = !removes && !computes && arg_index + 1 < access.args.size();
    if (sets && access.args[arg_index + 1] == *part) continue;
    return "ERR the column '" + printable(access.args[arg_index], 64) +
           "' is part of the key, so it can only be set to '" + printable(*part, 64) + "'";
  }
  return {};
}

// Whether COPY or RESTORE brings a string, and so counts as SET.
bool brings_string(const Maps& maps, const KeyAccess& access, Keys& keys) {
  const Args& args = access.args;
  if (access.spec.flags & kTakesPayload)
    return args[3].empty() || static_cast<rdb::ValueType>(args[3][0]) == rdb::ValueType::kString;
  if (const Found source = keys.peek(Key(args[1]))) return source->type() == Type::kString;
  const Store* const of_source = maps.store_of_key(keys.db(), args[1]);
  return of_source == nullptr || of_source->type == Type::kString;
}

const char* values_of(const Store& store) {
  if (store.type == Type::kJson) return "JSON documents, which only JSON commands may write";
  return store.has_hashes ? "hashes, which only commands for hashes may write" : "strings";
}

// Why the store cannot follow this write; empty: it can.
std::string refusal_by_store(const Maps& maps, const Store& store, const KeyAccess& access,
                             Keys& keys) {
  const CommandSpec& spec = access.spec;
  if (spec.flags & kMayYield) return {};
  if (spec.flags & kMovesKey)
    return "ERR " + to_upper(spec.name) +
           " is not allowed for a key of a map that writes to a store";
  bool fits = spec.type == store.type;
  if (spec.flags & (kCopiesKey | kTakesPayload)) {
    fits = store.type == Type::kString && brings_string(maps, access, keys);
  } else if (spec.type == Type::kEnd) {
    fits = !access.row_flags.has(KeyFlags::kOw);  // SORT stores a list
  }
  if (!fits) return std::string("WRONGTYPE the store of this map holds only ") + values_of(store);
  if (!(spec.flags & kGivesMemberTtl)) return {};
  return "ERR a field of a map that writes to a store cannot have a TTL";
}

}  // namespace

// The request waits while the condition holds. True: it has waited too long. The signal is taken
// before the second look, so no change in between is missed.
template <typename Condition>
bool WriteChecks::is_late_while(Store& store, int64_t now_ms, Condition condition) {
  if (!condition()) return false;
  SignalPointer change = store.next_change();
  return condition() && !gate_.wait_for(std::move(change), store.tuning.timeout_ms.load(), now_ms);
}

std::string WriteChecks::check(Store& store, const KeyAccess& access, int64_t now_ms) {
  DEBUG_ASSERT(store.writes() && access.writes());
  if (store_rights_of(attempt_.server.archive) == StoreRights::kNone)
    return std::string("STORE ") + kCopyWritesNoStore;
  // EXEC gets these errors from the command itself, as it does WRONGTYPE.
  const bool is_own = &access.spec == attempt_.request.spec;
  std::string error =
      is_own ? refusal_by_store(attempt_.server.maps, store, access, *attempt_.keys) : "";
  if (!error.empty()) return error;
  error = check_fields(store, access, now_ms);
  if (is_own && !error.empty()) return error;
  error = check_defaults(store, access, now_ms);
  if (!error.empty() || attempt_.client.never_waits) return error;
  if (store.source.write == StoreWrite::kThrough) {
    if (const std::string outage = store.write_outage(); !outage.empty()) return "STORE " + outage;
  }
  return check_room(store, access.key(), now_ms);
}

// The table may have got the column since the store was last asked.
std::string WriteChecks::check_fields(Store& store, const KeyAccess& access, int64_t now_ms) {
  if (!store.has_hashes) return {};
  const KeyRange fields = key_range_by_rule(access.spec.fields, access.args.argv());
  size_t known = 0;
  while (known < fields.count && !store.lacks_column(access.args[fields.arg_index(known)])) known++;
  if (known == fields.count) return {};
  if (std::string error = refusal_of_key_fields(store, access); !error.empty()) return error;
  const auto is_unknown = [&](Bytes field) {
    return store.lacks_column(field) && !key_part_of_field(store, access.name(), field);
  };
  while (known < fields.count && !is_unknown(access.args[fields.arg_index(known)])) known++;
  if (known == fields.count) return {};
  const Bytes unknown = access.args[fields.arg_index(known)];
  uint64_t query = wait_ == nullptr ? 0 : wait_->columns_query;
  if (query == 0) query = store.ask_columns();
  if (wait_ != nullptr) wait_->columns_query = query;
  bool is_open = false;
  const auto awaits_answer = [&] { return is_open = !store.has_answered_columns(query); };
  if (!attempt_.client.never_waits && !is_late_while(store, now_ms, awaits_answer) && is_open)
    return {};
  if (!is_unknown(unknown)) return check_fields(store, access, now_ms);
  if (access.row_flags.has(KeyFlags::kDelete) || !access.grows()) return {};
  return "ERR the table of this map has no column '" + printable(unknown, 64) + "'";
}

// O21: the request hurries the insert, and looks again after each batch.
std::string WriteChecks::check_defaults(Store& store, const KeyAccess& access, int64_t now_ms) {
  const std::optional<Bytes> field = uncomputed_field(attempt_.server, store, access);
  if (!field) return {};
  if (!attempt_.client.never_waits && store.write_outage().empty()) {
    store.progress.is_awaited.store(true);
    if (!is_late_while(store, now_ms, [] { return true; })) return {};
  }
  return runs_before_insert(store, access.spec) ? "" : error_of_uncomputed(*field);
}

std::string WriteChecks::check_room(Store& store, const Key& key, int64_t now_ms) {
  const Server& server = attempt_.server;
  if (is_late_while(store, now_ms, [&] { return server.stores.drains(slot_of(key.position)); }))
    return std::string(err::kStoreDrains);
  const OutboxUsage& load = server.stores.outbox_of(server.maps.in_force().match(0, key.bytes));
  const auto lacks_room = [&] {
    return store.is_full(load) && server.shards.of(key.position).outbox.find(key.bytes) == nullptr;
  };
  return is_late_while(store, now_ms, lacks_room) ? std::string(err::kStoreQueueFull) : "";
}

std::string WriteChecks::check_script(const CommandSpec& spec, const Args& args) {
  const Effects* const effects = attempt_.keys->effects();
  if (!(spec.flags & kMayYield) || args.size() < 2 || attempt_.client.never_waits ||
      effects == nullptr)
    return {};
  script_hashes_.push_back(std::hash<Bytes>()(args[1]));
  puts_before_ = effects->outbox_puts().size();
  const Server& server = attempt_.server;
  for (const StorePointer& store : server.stores.filled_by(script_hashes_.back())) {
    const OutboxUsage& load = server.stores.outbox_of(server.maps.table()->find(store->name));
    if (is_late_while(*store, monotonic_clock_ms(), [&] { return store->is_full(load); }))
      return std::string(err::kStoreQueueFull);
  }
  return {};
}

void WriteChecks::note_run() {
  if (script_hashes_.empty()) return;
  Server& server = attempt_.server;
  const auto is_declared = [&](const Key& key) {
    return std::ranges::count(attempt_.request.args.argv(), key.bytes) > 0;
  };
  for (const Key& key : attempt_.keys->effects()->outbox_puts().subspan(puts_before_)) {
    const MapNumber map = server.maps.in_force().match(0, key.bytes);
    const Store* const store = server.maps.store_of(map);
    if (store == nullptr || !store->is_full(server.stores.outbox_of(map)) || is_declared(key))
      continue;
    for (const uint64_t script : script_hashes_) server.stores.note_filled_by(script, *store);
  }
}

}  // namespace cobnut
