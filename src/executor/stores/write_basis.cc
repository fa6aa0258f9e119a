#include "executor/stores/write_basis.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/maps/shard_maps.h"
#include "types/hash/hash.h"
#include "types/json/spellings.h"

namespace cobnut {
namespace {

RowOrigin origin_of_document(Bytes text) {
  json::Spellings spellings(text);
  if (spellings.empty()) return {RowOrigin::kThisRun};
  const size_t bytes = spellings.bytes();
  return {RowOrigin::kThisRun, std::make_shared<json::Spellings>(std::move(spellings)), bytes};
}

}  // namespace

bool edits_document(const KeyAccess& access) {
  constexpr Bytes kWholeAtRoot[] = {"json.set", "json.mset", "json.del", "json.forget"};
  if (access.spec.type != Type::kJson) return false;
  const Bytes path =
      access.arg_index + 1 < access.args.size() ? access.args[access.arg_index + 1] : ".";
  return (path != "$" && path != ".") || std::ranges::count(kWholeAtRoot, access.spec.name) == 0;
}

WriteBasis::WriteBasis(const Server& server, const Store& store, const Key& key)
    : store_(store),
      key_(key),
      shard_(server.shards.of(key.position)),
      map_(server.maps.in_force().match(0, key.bytes)) {
  DEBUG_ASSERT(matters_to(store));
}

// Without a known origin, uses the outbox entry that a previous master left, which has the text
// that the row will get.
RowOrigin WriteBasis::origin() const {
  RowOrigin origin = shard_.origins.of(map_, key_.bytes);
  if (store_.has_hashes || origin.loaded_ms != RowOrigin::kUnknown) return origin;
  const RowChange* const unsent = shard_.outbox.unsent(key_.bytes);
  if (unsent == nullptr || !unsent->has_whole_value()) return origin;
  return origin_of_document(unsent->row.texts.empty() ? Bytes() : unsent->row.texts[0]);
}

// ---- before a write

// A script may name any column, and a store that takes whole rows gets all of them.
template <typename Known>
bool WriteBasis::names_new_column(const KeyAccess& access, int64_t loaded_ms,
                                  Known is_known) const {
  const std::optional<std::vector<std::string>> added = store_.columns_since(loaded_ms);
  if (added ? added->empty() : !store_.source.is_sql()) return false;
  if ((access.spec.flags & kMayYield) || !store_.takes_parts)
    return !added || !std::ranges::all_of(*added, is_known);
  const KeyRange fields = key_range_by_rule(access.spec.fields, access.args.argv());
  for (size_t i = 0; i < fields.count; i++) {
    const Bytes field = access.args[fields.arg_index(i)];
    if ((!added || std::ranges::count(*added, field) > 0) && !is_known(field)) return true;
  }
  return false;
}

bool WriteBasis::entry_knows_field(Bytes field) const {
  if (const RowChange* const unsent = shard_.outbox.unsent(key_.bytes)) {
    if (unsent->has_whole_value() || unsent->fields.contains(field)) return true;
    for (size_t i = 0; i < unsent->row.texts.size(); i += 2) {
      if (unsent->row.texts[i] == field) return true;
    }
  }
  return false;
}

bool WriteBasis::lacks_parts(const KeyAccess& access, int64_t loaded_ms) const {
  std::optional<MaterializedEntry> hash;  // the tier's gate has read a cold one
  const auto knows_field = [&](Bytes field) {
    if (entry_knows_field(field)) return true;
    const Found found = shard_.keyspace.peek(0, key_);
    if (!found || found->type() != Type::kHash) return false;
    const MaterializedEntry& whole = hash ? *hash : hash.emplace(shard_.keyspace, *found.entry);
    return whole && HashView(*whole, shard_.keyspace.now_ms()).value(field).has_value();
  };
  const bool lacks_some = store_.has_hashes
                              ? names_new_column(access, loaded_ms, knows_field)
                              : loaded_ms == RowOrigin::kUnknown &&
                                    (access.spec.type != Type::kJson || edits_document(access));
  if (!lacks_some) return false;
  const RowChange* const unsent = shard_.outbox.unsent(key_.bytes);
  return unsent == nullptr || unsent->shows_row(shard_.keyspace.now_ms());
}

// HSET and HDEL store the same whatever their fields had. Only their counts may be wrong. A key of
// unknown age nearly always equals its row, and the store checks what other writes have built on.
bool WriteBasis::can_do_without_load(const KeyAccess& access) const {
  return store_.takes_parts &&
         ((access.spec.flags & (kSetsMembers | kRemovesMembers)) ||
          !lacks_parts(access, std::max(origin().loaded_ms, RowOrigin::kThisRun)));
}

bool WriteBasis::is_too_old(const Fetch& load, const KeyAccess& access) const {
  return store_.has_hashes && names_new_column(access, load.began_ms, [](Bytes) { return false; });
}

bool WriteBasis::has_rounded_number() const {
  const RowOrigin known = origin();
  return known.spellings != nullptr && !known.spellings->are_exact() &&
         shard_.keyspace.peek(0, key_);
}

// ---- keeping the origin

// Whether a key that was loaded then has all that any write needs.
bool WriteBasis::suffices(int64_t loaded_ms) const {
  if (!store_.has_hashes) return loaded_ms != RowOrigin::kUnknown;
  const std::optional<std::vector<std::string>> added = store_.columns_since(loaded_ms);
  return added ? added->empty() : !store_.source.is_sql();
}

// A key that is only read may be treated as older than it is. That saves memory, and may cost one
// load.
void WriteBasis::set_origin(RowOrigin origin, bool is_for_write) {
  const int64_t usual_ms = shard_.origins.usual_ms(map_);
  const bool is_exception = origin.spellings != nullptr || origin.loaded_ms < usual_ms ||
                            (is_for_write && !suffices(usual_ms));
  is_exception ? shard_.origins.set(key_.bytes, std::move(origin))
               : shard_.origins.erase(key_.bytes);
}

void WriteBasis::note_load(const Fetch& load, const StoreRow* row, bool is_for_write) {
  RowOrigin origin{load.began_ms};
  if (!store_.has_hashes) origin = origin_of_document(row != nullptr ? row->texts[0] : Bytes());
  const ShardMaps& maps = shard_.keyspace.maps();
  const bool is_first =
      maps.weight(map_).keys == 0 && !maps.is_reassigning() && shard_.outbox.empty();
  if (is_first && !suffices(shard_.origins.usual_ms(map_)))
    shard_.origins.set_usual(map_, origin.loaded_ms);
  set_origin(std::move(origin), is_for_write);
}

void WriteBasis::restore_numbers(std::string& text, bool is_replaced) {
  const RowOrigin old = is_replaced ? RowOrigin{} : origin();
  if (!is_replaced && old.loaded_ms == RowOrigin::kUnknown) return;  // it did without its load
  if (old.spellings == nullptr) return set_origin({RowOrigin::kThisRun}, true);
  text = old.spellings->restore(text);
  set_origin(origin_of_document(text), true);
}

void WriteBasis::note_import() {
  shard_.origins.set_usual(map_, RowOrigin::kUnknown);
  shard_.origins.erase(key_.bytes);
  shard_.fetches.cancel(key_.bytes);
}

}  // namespace cobnut
