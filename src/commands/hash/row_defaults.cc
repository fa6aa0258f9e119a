#include "commands/hash/row_defaults.h"

#include <optional>
#include <vector>

#include "command_api/changes/effects.h"
#include "executor/stores/loaded_rows.h"

namespace cobnut {

bool RowDefaults::find_start(Context& cx, Bytes field, std::string* start) const {
  const std::optional<std::string> number = start_of_increment(*catalog_, field);
  if (!number) return failed(cx, error_of_uncomputed(field));
  *start = *number;
  return true;
}

// The log and replicas know no defaults, so they get all fields.
bool RowDefaults::commit_new_row(Context& cx, const Key& key, HashEdit& hash, Event event) const {
  bool has_memory = true;
  for (const CatalogColumn& column : catalog_->columns) {
    if (column.default_kind == CatalogColumn::Default::kConstant && !hash.value(column.name))
      has_memory &= hash.set(column.name, column.constant) != HashEdit::Set::kNoMemory;
  }
  if (!hash.committed(event) || !has_memory) return failed(cx, err::kOutOfMemory);
  Effects* const effects = cx.keys.effects();
  if (effects == nullptr || !effects->wants_records()) return true;
  const StoreRow row = store_row_of(*cx.keys.peek(key).entry, cx.keys.now_ms());
  std::vector<Bytes> argv = {"HSET", key.bytes};
  argv.insert(argv.end(), row.texts.begin(), row.texts.end());
  effects->write(cx.keys, key, argv);
  return true;
}

}  // namespace cobnut
