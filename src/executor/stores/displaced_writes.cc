#include "executor/stores/displaced_writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/decimal.h"
#include "executor/stores/outbox_records.h"
#include "executor/stores/outbox_steps.h"

namespace cobnut {
namespace {

using Scope = RowChange::Scope;

// A change from a record of the whole row names no parts.
RowChange with_named_parts(RowChange change) {
  if (change.scope != Scope::kWhole) return change;
  const bool is_hash = change.row.kind == StoreRow::Kind::kHash;
  change.scope = is_hash ? Scope::kReplace : Scope::kPatch;
  change.expiry_number = change.keeps_expiry ? 0 : 1;
  for (size_t i = 0; i < change.row.texts.size(); i += 2)
    change.fields.emplace(is_hash ? change.row.texts[i] : std::string(), 1);
  return change;
}

// Returns all writes of an outdated entry as one. Unlike `entry.change`, it has their bases.
RowChange sum_of_writes(const OutboxEntry& entry) {
  std::optional<RowChange> sum;
  const auto add = [&](const RowChange& change) {
    RowChange next = with_named_parts(change);
    if (sum) next.follow(*sum);
    sum = std::move(next);
  };
  if (entry.has_steps()) {
    for (const OutboxStep& step : entry.steps) add(*step.change);
  } else {
    add(*entry.change);
  }
  if (entry.displaced != nullptr) add(entry.displaced->change);
  return std::move(*sum);
}

// Makes the old write of a field come after an increment of it. Returns false if the old write is
// an increment too, and the row has its result already.
bool put_after_increment(RowChange& old, const RowChange& change, const std::string& field) {
  const RowChange::Basis* const increment = change.basis_of(field);
  const auto own = std::ranges::find(old.bases, field, &RowChange::Basis::field);
  const bool has_basis = own != old.bases.end();
  std::string* const value = old.row.value_of(field);
  const std::string* const result = change.row.value_of(field);
  if (increment == nullptr || !increment->is_sum || (has_basis && !own->is_sum)) return true;
  if (value == nullptr || result == nullptr) return true;
  if (has_basis && increment->old == *value) return false;

  const auto shift = subtract_decimals(*result, (has_basis ? *own : *increment).old.value_or("0"));
  std::optional<std::string> shifted = shift ? add_decimals(*value, *shift) : std::nullopt;
  if (!shifted) return true;
  *value = std::move(*shifted);
  if (has_basis) own->old = *result;
  return true;
}

std::optional<RowChange> rest_of_put(RowChange old, const RowChange& change, bool edits) {
  RowChange winners = change;  // It names the fields whose new value counts.
  std::erase_if(winners.fields, [&](const auto& field) {
    return edits && old.fields.contains(field.first) &&
           put_after_increment(old, change, field.first);
  });
  const auto is_overwritten = [&](const std::string& field) {
    return winners.fields.contains(field);
  };
  std::erase_if(old.fields, [&](const auto& field) { return is_overwritten(field.first); });
  std::erase_if(old.bases, [&](const auto& basis) { return is_overwritten(basis.field); });
  if (change.changes_expiry()) old.expiry_number = 0;

  if (old.row.kind != StoreRow::Kind::kHash || old.scope == Scope::kCreate)
    old.scope = Scope::kPatch;         // The new write has made the row.
  if (old.scope == Scope::kReplace) {  // It resets the fields that it does not name.
    old.row = winners.laid_over(old.row);
    old.fields.merge(winners.fields);
    return old;
  }
  if (old.fields.empty() && !old.changes_expiry()) return std::nullopt;
  old.row = old.laid_over(change.row);
  return old;
}

// Returns the write that gives the row, after `change`, what it would have if `old` had gone first.
std::optional<RowChange> rest_of(RowChange old, const RowChange& change, bool edits) {
  if (change.kind != RowChange::Kind::kPut) return std::nullopt;
  if (old.kind == RowChange::Kind::kPut) return rest_of_put(std::move(old), change, edits);
  if (change.scope == Scope::kCreate) return std::nullopt;  // The row was gone already.
  if (change.row.kind == StoreRow::Kind::kHash) {
    const RowChange emptied = {
        .row = {StoreRow::Kind::kHash}, .scope = Scope::kReplace, .expiry_number = 1};
    return rest_of_put(emptied, change, edits);
  }
  return edits || change.fields.empty() ? std::optional(std::move(old)) : std::nullopt;
}

// Gives the key's displaced write a new sequence number, for itself and for each of its parts.
std::pair<RowChange, uint64_t> renumbered(Server& server, const Key& key, RowChange change) {
  server.shards.of(key.position).outbox.expect_entry();
  const uint64_t number = server.stores.next_number();
  change.scope_number = number;
  for (auto& field : change.fields) field.second = number;
  for (uint64_t* const part : {&change.expiry_number, &change.insert_number})
    if (*part != 0) *part = number;
  return {std::move(change), number};
}

std::shared_ptr<const DisplacedWrite> displaced_write_of(Server& server, const Key& key) {
  return server.shards.of(key.position).outbox.find(key.bytes)->displaced;
}

}  // namespace

std::shared_ptr<const DisplacedWrite> displaced_by(const OutboxEntry& entry,
                                                   const RowChange& change, bool edits) {
  const bool is_outdated = entry.is_outdated() && entry.change != nullptr;
  if (!is_outdated && entry.displaced == nullptr) return nullptr;
  std::optional<RowChange> rest =
      rest_of(is_outdated ? sum_of_writes(entry) : entry.displaced->change, change, edits);
  if (!rest) return nullptr;
  return std::make_shared<const DisplacedWrite>(
      DisplacedWrite{std::move(*rest), is_outdated ? entry.set_aside : entry.displaced->reason});
}

void finish_outbox_entry(Server& server, const Key& key, Effects* effects) {
  const std::shared_ptr<const DisplacedWrite> displaced = displaced_write_of(server, key);
  if (displaced == nullptr) return remove_outbox_entry(server, key, effects);
  // A crash between these records would lose the write, or send it.
  if (effects != nullptr) effects->begin_transaction();
  remove_outbox_entry(server, key, effects);
  auto [change, number] = renumbered(server, key, displaced->change);
  OutboxStep step = {number, number, number, std::make_shared<const RowChange>(std::move(change))};
  step.kind = step.is_delete() ? OutboxStep::Kind::kDelete : OutboxStep::Kind::kStructural;
  put_outbox_entry(server, key, number, step.change, false, effects);
  put_outbox_step(server, key, 0, std::move(step), effects);
  set_outbox_entry_aside(server, key, displaced->reason, effects);
  if (effects != nullptr) effects->end_transaction();
}

void retry_displaced_write(Server& server, Store& store, const Key& key, Effects* effects) {
  auto [change, number] = renumbered(server, key, displaced_write_of(server, key)->change);
  set_displaced_write(server, key, nullptr, effects);
  add_outbox_change(server, store, key, std::move(change), {.number = number, .request = number},
                    effects);
}

}  // namespace cobnut
