#include "shard/row_change.h"

#include <algorithm>

namespace cobnut {

bool RowChange::has_parts_up_to(uint64_t number) const {
  const auto is_stored = [number](uint64_t part) { return part != 0 && part <= number; };
  return is_stored(scope_number) || is_stored(expiry_number) ||
         std::ranges::any_of(fields, [&](const auto& field) { return is_stored(field.second); });
}

void RowChange::forget_parts_up_to(uint64_t number) {
  if (scope_number != 0 && scope_number <= number) {
    scope = Scope::kPatch;
    scope_number = 0;
  }
  if (expiry_number <= number) expiry_number = 0;
  std::erase_if(fields, [number](const auto& field) { return field.second <= number; });
}

void RowChange::follow(const RowChange& unsent) {
  if (kind != Kind::kPut) return;
  const bool has_row_ended =
      unsent.kind != Kind::kPut ||
      (scope == Scope::kCreate && unsent.changes_expiry() && unsent.row.expiry_ms != kNoExpiry);
  if (has_row_ended) {
    scope = Scope::kReplace;
    return;
  }
  if (scope == Scope::kPatch || unsent.scope == Scope::kReplace || unsent.scope == Scope::kWhole) {
    scope = unsent.scope;
    scope_number = unsent.scope_number;
  }
  expiry_number = std::max(expiry_number, unsent.expiry_number);
  fields.insert(unsent.fields.begin(), unsent.fields.end());
}

size_t RowChange::bytes() const {
  constexpr size_t kFieldBytes = 80;  // a node of the tree, with a short name
  size_t bytes = sizeof(RowChange) + row.bytes();
  for (const auto& field : fields) bytes += kFieldBytes + field.first.size();
  return bytes;
}

}  // namespace cobnut
