#include "executor/stores/key_fields.h"

#include <algorithm>

#include "base/table_catalog.h"
#include "base/text.h"

namespace cobnut {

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

std::string refusal_of_key_fields(const Store& store, const KeyAccess& access) {
  const bool removes = access.of_row.has(KeyFlags::kDelete);
  if (removes && store.column_count() > 0) return {};  // then a row does not show its key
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

}  // namespace cobnut
