#include "executor/stores/new_rows.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/text.h"
#include "executor/stores/write_basis.h"

namespace cobnut {
namespace {

bool has_row_expired(const StoreRow& row, int64_t now_ms) {
  return row.expiry_ms != kNoExpiry && row.expiry_ms < now_ms;
}

bool ends_row(const RowChange* unsent, int64_t now_ms) {
  return unsent != nullptr && (unsent->kind != RowChange::Kind::kPut ||
                               (unsent->changes_expiry() && has_row_expired(unsent->row, now_ms)));
}

// An absent key may still have a row, if all its fields are NULL.
bool is_known_to_lack_row(const Shard& shard, Bytes key, int64_t now_ms) {
  const RowChange* const unsent = shard.outbox.unsent(key);
  if (ends_row(unsent, now_ms)) return true;
  if (unsent != nullptr && !unsent->needs_row() && !has_row_expired(unsent->row, now_ms))
    return false;
  const Fetch* const load = shard.fetches.taken_for_absent(key);
  return load != nullptr &&
         (load->row.kind == StoreRow::Kind::kAbsent || has_row_expired(load->row, now_ms));
}

// The user's own `save` gets NULL for the fields that a hash lacks.
bool gets_defaults(const Store* store) {
  return store != nullptr && store->writes() && store->has_hashes && store->takes_parts;
}

// Behind a view or the user's own `load`, a catalog calls all defaults computed. Few of them are,
// so writes wait for those where they can, and are never refused for them.
bool knows_defaults(const TableCatalog& catalog) {
  return std::ranges::any_of(catalog.columns, [](const CatalogColumn& column) {
    return column.default_kind != CatalogColumn::Default::kComputed;
  });
}

}  // namespace

std::shared_ptr<const TableCatalog> defaults_of_new_row(const Context& cx, const Key& key) {
  const Store* const store = cx.server.maps.store_of_key(cx.keys.db(), key.bytes);
  if (cx.client.replays || !gets_defaults(store) ||
      !is_known_to_lack_row(cx.server.shards.of(key.position), key.bytes, cx.keys.now_ms()))
    return nullptr;
  const std::shared_ptr<const TableCatalog> catalog = store->catalog();
  if (catalog == nullptr || !knows_defaults(*catalog)) return nullptr;
  const auto has_default = [](const CatalogColumn& column) {
    return column.default_kind != CatalogColumn::Default::kNull;
  };
  return std::ranges::any_of(catalog->columns, has_default) ? catalog : nullptr;
}

// A default such as 0.00 serves HINCRBY too, and one that is no number counts as 0.
std::optional<std::string> start_of_increment(const TableCatalog& defaults, Bytes field) {
  const auto column = std::ranges::find(defaults.columns, field, &CatalogColumn::name);
  if (column == defaults.columns.end()) return "0";
  if (column->default_kind == CatalogColumn::Default::kComputed) return std::nullopt;
  return add_decimals(column->constant, "0").value_or("0");
}

std::optional<Bytes> uncomputed_field(const Server& server, const Store& store,
                                      const KeyAccess& access) {
  if (!gets_defaults(&store) || (access.spec.flags & kSetsMembers)) return std::nullopt;
  const Shard& shard = server.shards.of(access.key().position);
  const RowChange* const unsent = shard.outbox.unsent(access.name());
  if (unsent == nullptr || ends_row(unsent, shard.keyspace.now_ms()) ||
      (unsent->scope != RowChange::Scope::kCreate && unsent->scope != RowChange::Scope::kReplace))
    return std::nullopt;
  const std::shared_ptr<const TableCatalog> catalog = store.catalog();
  const KeyRange fields = key_range_by_rule(access.spec.fields, access.args.argv());
  for (size_t i = 0; catalog != nullptr && i < fields.count; i++) {
    const Bytes field = access.args[fields.arg_index(i)];
    const auto column = std::ranges::find(catalog->columns, field, &CatalogColumn::name);
    if (column != catalog->columns.end() &&
        column->default_kind == CatalogColumn::Default::kComputed &&
        !unsent->fields.contains(field))
      return field;
  }
  return std::nullopt;
}

// An HDEL makes the insert set NULL.
bool runs_before_insert(const Store& store, const CommandSpec& spec) {
  return (spec.flags & kRemovesMembers) || !knows_defaults(*store.catalog());
}

std::string error_of_uncomputed(Bytes field) {
  return "STORE the database computes the default of the column '" + printable(field, 64) +
         "', and has not inserted this row yet: the command was not run";
}

bool row_may_have_field(const Context& cx, const Args& args) {
  if (!cx.client.never_waits || cx.client.replays) return false;
  bool may = false;
  for_each_access(cx.spec, args, cx.keys.db(), [&](const KeyAccess& access) {
    const Store* const store = cx.server.maps.store_of_key(access.db, access.name());
    may = gets_defaults(store) && (uncomputed_field(cx.server, *store, access) ||
                                   WriteBasis(cx.server, *store, access.key()).needs_load(access));
  });
  return may;
}

void NeededRows::add(const KeyAccess& access) {
  if (access.spec.flags & kMayYield) return;  // each command of the script is judged
  const bool may_make_key = (access.spec.flags & kDenyOom) && access.grows() &&
                            !access.flags().has(KeyFlags::kIfExists | KeyFlags::kRo);
  if (may_make_key) {
    needed_.push_back({access.key(), access.needs_old(), deleted_.contains(access.name())});
  } else if (access.flags().has(KeyFlags::kDeletes)) {
    deleted_.insert(access.name());
  }
}

// A load cannot tell a NULL string from an absent row, so it does not count against a plain SET.
std::string NeededRows::refusal(const Server& server, int64_t now_ms) const {
  for (const auto& [key, is_loaded, is_deleted] : needed_) {
    const Shard& shard = server.shards.of(key.position);
    if (is_deleted || (is_loaded ? is_known_to_lack_row(shard, key.bytes, now_ms)
                                 : ends_row(shard.outbox.unsent(key.bytes), now_ms))) {
      return "STORE the key '" + printable(key.bytes, 64) +
             "' has no row, and its map never inserts one: the command was not run";
    }
  }
  return {};
}

}  // namespace cobnut
