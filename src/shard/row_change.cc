#include "shard/row_change.h"

#include <algorithm>

namespace cobnut {

const RowChange::Basis* RowChange::basis_of(Bytes field) const {
  const auto found = std::ranges::find(bases, field, &Basis::field);
  return found == bases.end() ? nullptr : &*found;
}

bool RowChange::has_whole_value() const {
  return kind != Kind::kPut || scope == Scope::kWhole || scope == Scope::kReplace ||
         (row.kind == StoreRow::Kind::kString && !fields.empty());
}

bool RowChange::shows_row(int64_t now_ms) const {
  if (kind != Kind::kPut || scope == Scope::kReplace) return false;
  if (!changes_expiry()) return true;
  return !has_whole_value() && (row.expiry_ms == kNoExpiry || now_ms <= row.expiry_ms);
}

StoreRow RowChange::laid_over(const StoreRow& stored) const {
  const bool has_own_expiry = changes_expiry() || stored.kind == StoreRow::Kind::kAbsent;
  StoreRow laid{row.kind, {}, has_own_expiry ? row.expiry_ms : stored.expiry_ms};
  if (has_whole_value() || row.kind != StoreRow::Kind::kHash ||
      stored.kind == StoreRow::Kind::kString) {
    laid.texts = has_whole_value() || row.kind == StoreRow::Kind::kHash ? row.texts : stored.texts;
    return laid;
  }
  std::map<Bytes, Bytes> own;
  for (size_t i = 0; i < row.texts.size(); i += 2) {
    if (fields.contains(row.texts[i])) own.emplace(row.texts[i], row.texts[i + 1]);
  }
  const auto add = [&](Bytes field, Bytes value) {
    laid.texts.emplace_back(field);
    laid.texts.emplace_back(value);
    const auto& expiries_ms = (fields.contains(field) ? row : stored).field_expiries_ms;
    if (const auto own_ttl = expiries_ms.find(std::string(field)); own_ttl != expiries_ms.end())
      laid.field_expiries_ms.insert(*own_ttl);
  };
  for (size_t i = 0; i < stored.texts.size(); i += 2) {
    if (!fields.contains(stored.texts[i])) {
      add(stored.texts[i], stored.texts[i + 1]);
    } else if (const auto changed = own.extract(stored.texts[i])) {
      add(changed.key(), changed.mapped());
    }
  }
  for (const auto& [field, value] : own) add(field, value);
  return laid;
}

bool RowChange::has_parts_up_to(uint64_t number) const {
  const auto is_stored = [number](uint64_t part) { return part != 0 && part <= number; };
  return is_stored(scope_number) || is_stored(expiry_number) || is_stored(insert_number) ||
         std::ranges::any_of(fields, [&](const auto& field) { return is_stored(field.second); });
}

void RowChange::forget_parts_up_to(uint64_t number) {
  if (scope_number != 0 && scope_number <= number) {
    scope = Scope::kPatch;
    scope_number = 0;
  }
  if (expiry_number <= number) expiry_number = 0;
  if (insert_number <= number) insert_number = 0;
  std::erase_if(fields, [number](const auto& field) { return field.second <= number; });
  std::erase_if(bases, [this](const Basis& basis) { return !fields.contains(basis.field); });
}

void RowChange::follow(const RowChange& unsent) {
  if (kind != Kind::kPut) return;
  insert_number = std::max(insert_number, unsent.insert_number);
  const bool has_row_ended =
      unsent.kind != Kind::kPut ||
      (scope == Scope::kCreate && unsent.changes_expiry() && unsent.row.expiry_ms != kNoExpiry);
  if (has_row_ended) {
    scope = Scope::kReplace;
    bases.clear();
    return;
  }
  // A value that builds on one that a client has set does not depend on the row.
  std::erase_if(bases, [&](const Basis& basis) {
    return unsent.basis_of(basis.field) == nullptr &&
           (unsent.has_whole_value() || unsent.fields.contains(basis.field));
  });
  for (const Basis& earlier : unsent.bases) {
    const auto own = std::ranges::find(bases, earlier.field, &Basis::field);
    if (own != bases.end()) {
      *own = {earlier.field, earlier.old, earlier.is_sum && own->is_sum,
              earlier.edit == own->edit ? own->edit : Basis::Edit::kUnknown};
    }
    if (!fields.contains(earlier.field)) bases.push_back(earlier);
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
  for (const Basis& basis : bases) bytes += sizeof(Basis) + (basis.old ? basis.old->size() : 0);
  return bytes;
}

}  // namespace cobnut
